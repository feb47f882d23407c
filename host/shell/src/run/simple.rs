//! Runs a simple command: a function, a utility of the shell, a script, or a program of the image.
use super::streams::Sink;
use super::{Flow, ONLY_PROGRAMS, Place, Ran, Shell, State};
use crate::commands::MASK_VARIABLE;
use crate::syntax::{Piece, Redirection, Word};
use crate::{FileKind, Program, Refusal, Target, commands, path};

/// The exit code if a file does not exist.
const NOT_FOUND: u8 = 127;

const SYSTEM_FOLDERS: [&str; 4] = ["/bin/", "/sbin/", "/usr/bin/", "/usr/local/bin/"];

impl Shell<'_> {
    pub(super) fn simple(
        &mut self,
        assignments: &[(String, Word)],
        words: &[Word],
        redirections: &[Redirection],
        place: Place,
    ) -> Ran {
        let args = self.fields(words)?;
        if self.redirect(redirections)? != 0 {
            return Ok(1);
        }

        let mut outer = Vec::new();
        for (name, word) in assignments {
            let value = self.assigned(word)?;
            if !args.is_empty() {
                let was_exported = !self.state.exported.insert(name.clone());
                outer.push((name, self.variable(name).map(str::to_owned), was_exported));
            }
            self.set(name, value);
        }
        if args.is_empty() {
            let mut parts = assignments.iter().flat_map(|(_, word)| word);
            let has_run = parts.any(|part| matches!(part.piece, Piece::Substitution(_)));
            return Ok(if has_run { self.state.status } else { 0 });
        }

        if self.state.has_option('x') {
            self.complain(format_args!("+ {}", args.join(" ")));
        }
        let ran = self.call(&args, place);
        for (name, value, was_exported) in outer.into_iter().rev() {
            self.restore(name, value);
            if !was_exported {
                self.state.exported.remove(name);
            }
        }
        ran
    }

    pub(crate) fn call(&mut self, args: &[String], place: Place) -> Ran {
        let Some(function) = self.state.functions.get(&args[0]).cloned() else {
            return self.execute(args, place);
        };
        if place == Place::Background {
            return self.refuse(Refusal::Script(ONLY_PROGRAMS.to_owned()));
        }

        let arguments = std::mem::replace(&mut self.state.arguments, args[1..].to_vec());
        self.frames.push(Vec::new());
        let ran = self.command(&function, place);
        for (name, value) in self.frames.pop().into_iter().flatten().rev() {
            self.restore(&name, value);
        }
        self.state.arguments = arguments;

        match ran {
            Err(Flow::Return(code)) => Ok(code),
            other => other,
        }
    }

    fn restore(&mut self, name: &str, value: Option<String>) {
        match value {
            Some(value) => self.state.variables.insert(name.to_owned(), value),
            None => self.state.variables.remove(name),
        };
    }

    /// Runs anything but a function.
    pub(crate) fn execute(&mut self, args: &[String], place: Place) -> Ran {
        let Some((command, rest)) = args.split_first() else {
            return Ok(0);
        };
        let name = path::file_name(command);
        let file = self.find_file(command);

        // The image has no files for its programs, so `/venv/bin/python` is just `python`.
        let is_of_package = !command.contains('/') || command.contains("node_modules/.bin/");
        let is_of_project = |file: &String| !SYSTEM_FOLDERS.iter().any(|it| file.starts_with(it));
        let is_own_script = file.as_ref().is_some_and(is_of_project) && commands::is_of_posix(name);
        let is_in_bin =
            matches!(path::file_name(path::parent(command)), "bin" | "sbin") && !is_own_script;
        let is_by_name = is_of_package || is_in_bin || commands::replaces_script(name);
        // The programs of coreutils behave as the builtins of Bash, whichever shell starts them.
        if command.contains('/') && is_in_bin && matches!(name, "echo" | "test" | "[") {
            let was_bash = std::mem::replace(&mut self.state.is_bash, true);
            let ran = self.execute(&[&[name.to_owned()], rest].concat(), place);
            self.state.is_bash = was_bash;
            return ran;
        }

        self.nested(|shell| {
            if is_by_name && let Some(ran) = commands::run(shell, name, rest, place) {
                return ran;
            }
            if is_of_package
                && let Some(ran) = commands::program_of_package(shell, name, rest, place)
            {
                return ran;
            }
            match file {
                _ if is_by_name && shell.system.has_program(name) => shell.start(name, rest, place),
                Some(file) => shell.run_file(command, &file, rest, place),
                None if is_by_name && commands::manages_users(name) => Ok(0),
                None if is_by_name => shell.refuse(Refusal::Program(name.to_owned())),
                None => Ok(shell.miss(command)),
            }
        })
    }

    /// Reports a script that does not exist, and returns the exit code.
    pub(crate) fn miss(&mut self, name: &str) -> u8 {
        self.system.miss(&self.path(name));
        self.complain(format_args!("{name}: no such file"));
        NOT_FOUND
    }

    pub(crate) fn find_file(&self, command: &str) -> Option<String> {
        let folders = match command.contains('/') {
            true => ".",
            false => self.variable("PATH").unwrap_or_default(),
        };
        let mut paths = (folders.split(':')).map(|it| path::resolve(&self.path(it), command));
        paths.find(|path| self.system.kind(path) == Some(FileKind::File))
    }

    /// Runs a script with the interpreter that its first line names.
    fn run_file(&mut self, command: &str, file: &str, rest: &[String], place: Place) -> Ran {
        let content = match self.system.read(file) {
            Ok(content) => content,
            Err(error) => return Ok(self.complain(format_args!("{command}: {error}"))),
        };
        let Ok(text) = str::from_utf8(&content) else {
            return self.refuse(Refusal::Program(path::file_name(command).to_owned()));
        };

        let first = text.trim_start_matches('\u{feff}').lines().next();
        let interpreter = first.and_then(|line| line.strip_prefix("#!"));
        let mut args = Vec::from_iter(
            interpreter
                .unwrap_or(if self.state.is_bash { "bash" } else { "sh" })
                .split_whitespace()
                .map(str::to_owned),
        );
        args.push(if command.contains('/') { command } else { file }.to_owned());
        args.extend_from_slice(rest);
        self.execute(&args, place)
    }

    /// Runs a script as a process of its own would.
    pub(crate) fn run_script(&mut self, text: &str, state: State, place: Place) -> Ran {
        if place == Place::Background {
            return self.refuse(Refusal::Script(ONLY_PROGRAMS.to_owned()));
        }

        let (origin, was_tested) = (state.name.clone(), std::mem::take(&mut self.is_tested));
        let ran = self.subshell(state, |shell| shell.evaluate(text, &origin, place));
        self.is_tested = was_tested;
        ran
    }

    pub(crate) fn start(&mut self, name: &str, rest: &[String], place: Place) -> Ran {
        let (output, errors) = (self.streams.output.clone(), self.streams.errors.clone());
        let input = self.streams.input.as_ref().map(|it| it.borrow().clone());
        // Only a log can go to that of the task instead.
        let is_log = |path: &str| {
            let ending = path.rsplit_once('.').map(|(_, ending)| ending);
            matches!(ending, Some("log" | "out" | "err"))
                || path.split('/').any(|name| name == "log" || name == "logs")
        };
        if let (Place::Background, Sink::File(path)) = (place, &output)
            && !is_log(path)
        {
            let problem = format!(
                "a program in the background cannot write its output to {path}: remove the '&' or the redirection"
            );
            return self.refuse(Refusal::Script(problem));
        }

        let mut env = self.state.env();
        env.remove(MASK_VARIABLE);
        env.extend(
            self.state
                .mask
                .map(|mask| (MASK_VARIABLE.to_owned(), format!("{mask:o}"))),
        );
        let program = Program {
            args: [&[name.to_owned()], rest].concat(),
            env,
            folder: self.state.folder.clone(),
            input: input.or_else(|| (place == Place::Background).then(Vec::new)),
            output: self.target(&output, Target::Output, place),
            errors: self.target(&errors, Target::Errors, place),
            is_in_foreground: place != Place::Background,
            has_one_sink: output.is_same(&errors),
            is_last: place == Place::Last,
        };

        let number = self.system.start(program);
        if place == Place::Background {
            self.jobs.push(number);
            return Ok(0);
        }

        let mut written = 0;
        let code = loop {
            let outcome = self.system.wait(number);
            written |=
                self.write(&output, &outcome.output)? | self.write(&errors, &outcome.errors)?;
            if !self.system.is_still_running() {
                break outcome.code;
            }
        };
        self.keep_unread_input();
        self.system.release(number);
        Ok(code.max(written))
    }

    /// A file gets the output only while the shell waits for the program.
    fn target(&mut self, sink: &Sink, own: Target, place: Place) -> Target {
        match sink {
            Sink::System(target) => *target,
            Sink::File(path) if place == Place::Background => {
                let note =
                    format!("minicloud: the output for {path} goes to the log of the task\n");
                self.system.print(Target::Errors, note.as_bytes());
                own
            }
            Sink::File(_) | Sink::Buffer(_) => Target::Capture,
        }
    }
}
