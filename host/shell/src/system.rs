//! What the shell needs from its surroundings. All paths are absolute, and have neither `.` nor `..`.
use std::collections::BTreeMap;
use std::time::Duration;
use std::{fmt, io};

use crate::Package;

pub trait System {
    fn kind(&self, path: &str) -> Option<FileKind>;
    /// [`System::kind`] follows a link.
    fn is_link(&self, _path: &str) -> bool {
        false
    }
    fn read(&self, path: &str) -> io::Result<Vec<u8>>;
    fn list(&self, folder: &str) -> io::Result<Vec<String>>;
    fn write(&mut self, path: &str, data: &[u8], mode: Write) -> io::Result<()>;
    /// Its parent exists.
    fn create_folder(&mut self, path: &str) -> io::Result<()>;
    /// Removes a file or an empty folder.
    fn remove(&mut self, path: &str) -> io::Result<()>;
    /// A new file gets the mode of the original, within the mask.
    fn copy(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Moves a file or a folder in one step. Returns whether that was possible.
    fn rename(&mut self, _from: &str, _to: &str) -> bool {
        false
    }

    /// Returns `None` if the mode is unknown, as on a node older than 0.6.
    fn mode(&self, _path: &str) -> io::Result<Option<u32>> {
        Ok(None)
    }
    fn set_mode(&mut self, _path: &str, _mode: u32) -> io::Result<()> {
        Ok(())
    }
    /// As `umask`, for the files that the shell creates.
    fn set_mask(&mut self, _mask: u32) {}

    fn print(&mut self, target: Target, data: &[u8]);
    /// Reads a line of standard input, with its line break. It is empty at the end.
    fn read_line(&mut self) -> Vec<u8>;
    fn read_to_end(&mut self) -> Vec<u8> {
        let lines = std::iter::repeat_with(|| self.read_line());
        lines
            .take_while(|line| !line.is_empty())
            .flatten()
            .collect()
    }
    /// Reports whether a server accepts a TCP connection.
    fn connects(&mut self, host: &str, port: u16) -> bool;
    fn sleep(&mut self, duration: Duration);
    /// The time since the Unix epoch.
    fn now(&self) -> Duration;

    fn has_program(&self, name: &str) -> bool;
    /// With a package, `node`, `npm` and their relatives run its modules and scripts.
    fn package(&self) -> Option<&Package> {
        None
    }
    /// Returns a number for [`System::wait`].
    fn start(&mut self, program: Program) -> u32;
    fn wait(&mut self, program: u32) -> Outcome;
    /// Whether the last `wait` has returned only the outputs so far. The shell then waits again.
    fn is_still_running(&self) -> bool {
        false
    }
    /// Called when the shell has passed on all outputs of a program.
    fn release(&mut self, _program: u32) {}
    /// How many bytes of its input the program of the last `wait` has left, if that is known.
    fn unread_input(&self) -> Option<usize> {
        None
    }

    /// Reports what the shell cannot do. Returns whether the script continues as if it had succeeded.
    fn refuse(&mut self, refusal: Refusal) -> bool;
    /// Reports a step that has no effect, although it has one in a container. No redirection hides this.
    fn note(&mut self, text: &str) {
        self.print(Target::Errors, format!("minicloud: {text}\n").as_bytes());
    }
    /// Called when a script that should run does not exist.
    fn miss(&mut self, _path: &str) {}
    /// Called when an env file does not exist, and the real program would therefore fail.
    fn miss_env_file(&mut self, _path: &str, _problem: String) {}
    /// Called before each command. Returns whether the script continues.
    fn step(&mut self) -> bool {
        true
    }
    /// The script ends with a loop, so no program is its last one.
    fn enter_last_loop(&mut self) {}
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    File,
    Folder,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Write {
    Replace,
    Append,
}

/// Where an output of a program goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Output,
    Errors,
    Discard,
    /// Into the [`Outcome`].
    Capture,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    /// The first one is the name of the program, without a folder.
    pub args: Vec<String>,
    pub env: BTreeMap<String, String>,
    pub folder: String,
    /// Without it, the program reads standard input.
    pub input: Option<Vec<u8>>,
    pub output: Target,
    pub errors: Target,
    /// Whether the shell waits for it at once.
    pub is_in_foreground: bool,
    /// Whether both outputs go to one file or pipe, in which their order matters.
    pub has_one_sink: bool,
    /// Whether the script ends with this program. Those before it only prepare the task.
    pub is_last: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    pub code: u8,
    pub output: Vec<u8>,
    pub errors: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// A program that the image does not have.
    Program(String),
    /// A use of a utility that is not implemented, as the name and the whole command.
    Usage(String, String),
    /// Syntax or a limit.
    Script(String),
}

impl Refusal {
    /// The message for a task, with what its user can do.
    pub fn with_advice(&self) -> String {
        let advice = match self.program() {
            Some("psql" | "mysql" | "mariadb" | "redis-cli" | "valkey-cli") => {
                "run this client on your machine, through 'minicloud proxy'"
            }
            Some("sqlite3") => {
                "use 'python -m sqlite3', or copy the file with 'minicloud volume cp'"
            }
            Some("curl" | "wget") => {
                "send the request from a program, or through 'minicloud proxy' from your machine"
            }
            Some(_) => "change the command, or run this part as a service of its own",
            None => return self.to_string(),
        };
        format!("{self}: {advice}")
    }

    /// The program that is concerned.
    pub fn program(&self) -> Option<&str> {
        match self {
            Refusal::Program(name) | Refusal::Usage(name, _) => Some(name),
            Refusal::Script(_) => None,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::Program(name) => write!(f, "the program '{name}' cannot run in WebAssembly"),
            Refusal::Usage(name, command) if name == command => {
                write!(f, "minicloud's '{name}' needs other arguments")
            }
            Refusal::Usage(name, command) => {
                write!(f, "minicloud's '{name}' does not support '{command}'")
            }
            Refusal::Script(problem) => f.write_str(problem),
        }
    }
}
