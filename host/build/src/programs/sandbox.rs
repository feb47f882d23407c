//! Lets the shell work on the files of an image, in memory. It reaches neither the network nor the files of this machine.
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use minicloud_shell::path::{below, is_usual_for_project, parent, resolve};
use minicloud_shell::{FileKind, Outcome, Package, Program, Refusal, System, Target, Write};

use super::tree::{Entry, Tree};

/// The maximum number of commands of one script.
pub(crate) const SCRIPT_COMMANDS_MAX: usize = 20_000;
/// The maximum size of what one script writes to files.
const SCRIPT_WRITTEN_BYTES_MAX: usize = 256 << 20;
/// So much of the end of standard error is kept.
const ERRORS_BYTES_MAX: usize = 4096;
/// A base image has files in these, of which a build here knows nothing.
const SYSTEM_FOLDERS: [&str; 8] = [
    "/bin", "/etc", "/home", "/lib", "/root", "/sbin", "/usr", "/var",
];

/// Runs the programs that a script starts.
pub(crate) trait Programs {
    fn has(&self, name: &str) -> bool;
    fn run(&mut self, program: Program, files: &mut Files) -> Outcome;
    /// Otherwise, they read no input.
    fn are_real(&self) -> bool {
        true
    }
    /// Returns whether the script continues.
    fn refuse(&mut self, refusal: Refusal) -> bool;
    fn note(&mut self, _text: &str) {}
    fn miss(&mut self, _path: &str) {}
    /// Called only for a file that would be missing in Docker too.
    fn miss_env_file(&mut self, _path: &str, _problem: String) {}
    fn is_done(&self) -> bool {
        false
    }
    fn package(&self) -> Option<&Package> {
        None
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Files {
    pub tree: Tree,
    /// Whether a step that would have added files has not run. A missing file then is no error.
    pub is_incomplete: bool,
    /// The modes that close a path to other users.
    pub modes: BTreeMap<String, u32>,
    /// What `COPY` has left out, by the path that it would have.
    pub absent: BTreeMap<String, Absent>,
}

/// A file that a stage would have in Docker.
#[derive(Clone, Debug)]
pub(crate) struct Absent {
    /// The path in the project.
    pub source: String,
    pub line: usize,
    /// Whether `COPY` names this file, and not just a folder above it.
    pub is_named: bool,
}

impl Files {
    /// What a copy of `from` at `to` lacks.
    pub(crate) fn absent_in_copy(&self, from: &str, to: &str) -> Vec<(String, Absent)> {
        let moved = |(at, absent): (&String, &Absent)| {
            Some((resolve(to, below(at, from)?), absent.clone()))
        };
        self.absent.iter().filter_map(moved).collect()
    }
}

pub(crate) struct Sandbox<'a> {
    files: &'a mut Files,
    programs: &'a mut dyn Programs,
    outcomes: Vec<Outcome>,
    errors: Vec<u8>,
    /// The copies of files that only a task has, such as secrets.
    unseen: Vec<String>,
    commands: usize,
    written_bytes: usize,
}

impl<'a> Sandbox<'a> {
    pub(crate) fn new(files: &'a mut Files, programs: &'a mut dyn Programs) -> Sandbox<'a> {
        Sandbox {
            files,
            programs,
            outcomes: Vec::new(),
            errors: Vec::new(),
            unseen: Vec::new(),
            commands: 0,
            written_bytes: 0,
        }
    }

    pub(crate) fn has_run_too_long(&self) -> bool {
        self.commands > SCRIPT_COMMANDS_MAX
    }

    pub(crate) fn last_error(&self) -> Option<String> {
        let text = String::from_utf8_lossy(&self.errors);
        let line = text
            .lines()
            .rfind(|line| !line.trim().is_empty() && !line.starts_with("+ "));
        line.map(|line| format!("{:.300}", line.trim()))
    }

    fn may_exist(&self, path: &str) -> bool {
        self.files.is_incomplete || is_of_system(path)
    }

    fn put(&mut self, path: &str, entry: Entry) -> io::Result<()> {
        if !self.files.tree.is_folder(parent(path)) && !self.may_exist(path) {
            return Err(not_found());
        }
        self.files.tree.insert(path, entry)
    }
}

impl System for Sandbox<'_> {
    fn kind(&self, path: &str) -> Option<FileKind> {
        Some(match self.files.tree.get(path)? {
            Entry::Folder => FileKind::Folder,
            _ => FileKind::File,
        })
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        match self.files.tree.get(path) {
            Some(entry) => entry.content(),
            None if self.files.is_incomplete => Ok(Vec::new()),
            None => Err(not_found()),
        }
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        match self.files.tree.is_folder(folder) || self.may_exist(folder) {
            true => Ok(self.files.tree.names(folder)),
            false => Err(not_found()),
        }
    }

    fn write(&mut self, path: &str, data: &[u8], mode: Write) -> io::Result<()> {
        let old = self.files.tree.get(path).filter(|_| mode == Write::Append);
        let content = [&old.map_or(Ok(Vec::new()), Entry::content)?, data].concat();
        self.written_bytes += content.len();
        if self.written_bytes > SCRIPT_WRITTEN_BYTES_MAX {
            return Err(ErrorKind::FileTooLarge.into());
        }
        self.put(path, Entry::Memory(content.into()))
    }

    fn create_folder(&mut self, path: &str) -> io::Result<()> {
        match self.files.tree.get(path) {
            Some(_) => Err(ErrorKind::AlreadyExists.into()),
            None => self.put(path, Entry::Folder),
        }
    }

    /// It also removes a folder that is not empty, because the shell only tries that for `rm -r`.
    fn remove(&mut self, path: &str) -> io::Result<()> {
        let is_known = self.files.tree.get(path).is_some() || self.files.absent.contains_key(path);
        if !is_known && !self.may_exist(path) {
            return Err(not_found());
        }

        self.files.tree.remove(path);
        self.files.modes.remove(path);
        self.files.absent.retain(|at, _| below(at, path).is_none());
        Ok(())
    }

    /// The shell moves the files one by one, and cannot see those that are absent.
    fn rename(&mut self, from: &str, to: &str) -> bool {
        let absent = self.files.absent_in_copy(from, to);
        self.files.absent.extend(absent);
        false
    }

    fn mode(&self, path: &str) -> io::Result<Option<u32>> {
        let usual = self.kind(path).map(|kind| match kind {
            FileKind::Folder => 0o755,
            FileKind::File => 0o644,
        });
        Ok(usual.map(|usual| self.files.modes.get(path).copied().unwrap_or(usual)))
    }

    fn set_mode(&mut self, path: &str, mode: u32) -> io::Result<()> {
        match mode & 0o004 {
            0 => self.files.modes.insert(path.to_owned(), mode),
            _ => self.files.modes.remove(path),
        };
        Ok(())
    }

    fn copy(&mut self, from: &str, to: &str) -> io::Result<()> {
        match self.files.tree.get(from).cloned() {
            Some(entry) => {
                let mode = self
                    .files
                    .modes
                    .get(from)
                    .filter(|_| self.kind(to).is_none());
                self.files
                    .modes
                    .extend(mode.map(|mode| (to.to_owned(), *mode)));
                self.put(to, entry)
            }
            None if self.files.is_incomplete => {
                self.unseen.push(to.to_owned());
                Ok(())
            }
            None => Err(not_found()),
        }
    }

    fn print(&mut self, target: Target, data: &[u8]) {
        if target == Target::Errors {
            self.errors.extend(data);
            self.errors
                .drain(..self.errors.len().saturating_sub(ERRORS_BYTES_MAX));
        }
    }

    fn read_line(&mut self) -> Vec<u8> {
        Vec::new()
    }

    /// A script that waits for a server goes on at once.
    fn connects(&mut self, _: &str, _: u16) -> bool {
        true
    }

    fn sleep(&mut self, _: Duration) {}

    fn now(&self) -> Duration {
        std::time::SystemTime::UNIX_EPOCH
            .elapsed()
            .unwrap_or_default()
    }

    fn has_program(&self, name: &str) -> bool {
        self.programs.has(name)
    }

    fn package(&self) -> Option<&Package> {
        self.programs.package()
    }

    fn start(&mut self, program: Program) -> u32 {
        self.outcomes.push(self.programs.run(program, self.files));
        u32::try_from(self.outcomes.len()).unwrap_or(0)
    }

    fn wait(&mut self, program: u32) -> Outcome {
        let outcome = self.outcomes.get_mut((program as usize).wrapping_sub(1));
        outcome.map(std::mem::take).unwrap_or_default()
    }

    fn unread_input(&self) -> Option<usize> {
        (!self.programs.are_real()).then_some(usize::MAX)
    }

    fn refuse(&mut self, refusal: Refusal) -> bool {
        self.files.is_incomplete = true;
        self.programs.refuse(refusal)
    }

    fn note(&mut self, text: &str) {
        self.programs.note(text);
    }

    fn miss(&mut self, path: &str) {
        self.programs.miss(path);
    }

    fn miss_env_file(&mut self, path: &str, problem: String) {
        let mut left_out = self.files.absent.keys().chain(&self.unseen);
        if !left_out.any(|absent| below(path, absent).is_some()) {
            self.programs.miss_env_file(path, problem);
        }
    }

    fn step(&mut self) -> bool {
        self.commands += 1;
        !self.has_run_too_long() && !self.programs.is_done()
    }
}

pub(crate) fn is_of_system(path: &str) -> bool {
    !is_usual_for_project(path) && SYSTEM_FOLDERS.iter().any(|it| below(path, it).is_some())
}

fn not_found() -> io::Error {
    io::Error::new(ErrorKind::NotFound, "No such file or directory")
}
