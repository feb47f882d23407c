//! Runs lists and compound commands. `simple` runs the others, and `streams` has the redirections.
mod simple;
mod streams;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::limits::NESTING_MAX;
use crate::syntax::{Chain, Command, Condition, Kind, List, Pipeline};
use crate::{Refusal, System, commands, parse, path};
use streams::Streams;

const PATH_DEFAULT: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The exit code after a refusal, as for a program that is not found.
const REFUSED: u8 = 127;

pub struct Shell<'a> {
    pub(crate) system: &'a mut dyn System,
    pub(crate) state: State,
    pub(crate) streams: Streams,
    /// The programs in the background.
    pub(crate) jobs: Vec<u32>,
    /// The old values of the local variables of each function that runs.
    pub(crate) frames: Vec<Vec<(String, Option<String>)>>,
    /// Whether a failure is an answer, so that `set -e` does not apply.
    is_tested: bool,
    /// Whether `exec` has made the current redirections permanent.
    pub(crate) keeps_streams: bool,
    depth: usize,
}

/// What a subshell gets a copy of.
#[derive(Clone, Default)]
pub(crate) struct State {
    pub variables: BTreeMap<String, String>,
    pub exported: BTreeSet<String>,
    pub functions: BTreeMap<String, Rc<Command>>,
    pub name: String,
    pub arguments: Vec<String>,
    pub folder: String,
    /// The letters of `set`, and `p` for `pipefail`.
    pub options: BTreeSet<char>,
    pub is_bash: bool,
    pub status: u8,
    pub exit_trap: Option<String>,
}

/// Why the following commands do not run.
pub(crate) enum Flow {
    Exit(u8),
    Return(u8),
    Break(u8),
    Continue(u8),
    /// After a refusal. It also ends all scripts around this one.
    Abort,
}

/// The exit code of a command.
pub(crate) type Ran = Result<u8, Flow>;

/// Where a command stands in the whole script.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Inner,
    Last,
    Background,
}

impl<'a> Shell<'a> {
    pub fn new(
        system: &'a mut dyn System,
        env: BTreeMap<String, String>,
        folder: &str,
    ) -> Shell<'a> {
        let mut state = State::of_process(env, folder);
        for (name, value) in [("PATH", PATH_DEFAULT), ("HOME", "/root")] {
            state
                .variables
                .entry(name.to_owned())
                .or_insert(value.to_owned());
            state.exported.insert(name.to_owned());
        }
        Shell {
            state,
            ..Shell::without_defaults(system, BTreeMap::new())
        }
    }

    /// A shell that has only these variables.
    pub fn without_defaults(
        system: &'a mut dyn System,
        variables: BTreeMap<String, String>,
    ) -> Shell<'a> {
        let state = State {
            variables,
            ..State::default()
        };
        Shell {
            system,
            state,
            streams: Streams::default(),
            jobs: Vec::new(),
            frames: Vec::new(),
            is_tested: false,
            keeps_streams: false,
            depth: 0,
        }
    }

    /// Runs a command, such as `["sh", "-c", "a && b"]`, and returns its exit code.
    pub fn run(&mut self, args: &[String]) -> u8 {
        match self.execute(args, Place::Last) {
            Ok(code) | Err(Flow::Exit(code)) => code,
            Err(_) => REFUSED,
        }
    }

    /// Removes the quotes of a word and expands its variables, as an instruction of a Dockerfile does.
    pub fn expand_word(&mut self, text: &str) -> Option<String> {
        self.expand_parsed(parse::single_word(&without_substitutions(text)))
    }

    /// Returns the paths that match a pattern, or else the pattern itself.
    pub fn matching_paths(&self, pattern: &str) -> Vec<String> {
        self.file_names(&crate::pattern::Field::of(pattern, false))
    }

    /// Expands the variables of a text in which quotes are ordinary characters.
    pub fn expand_document(&mut self, text: &str) -> Option<String> {
        self.expand_parsed(parse::document(&without_substitutions(text)))
    }

    fn expand_parsed(&mut self, word: Result<crate::syntax::Word, String>) -> Option<String> {
        let mut word = word.ok()?;
        word.insert(0, parse::single_word("''").ok()?.pop()?);
        let text = self.text(&word).ok()?;
        Some(
            text.replace(HIDDEN_DOLLAR, "$")
                .replace(HIDDEN_BACKQUOTE, "`"),
        )
    }

    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.state.variables.get(name).map(String::as_str)
    }

    pub(crate) fn set(&mut self, name: &str, value: String) {
        if self.state.has_option('a') {
            self.state.exported.insert(name.to_owned());
        }
        self.state.variables.insert(name.to_owned(), value);
    }

    pub(crate) fn path(&self, path: &str) -> String {
        path::resolve(&self.state.folder, path)
    }

    pub(crate) fn refuse(&mut self, refusal: Refusal) -> Ran {
        self.system.refuse(refusal).then_some(0).ok_or(Flow::Abort)
    }

    /// Refuses something after which the script cannot continue.
    pub(crate) fn give_up(&mut self, problem: String) -> Flow {
        self.system.refuse(Refusal::Script(problem));
        Flow::Abort
    }

    /// Runs a script in this shell. `origin` names it in an error.
    pub(crate) fn evaluate(&mut self, text: &str, origin: &str, place: Place) -> Ran {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        match parse::script(&text) {
            Ok(list) => self.list(&list, place),
            Err(problem) => self.refuse(Refusal::Script(format!("{origin}: {problem}"))),
        }
    }

    /// Runs commands whose changes to the state end with them.
    pub(crate) fn subshell(&mut self, state: State, run: impl FnOnce(&mut Self) -> Ran) -> Ran {
        let outer = (
            std::mem::replace(&mut self.state, state),
            self.streams.clone(),
        );
        self.state.exit_trap = None;
        let mut code = ended(run(self));

        if let (Ok(status), Some(trap)) = (&code, self.state.exit_trap.take()) {
            self.state.status = *status;
            if let Err(flow) = self.evaluate(&trap, "trap", Place::Inner) {
                code = ended(Err(flow));
            }
        }
        (self.state, self.streams) = outer;
        code
    }

    pub(crate) fn list(&mut self, list: &List, place: Place) -> Ran {
        let mut code = 0;
        for (index, chain) in list.iter().enumerate() {
            code = self.chain(chain, place.if_last(index, list.len()))?;
        }
        Ok(code)
    }

    fn chain(&mut self, chain: &Chain, place: Place) -> Ran {
        if chain.is_background {
            return match &chain.pipelines[..] {
                [(_, Pipeline { commands, .. })]
                    if let [command] = &commands[..]
                        && matches!(command.kind, Kind::Simple(..)) =>
                {
                    let state = self.state.clone();
                    self.subshell(state, |shell| shell.command(command, Place::Background))
                }
                _ => self.refuse(Refusal::Script(ONLY_PROGRAMS.to_owned())),
            };
        }

        let count = chain.pipelines.len();
        for (index, (condition, pipeline)) in chain.pipelines.iter().enumerate() {
            if !condition.holds(self.state.status) {
                continue;
            }

            let is_tested = index + 1 < count || pipeline.is_negated;
            // In `serve || exit 1`, the server is the last program too.
            let mut rest = chain.pipelines[index + 1..].iter();
            let place = match rest.all(|(condition, _)| *condition == Condition::Failure) {
                true => place,
                false => Place::Inner,
            };
            self.state.status = self.testing(is_tested, |shell| shell.pipeline(pipeline, place))?;

            let is_compound =
                matches!(&pipeline.commands[..], [only] if only.kind.has_own_checks());
            let is_checked = !is_tested && !self.is_tested && !is_compound;
            if self.state.status != 0 && is_checked && self.state.has_option('e') {
                return Err(Flow::Exit(self.state.status));
            }
        }
        Ok(self.state.status)
    }

    fn pipeline(&mut self, pipeline: &Pipeline, place: Place) -> Ran {
        let code = match &pipeline.commands[..] {
            [only] => self.command(only, place)?,
            commands => self.pipe(commands)?,
        };
        Ok(if pipeline.is_negated {
            u8::from(code == 0)
        } else {
            code
        })
    }

    pub(crate) fn command(&mut self, command: &Command, place: Place) -> Ran {
        self.nested(|shell| {
            let outer = shell.streams.clone();
            let ran = match &command.kind {
                Kind::Simple(assignments, words) => {
                    shell.simple(assignments, words, &command.redirections, place)
                }
                kind => match shell.redirect(&command.redirections) {
                    Ok(0) => shell.compound(kind, place),
                    failed => failed,
                },
            };
            if !std::mem::take(&mut shell.keeps_streams) && !command.redirections.is_empty() {
                shell.streams = outer;
            }
            ran
        })
    }

    pub(crate) fn nested(&mut self, run: impl FnOnce(&mut Self) -> Ran) -> Ran {
        if !self.system.step() {
            return Err(Flow::Abort);
        }
        if self.depth >= NESTING_MAX {
            return Err(self.give_up(format!("more than {NESTING_MAX} commands are nested")));
        }

        self.depth += 1;
        let ran = run(self);
        self.depth -= 1;
        ran
    }

    fn compound(&mut self, kind: &Kind, place: Place) -> Ran {
        match kind {
            Kind::If(branches, otherwise) => {
                for (test, body) in branches {
                    if self.testing(true, |shell| shell.list(test, Place::Inner))? == 0 {
                        return self.list(body, place);
                    }
                }
                self.list(otherwise, place)
            }
            Kind::Loop(condition, test, body) => self.repeat(body, place, |shell| {
                let code = shell.testing(true, |shell| shell.list(test, Place::Inner))?;
                Ok(condition.holds(code))
            }),
            Kind::For(name, words, body) => {
                let mut values = self.fields(words)?.into_iter();
                self.repeat(body, place, |shell| {
                    Ok(values.next().map(|value| shell.set(name, value)).is_some())
                })
            }
            Kind::Case(word, arms) => {
                let text = self.text(word)?;
                for (patterns, body) in arms {
                    for pattern in patterns {
                        if self.field(pattern)?.matches(&text) {
                            return self.list(body, place);
                        }
                    }
                }
                Ok(0)
            }
            Kind::Group(list) => self.list(list, place),
            Kind::Subshell(list) => self.subshell(self.state.clone(), |it| it.list(list, place)),
            Kind::Function(name, body) => {
                self.state.functions.insert(name.clone(), body.clone());
                Ok(0)
            }
            Kind::Test(words) => commands::extended_test(self, words),
            Kind::Arithmetic(word) => Ok(u8::from(self.calculate(word)? == 0)),
            Kind::Simple(..) => unreachable!("`command` runs simple commands"),
        }
    }

    fn repeat(
        &mut self,
        body: &List,
        place: Place,
        mut goes_on: impl FnMut(&mut Self) -> Result<bool, Flow>,
    ) -> Ran {
        if place == Place::Last {
            self.system.enter_last_loop();
        }

        let mut code = 0;
        while self
            .system
            .step()
            .then_some(())
            .ok_or(Flow::Abort)
            .and(goes_on(self))?
        {
            code = match self.list(body, Place::Inner) {
                Err(Flow::Break(1)) => return Ok(0),
                Err(Flow::Continue(1)) => 0,
                Err(Flow::Break(levels)) => return Err(Flow::Break(levels - 1)),
                Err(Flow::Continue(levels)) => return Err(Flow::Continue(levels - 1)),
                other => other?,
            };
        }
        Ok(code)
    }

    fn testing(&mut self, is_tested: bool, run: impl FnOnce(&mut Self) -> Ran) -> Ran {
        let outer = self.is_tested;
        self.is_tested |= is_tested;
        let ran = run(self);
        self.is_tested = outer;
        ran
    }
}

pub(crate) const ONLY_PROGRAMS: &str = "only a single program can run in the background";
/// Characters for private use, which stand in for those that would start a command.
const HIDDEN_DOLLAR: char = '\u{e000}';
const HIDDEN_BACKQUOTE: char = '\u{e001}';

fn without_substitutions(text: &str) -> String {
    let hidden = |rest: char| String::from_iter([HIDDEN_DOLLAR, rest]);
    text.replace("$(", &hidden('('))
        .replace("$'", &hidden('\''))
        .replace('`', &HIDDEN_BACKQUOTE.to_string())
}

/// The exit code of a shell that has ended.
fn ended(ran: Ran) -> Ran {
    match ran {
        Ok(code) | Err(Flow::Exit(code) | Flow::Return(code)) => Ok(code),
        Err(Flow::Break(_) | Flow::Continue(_)) => Ok(0),
        Err(Flow::Abort) => Err(Flow::Abort),
    }
}

impl State {
    /// The state of a shell that has just started.
    pub fn of_process(mut env: BTreeMap<String, String>, folder: &str) -> State {
        env.insert("PWD".to_owned(), folder.to_owned());
        State {
            exported: env.keys().cloned().collect(),
            variables: env,
            name: "sh".to_owned(),
            folder: folder.to_owned(),
            ..State::default()
        }
    }

    pub fn env(&self) -> BTreeMap<String, String> {
        let mut env = self.variables.clone();
        env.retain(|name, _| self.exported.contains(name));
        env
    }

    pub fn has_option(&self, letter: char) -> bool {
        self.options.contains(&letter)
    }
}

impl Place {
    fn if_last(self, index: usize, count: usize) -> Place {
        if index + 1 == count {
            self
        } else {
            Place::Inner
        }
    }
}

impl Condition {
    fn holds(self, code: u8) -> bool {
        self == Condition::Always || (self == Condition::Success) == (code == 0)
    }
}

impl Kind {
    /// Whether `set -e` has already been applied to the commands in it.
    fn has_own_checks(&self) -> bool {
        matches!(
            self,
            Kind::If(..) | Kind::Loop(..) | Kind::For(..) | Kind::Case(..) | Kind::Group(_)
        )
    }
}
