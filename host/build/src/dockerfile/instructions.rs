//! The instructions that only set something. `copy` and `run` have the others.
use std::collections::BTreeMap;

use minicloud_shell::{Outcome, Program, Refusal, Shell, path};
use parse_dockerfile::{
    Command, HealthcheckArguments, HealthcheckInstruction, Instruction, JsonOrStringArray,
};

use super::{Evaluator, Health, KEYS, Stage};
use crate::programs::sandbox::{Files, Programs, Sandbox};
use crate::programs::tree::Entry;

/// The arguments that BuildKit defines.
const PLATFORM: [(&str, &str); 5] = [
    ("BUILDPLATFORM", "linux/amd64"),
    ("TARGETPLATFORM", "linux/amd64"),
    ("TARGETARCH", "amd64"),
    ("TARGETOS", "linux"),
    ("TARGETVARIANT", ""),
];
pub(super) const NO_EFFECT: &str = "a task has no system packages, so these are skipped";

type Variables = BTreeMap<String, String>;

/// An expansion runs no programs.
pub(super) struct NoPrograms;

impl Evaluator<'_, '_> {
    pub(super) fn read_globals(&mut self) {
        self.globals = PLATFORM
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        for arg in self.file.global_args() {
            self.line = self.line_of(arg.arg.span.start);
            let values = self.arguments(&arg.arguments.value, &self.globals.clone());
            self.globals.extend(values);
        }
    }

    pub(super) fn instruction(&mut self, instruction: &Instruction<'_>, stage: &mut Stage) {
        // After a step has failed, further instructions would only miss its files.
        if self.runner.is_some() && !self.recipe.findings.obstacles.is_empty() {
            return;
        }

        self.line = self.line_of(start_of(instruction).unwrap_or(0));
        if self.options.skip.contains(&self.line.to_string()) {
            return self
                .recipe
                .findings
                .list("skipped, as you asked", &format!("line {}", self.line));
        }

        let variables = stage.variables();
        match instruction {
            Instruction::Arg(arg) => stage
                .args
                .extend(self.arguments(&arg.arguments.value, &variables)),
            Instruction::Env(env) => {
                let values = self.environment(&env.arguments.value, &variables);
                stage.args.retain(|name, _| !values.contains_key(name));
                stage.process.env.extend(values);
            }
            Instruction::Workdir(workdir) => {
                let folder = self.expand(&workdir.arguments.value, &variables);
                stage.process.folder = path::resolve(&stage.process.folder, &folder);
                self.create_folder(&stage.process.folder.clone(), stage);
            }
            Instruction::Cmd(cmd) => {
                (stage.process.command, stage.has_command) =
                    (self.command(&cmd.arguments, stage), true);
            }
            Instruction::Entrypoint(entrypoint) => {
                stage.process.entrypoint = self.command(&entrypoint.arguments, stage);
                if !stage.has_command {
                    stage.process.command.clear();
                }
            }
            Instruction::Expose(expose) => {
                for text in &expose.arguments {
                    let ports = self.expand(&text.value, &variables);
                    self.expose(&ports, stage);
                }
            }
            Instruction::Volume(volume) => {
                let paths = match &volume.arguments {
                    JsonOrStringArray::Json(paths) => &paths.value,
                    JsonOrStringArray::String(paths) => paths,
                };
                for text in paths {
                    let path = path::resolve("/", &self.expand(&text.value, &variables));
                    self.create_folder(&path, stage);
                    stage.volumes.insert(path, self.line);
                }
            }
            Instruction::Healthcheck(check) => {
                self.check_flags("HEALTHCHECK", &check.options);
                stage.health = self.health(check);
            }
            Instruction::Shell(shell) => {
                stage.shell = shell
                    .arguments
                    .iter()
                    .map(|it| it.value.to_string())
                    .collect();
            }
            Instruction::Copy(it) => self.copy("COPY", &it.options, &it.src, &it.dest.value, stage),
            Instruction::Add(it) => self.copy("ADD", &it.options, &it.src, &it.dest.value, stage),
            Instruction::Run(run) => self.run(run, stage),
            Instruction::User(user) => stage.user = self.expand(&user.arguments.value, &variables),
            Instruction::Stopsignal(it) => {
                let signal = self.expand(&it.arguments.value, &variables);
                stage.stop_signal = Some((signal, self.line));
            }
            Instruction::Label(_) => self.check("LABEL"),
            Instruction::Maintainer(_) => self.check("MAINTAINER"),
            Instruction::Onbuild(_) => self.check("ONBUILD"),
            _ => self.obstacle_of_line("this instruction is not supported"),
        }
    }

    fn check(&mut self, instruction: &str) {
        if let Err(obstacle) = KEYS.check(instruction) {
            self.refuse(&obstacle);
        }
    }

    fn create_folder(&mut self, path: &str, stage: &mut Stage) {
        if let Err(error) = stage.files.tree.insert(path, Entry::Folder) {
            self.obstacle(format!("cannot create {path}: {error}; correct the path"));
        }
    }

    /// The values of `ARG NAME[=DEFAULT]…`.
    fn arguments(&mut self, text: &str, variables: &Variables) -> Variables {
        let mut values = Variables::new();
        for word in words(text) {
            let (name, default) = word
                .split_once('=')
                .map_or((word, None), |it| (it.0, Some(it.1)));
            let default = default.map(|default| self.expand(default, variables));
            let value = self.options.args.get(name).cloned().or(default);
            values.extend(
                value
                    .or(self.globals.get(name).cloned())
                    .map(|it| (name.to_owned(), it)),
            );
        }
        values
    }

    /// The values of `ENV NAME=VALUE…`, or of `ENV NAME VALUE`.
    fn environment(&mut self, text: &str, variables: &Variables) -> Variables {
        let pairs = match text.trim().split_once([' ', '\t']) {
            Some((name, value)) if !name.contains('=') => Some(vec![(name, value.trim())]),
            _ => words(text)
                .into_iter()
                .map(|word| word.split_once('='))
                .collect(),
        };
        if pairs.is_none() {
            self.obstacle("invalid ENV: use NAME=VALUE");
        }

        let pairs = pairs.into_iter().flatten();
        pairs
            .map(|(name, value)| (self.expand(name, variables), self.expand(value, variables)))
            .collect()
    }

    fn expose(&mut self, ports: &str, stage: &mut Stage) {
        for port in ports.split_whitespace() {
            match port.trim_end_matches("/tcp").parse() {
                Ok(port @ 1..) => drop(stage.ports.insert(port)),
                _ => self.note(format!(
                    "EXPOSE {port} is skipped: an image lists only single TCP ports"
                )),
            }
        }
    }

    fn health(&self, check: &HealthcheckInstruction<'_>) -> Option<Health> {
        let HealthcheckArguments::Cmd { arguments, .. } = &check.arguments else {
            return None;
        };
        let test = match arguments {
            Command::Exec(words) => [vec!["CMD".to_owned()], texts(&words.value)].concat(),
            other => vec!["CMD-SHELL".to_owned(), self.script(other)],
        };

        let options = check.options.iter().filter_map(|flag| {
            Some((
                flag.name.value.replace('-', "_"),
                flag.value.as_ref()?.value.to_string(),
            ))
        });
        Some(Health {
            test,
            options: options.collect(),
            line: self.line,
        })
    }

    pub(super) fn command(&self, command: &Command<'_>, stage: &Stage) -> Vec<String> {
        match command {
            Command::Exec(words) => texts(&words.value),
            other => [stage.shell.clone(), vec![self.script(other)]].concat(),
        }
    }

    /// The text of a shell form. Docker joins its lines, and removes the comments between them.
    pub(super) fn script(&self, command: &Command<'_>) -> String {
        let Command::Shell(text) = command else {
            return String::new();
        };
        let escape = self.file.parser_directives.escape.as_ref();
        let escape = escape.map_or('\\', |escape| escape.value.value);

        let mut lines = text.value.lines();
        let first = lines.next();
        let others = lines.filter(|line| !line.trim_start().starts_with('#'));
        let joined = first.into_iter().chain(others);
        joined
            .map(|line| line.trim_end().strip_suffix(escape).unwrap_or(line))
            .collect()
    }

    /// Removes the quotes of a word, and replaces its variables.
    pub(super) fn expand(&mut self, text: &str, variables: &Variables) -> String {
        self.expand_with(text, variables, |shell, text| shell.expand_word(text))
    }

    pub(super) fn expand_with(
        &mut self,
        text: &str,
        variables: &Variables,
        expand: fn(&mut Shell<'_>, &str) -> Option<String>,
    ) -> String {
        let (mut files, mut programs) = (Files::default(), NoPrograms);
        let mut sandbox = Sandbox::new(&mut files, &mut programs);
        let expanded = expand(
            &mut Shell::without_defaults(&mut sandbox, variables.clone()),
            text,
        );
        expanded.unwrap_or_else(|| {
            self.obstacle(format!(
                "cannot expand '{text:.80}': correct its quotes and variables"
            ));
            String::new()
        })
    }
}

impl Programs for NoPrograms {
    fn has(&self, _: &str) -> bool {
        false
    }

    fn run(&mut self, _: Program, _: &mut Files) -> Outcome {
        Outcome::default()
    }

    fn refuse(&mut self, _: Refusal) -> bool {
        false
    }
}

fn texts(words: &[parse_dockerfile::UnescapedString<'_>]) -> Vec<String> {
    words.iter().map(|word| word.value.to_string()).collect()
}

/// Splits at the blanks outside of quotes, and keeps the quotes.
fn words(text: &str) -> Vec<&str> {
    let (mut quote, mut is_escaped) = (None, false);
    let separates = |c: char| {
        let was_escaped = std::mem::take(&mut is_escaped);
        match (quote, c) {
            _ if was_escaped => {}
            (None | Some('"'), '\\') => is_escaped = true,
            (None, '"' | '\'') => quote = Some(c),
            (None, c) => return c.is_whitespace(),
            (Some(open), c) => quote = (open != c).then_some(open),
        }
        false
    };
    text.split(separates)
        .filter(|word| !word.is_empty())
        .collect()
}

fn start_of(instruction: &Instruction<'_>) -> Option<usize> {
    let keyword = match instruction {
        Instruction::Add(it) => &it.add,
        Instruction::Arg(it) => &it.arg,
        Instruction::Cmd(it) => &it.cmd,
        Instruction::Copy(it) => &it.copy,
        Instruction::Entrypoint(it) => &it.entrypoint,
        Instruction::Env(it) => &it.env,
        Instruction::Expose(it) => &it.expose,
        Instruction::Healthcheck(it) => &it.healthcheck,
        Instruction::Label(it) => &it.label,
        Instruction::Maintainer(it) => &it.maintainer,
        Instruction::Onbuild(it) => &it.onbuild,
        Instruction::Run(it) => &it.run,
        Instruction::Shell(it) => &it.shell,
        Instruction::Stopsignal(it) => &it.stopsignal,
        Instruction::User(it) => &it.user,
        Instruction::Volume(it) => &it.volume,
        Instruction::Workdir(it) => &it.workdir,
        _ => return None,
    };
    Some(keyword.span.start)
}
