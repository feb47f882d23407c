//! Runs lists. `simple` and `compound` run their commands, and `streams` has the redirections.
mod compound;
mod simple;
mod state;
mod streams;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use minicloud_keys::{Obstacle, SKIP_VARIABLE};

use crate::limits::NESTING_MAX;
use crate::syntax::{Chain, Command, Condition, Kind, List, Pipeline};
use crate::{FileKind, Refusal, System, parse, path};
pub(crate) use state::State;
use streams::{Buffer, Streams};

/// In an image with this file, `sh` behaves like that of BusyBox, and otherwise like dash.
pub const ALPINE_FILE: &str = "/etc/alpine-release";
/// An image with this file has dash as its `sh`.
pub const DEBIAN_FILE: &str = "/etc/debian_version";
const PATH_DEFAULT: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The exit code after a refusal, as for a program that is not found.
const REFUSED: u8 = 127;

pub struct Shell<'a> {
    pub(crate) system: &'a mut dyn System,
    pub(crate) state: State,
    pub(crate) streams: Streams,
    /// The last input of which nobody knows how much a program has read.
    unknown_input: Option<Buffer>,
    /// The programs in the background.
    pub(crate) jobs: Vec<u32>,
    /// When each `sleep` in the background ends, by its number in `jobs`.
    pub(crate) sleeps: BTreeMap<u32, Duration>,
    /// The old values of the local variables of each function that runs.
    pub(crate) frames: Vec<Vec<(String, Option<String>)>>,
    /// Whether a failure is an answer, so that `set -e` does not apply.
    is_tested: bool,
    /// Whether `exec` has made the current redirections permanent.
    pub(crate) keeps_streams: bool,
    depth: usize,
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
            unknown_input: None,
            jobs: Vec::new(),
            sleeps: BTreeMap::new(),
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

    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.state.variables.get(name).map(String::as_str)
    }

    pub(crate) fn set(&mut self, name: &str, value: String) {
        if self.state.has_option('a') {
            self.state.exported.insert(name.to_owned());
        }
        if name == "SECONDS" {
            let passed = Duration::from_secs(value.parse().unwrap_or(0));
            self.state.started = self.system.now().saturating_sub(passed);
        }
        self.state.variables.insert(name.to_owned(), value);
    }

    pub(crate) fn path(&self, path: &str) -> String {
        path::resolve(&self.state.folder, path)
    }

    /// The path that an operand names. An empty one is not the current folder, and one with a final slash is no file.
    pub(crate) fn operand(&self, name: &str) -> io::Result<String> {
        let path = self.path(name);
        match () {
            () if name.is_empty() => Err(io::ErrorKind::NotFound.into()),
            () if name.ends_with('/') && self.system.kind(&path) == Some(FileKind::File) => {
                Err(io::ErrorKind::NotADirectory.into())
            }
            () => Ok(path),
        }
    }

    pub(crate) fn refuse(&mut self, refusal: Refusal) -> Ran {
        self.system.refuse(refusal).then_some(0).ok_or(Flow::Abort)
    }

    /// Refuses a setting of another tool, unless the user has accepted that it is left out.
    pub(crate) fn refuse_setting(&mut self, obstacle: &Obstacle) -> Ran {
        match self.skips(obstacle) {
            true => Ok(0),
            false => self.refuse(Refusal::Script(obstacle.to_string())),
        }
    }

    pub(crate) fn skips(&self, obstacle: &Obstacle) -> bool {
        let skip = self.variable(SKIP_VARIABLE).unwrap_or_default();
        obstacle.is_skipped(skip.split(','))
    }

    /// Whether the script runs in the `sh` of Debian, where the extensions of Bash fail.
    pub(crate) fn is_dash(&self) -> bool {
        !self.state.is_bash && self.system.kind(DEBIAN_FILE).is_some()
    }

    /// Reports a command of Bash that dash lacks. Returns the exit code.
    pub(crate) fn lack_in_dash(&mut self, name: &str) -> u8 {
        self.complain(format_args!("{name}: not found"));
        127
    }

    /// Whether the script runs in the `sh` of Alpine.
    pub(crate) fn is_busybox(&self) -> bool {
        !self.state.is_bash && self.system.kind(ALPINE_FILE).is_some()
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
        self.state.mask = self.state.mask.or(outer.0.mask);
        let mut code = ended(run(self));

        if let (Ok(status), Some(trap)) = (&code, self.state.exit_trap.take()) {
            self.state.status = *status;
            if let Err(flow) = self.evaluate(&trap, "trap", Place::Inner) {
                code = ended(Err(flow));
            }
        }
        if self.state.mask != outer.0.mask {
            self.system.set_mask(outer.0.mask());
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

    fn testing(&mut self, is_tested: bool, run: impl FnOnce(&mut Self) -> Ran) -> Ran {
        let outer = self.is_tested;
        self.is_tested |= is_tested;
        let ran = run(self);
        self.is_tested = outer;
        ran
    }
}

pub(crate) const ONLY_PROGRAMS: &str = "only a single program can run in the background or under supervisord: run the other commands before it";

/// The exit code of a shell that has ended.
fn ended(ran: Ran) -> Ran {
    match ran {
        Ok(code) | Err(Flow::Exit(code) | Flow::Return(code)) => Ok(code),
        Err(Flow::Break(_) | Flow::Continue(_)) => Ok(0),
        Err(Flow::Abort) => Err(Flow::Abort),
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
