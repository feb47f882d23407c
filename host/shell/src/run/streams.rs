//! The standard streams of commands: redirections, pipes and command substitutions.
//!
//! The commands of a pipeline run one after the other, with a buffer between them.
use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;

use super::{Flow, Place, Ran, Shell};
use crate::limits::PIPE_BYTES_MAX;
use crate::syntax::{Command, Descriptor, List, Redirection};
use crate::{Target, Write};

pub(super) type Buffer = Rc<RefCell<Vec<u8>>>;

#[derive(Clone)]
pub(crate) struct Streams {
    /// What is left to read. Without it, commands read the standard input of the system.
    pub input: Option<Buffer>,
    pub output: Sink,
    pub errors: Sink,
}

#[derive(Clone)]
pub(crate) enum Sink {
    System(Target),
    File(String),
    Buffer(Buffer),
}

impl Default for Streams {
    fn default() -> Streams {
        Streams {
            input: None,
            output: Sink::System(Target::Output),
            errors: Sink::System(Target::Errors),
        }
    }
}

impl Sink {
    pub(super) fn is_same(&self, other: &Sink) -> bool {
        match (self, other) {
            (Sink::File(one), Sink::File(other)) => one == other,
            (Sink::Buffer(one), Sink::Buffer(other)) => Rc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl Shell<'_> {
    /// Writes to standard output. Returns the exit code of a command that only does that.
    pub(crate) fn print(&mut self, data: impl AsRef<[u8]>) -> Ran {
        self.write(&self.streams.output.clone(), data.as_ref())
    }

    /// Writes a line to standard error, and returns the exit code 1.
    pub(crate) fn complain(&mut self, message: impl Display) -> u8 {
        let line = format!("{message}\n");
        match self.streams.errors.clone() {
            Sink::File(path) => drop(self.system.write(&path, line.as_bytes(), Write::Append)),
            sink => drop(self.write(&sink, line.as_bytes())),
        }
        1
    }

    pub(crate) fn write(&mut self, sink: &Sink, data: &[u8]) -> Ran {
        match sink {
            Sink::System(Target::Discard) => {}
            Sink::System(target) => self.system.print(*target, data),
            Sink::File(_) if data.is_empty() => {}
            Sink::File(path) => {
                if let Err(error) = self.system.write(path, data, Write::Append) {
                    return Ok(self.complain(format_args!("cannot write {path}: {error}")));
                }
            }
            Sink::Buffer(buffer) if buffer.borrow().len() + data.len() > PIPE_BYTES_MAX => {
                let limit = PIPE_BYTES_MAX >> 20;
                return Err(self.give_up(format!("a pipe holds more than {limit} MiB")));
            }
            Sink::Buffer(buffer) => buffer.borrow_mut().extend(data),
        }
        Ok(0)
    }

    /// Call this after a program has ended. The next command reads on where that program has stopped.
    pub(super) fn keep_unread_input(&mut self) {
        let Some(buffer) = &self.streams.input else {
            return;
        };
        let (mut input, unread) = (buffer.borrow_mut(), self.system.unread_input());
        if unread.is_none() && !input.is_empty() {
            self.unknown_input = Some(buffer.clone());
        }
        let read = input.len().saturating_sub(unread.unwrap_or(0));
        input.drain(..read);
    }

    /// Whether a program may or may not have read the rest of the input.
    pub(crate) fn is_input_unknown(&self) -> bool {
        let both = self.streams.input.as_ref().zip(self.unknown_input.as_ref());
        both.is_some_and(|(input, unknown)| Rc::ptr_eq(input, unknown))
    }

    pub(crate) fn read_line(&mut self) -> Vec<u8> {
        let Some(input) = &self.streams.input else {
            return self.system.read_line();
        };
        let mut input = input.borrow_mut();
        let end = input.iter().position(|byte| *byte == b'\n');
        let end = end.map_or(input.len(), |end| end + 1);
        input.drain(..end).collect()
    }

    pub(crate) fn read_all(&mut self) -> Vec<u8> {
        match &self.streams.input {
            Some(input) => input.take(),
            None => self.system.read_to_end(),
        }
    }

    /// Returns 0 unless a file cannot be opened.
    pub(super) fn redirect(&mut self, redirections: &[Redirection]) -> Ran {
        for redirection in redirections {
            let opened = match redirection {
                Redirection::Text(word) => {
                    let text = self.text(word.get().map_or(&[], Vec::as_slice))?;
                    self.streams.input = Some(Rc::new(text.into_bytes().into()));
                    Ok(())
                }
                Redirection::Input(word) => {
                    let name = self.text(word)?;
                    let content = self.open_input(&name);
                    content.map(|content| self.streams.input = Some(Rc::new(content.into())))
                }
                Redirection::Output(descriptor, word, mode) => {
                    let name = self.text(word)?;
                    let sink = self.open_output(&name, *mode);
                    sink.map(|sink| *self.sink(*descriptor) = sink)
                }
                Redirection::Copy(descriptor, original) => {
                    *self.sink(*descriptor) = self.sink(*original).clone();
                    Ok(())
                }
            };

            if let Err(problem) = opened {
                return Ok(self.complain(problem));
            }
        }
        Ok(0)
    }

    fn open_input(&mut self, name: &str) -> Result<Vec<u8>, String> {
        let path = self.path(name);
        match self.open_connection(&path) {
            Some(connected) => connected.map(|()| Vec::new()),
            None if path == "/dev/null" => Ok(Vec::new()),
            None => {
                (self.system.read(&path)).map_err(|error| format!("cannot read {name}: {error}"))
            }
        }
    }

    fn open_output(&mut self, name: &str, mode: Write) -> Result<Sink, String> {
        let path = self.path(name);
        if let Some(connected) = self.open_connection(&path) {
            return connected.map(|()| Sink::System(Target::Discard));
        }

        match path.as_str() {
            "/dev/null" => Ok(Sink::System(Target::Discard)),
            "/dev/stdout" | "/proc/1/fd/1" => Ok(self.streams.output.clone()),
            "/dev/stderr" | "/proc/1/fd/2" => Ok(self.streams.errors.clone()),
            _ => match self.system.write(&path, &[], mode) {
                Ok(()) => Ok(Sink::File(path)),
                Err(error) => Err(format!("cannot write {name}: {error}")),
            },
        }
    }

    /// Scripts open `/dev/tcp/HOST/PORT` to learn whether a server listens.
    fn open_connection(&mut self, path: &str) -> Option<Result<(), String>> {
        let (host, port) = path.strip_prefix("/dev/tcp/")?.split_once('/')?;
        let connects = port
            .parse()
            .is_ok_and(|port| self.system.connects(host, port));
        Some(
            connects
                .then_some(())
                .ok_or_else(|| format!("cannot connect to {host}:{port}")),
        )
    }

    fn sink(&mut self, descriptor: Descriptor) -> &mut Sink {
        match descriptor {
            Descriptor::Output => &mut self.streams.output,
            Descriptor::Errors => &mut self.streams.errors,
        }
    }

    pub(super) fn pipe(&mut self, commands: &[Command]) -> Ran {
        let (mut input, mut result) = (self.streams.input.clone(), 0);
        for (index, command) in commands.iter().enumerate() {
            let output = Buffer::default();
            let code = self.subshell(self.state.clone(), |shell| {
                shell.streams.input = input;
                if index + 1 < commands.len() {
                    shell.streams.output = Sink::Buffer(output.clone());
                }
                shell.command(command, Place::Inner)
            })?;

            input = Some(output);
            if code != 0 || !self.state.has_option('p') {
                result = code;
            }
        }
        Ok(result)
    }

    pub(crate) fn substitute(&mut self, list: &List) -> Result<String, Flow> {
        let output = Buffer::default();
        self.state.status = self.subshell(self.state.clone(), |shell| {
            shell.streams.output = Sink::Buffer(output.clone());
            if shell.state.is_bash {
                shell.state.options.remove(&'e');
            }
            let code = shell.list(list, Place::Inner)?;

            // `$(< FILE)` is the content of the file.
            match &list[..] {
                [chain] if let Some(input) = chain.only_input() => {
                    shell.redirect(std::slice::from_ref(input))?;
                    let content = shell.read_all();
                    shell.print(content).map(|_| code)
                }
                _ => Ok(code),
            }
        })?;

        let text = String::from_utf8_lossy(&output.take()).into_owned();
        Ok(text.trim_end_matches('\n').to_owned())
    }
}

impl crate::syntax::Chain {
    fn only_input(&self) -> Option<&Redirection> {
        let command = self.pipelines.first()?.1.commands.first()?;
        let is_empty =
            matches!(&command.kind, crate::syntax::Kind::Simple(_, words) if words.is_empty());
        let first = command.redirections.first();
        first.filter(|first| is_empty && matches!(first, Redirection::Input(_)))
    }
}
