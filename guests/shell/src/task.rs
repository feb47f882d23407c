//! The files, the network and the programs of the task, for the shell.
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, SystemTime};

use minicloud_shell::{
    FileKind, Outcome, Package, Process, Program, Refusal, System, Target, Write,
};

use crate::bindings::minicloud::shell::programs;
use crate::bindings::minicloud::task::lifecycle;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The commands of a pipe run one after the other, so such a file must end.
const ENDLESS_FILES: [&str; 3] = ["/dev/random", "/dev/urandom", "/dev/zero"];
const ENDLESS_BYTES: u64 = 64 << 10;
const READ_BYTES: u64 = 64 << 10;
/// `host/engine/src/programs/streams.rs` describes these.
const STREAMS_VARIABLE: &str = "MINICLOUD_STREAMS";
const UNREAD_MARK: &[u8] = b"\0unread\0";
const RUNNING_MARK: &[u8] = b"\0running\0";

#[derive(Default)]
pub struct Task {
    pub process: Process,
    unread_input: Option<usize>,
    is_still_running: bool,
}

impl System for Task {
    fn kind(&self, path: &str) -> Option<FileKind> {
        let is_folder = fs::metadata(path).ok()?.is_dir();
        Some(if is_folder {
            FileKind::Folder
        } else {
            FileKind::File
        })
    }

    fn is_link(&self, path: &str) -> bool {
        fs::symlink_metadata(path).is_ok_and(|it| it.is_symlink())
    }

    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        if path == "/proc/sys/kernel/random/uuid" {
            return random_uuid();
        }
        if !ENDLESS_FILES.contains(&path) {
            return fs::read(path);
        }
        let mut start = Vec::new();
        File::open(path)?
            .take(ENDLESS_BYTES)
            .read_to_end(&mut start)?;
        Ok(start)
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let name = |entry: fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
        fs::read_dir(folder)?.map(|entry| entry.map(name)).collect()
    }

    fn write(&mut self, path: &str, data: &[u8], mode: Write) -> io::Result<()> {
        let written = match mode {
            Write::Replace => fs::write(path, data),
            Write::Append => {
                let file = OpenOptions::new().create(true).append(true).open(path);
                file.and_then(|mut file| file.write_all(data))
            }
        };

        // In Docker, this file would be a part of the image. Without `set -e`, the program would run with the old values.
        let name = minicloud_shell::path::file_name(path);
        let is_read_only =
            matches!(&written, Err(it) if it.kind() == io::ErrorKind::ReadOnlyFilesystem);
        if is_read_only && (name.starts_with(".env") || name.ends_with(".env")) {
            let problem = format!(
                "{path} is a secret, which a script cannot change: export the variables instead"
            );
            self.refuse(Refusal::Script(problem));
            std::process::exit(1);
        }
        written
    }

    fn create_folder(&mut self, path: &str) -> io::Result<()> {
        fs::create_dir(path)
    }

    fn remove(&mut self, path: &str) -> io::Result<()> {
        match fs::symlink_metadata(path)?.is_dir() {
            true => fs::remove_dir(path),
            false => fs::remove_file(path),
        }
    }

    fn copy(&mut self, from: &str, to: &str) -> io::Result<()> {
        let mut original = File::open(from)?;
        if let Some(mode) = guest_modes::of(&original.metadata()?) {
            guest_modes::set_next(mode)?;
        }
        io::copy(&mut original, &mut File::create(to)?).map(drop)
    }

    fn mode(&self, path: &str) -> io::Result<Option<u32>> {
        Ok(guest_modes::of(&fs::metadata(path)?))
    }

    fn set_mode(&mut self, path: &str, mode: u32) -> io::Result<()> {
        guest_modes::change(&File::open(path)?, mode)
    }

    fn set_mask(&mut self, mask: u32) {
        guest_modes::set_mask(mask);
    }

    fn rename(&mut self, from: &str, to: &str) -> bool {
        fs::rename(from, to).is_ok()
    }

    fn print(&mut self, target: Target, data: &[u8]) {
        match target {
            Target::Errors => io::stderr().write_all(data),
            _ => io::stdout()
                .write_all(data)
                .and_then(|()| io::stdout().flush()),
        }
        .ok();
    }

    /// It reads single bytes, because the rest belongs to the next program.
    fn read_line(&mut self) -> Vec<u8> {
        let (input, mut line) = (wasip2::cli::stdin::get_stdin(), Vec::new());
        while line.last() != Some(&b'\n')
            && let Ok(byte) = input.blocking_read(1)
        {
            line.extend(byte);
        }
        line
    }

    fn read_to_end(&mut self) -> Vec<u8> {
        let (input, mut all) = (wasip2::cli::stdin::get_stdin(), Vec::new());
        while let Ok(bytes) = input.blocking_read(READ_BYTES) {
            all.extend(bytes);
        }
        all
    }

    fn connects(&mut self, host: &str, port: u16) -> bool {
        let mut addresses = (host, port).to_socket_addrs().into_iter().flatten();
        addresses.any(|address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok())
    }

    fn sleep(&mut self, duration: Duration) {
        std::thread::sleep(duration);
    }

    fn now(&self) -> Duration {
        SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
    }

    fn has_program(&self, name: &str) -> bool {
        self.process.has_program(name)
    }

    fn package(&self) -> Option<&Package> {
        self.process.package.as_ref()
    }

    fn start(&mut self, mut program: Program) -> u32 {
        let is_captured = [program.output, program.errors].contains(&Target::Capture);
        if program.is_in_foreground && (program.input.is_some() || is_captured) {
            let sinks = if program.has_one_sink { "one" } else { "two" };
            program.env.insert(STREAMS_VARIABLE.into(), sinks.into());
        }

        let target = |target| match target {
            Target::Output => programs::Target::Output,
            Target::Errors => programs::Target::Errors,
            Target::Discard => programs::Target::Discard,
            Target::Capture => programs::Target::Capture,
        };
        programs::start(&programs::Program {
            args: program.args,
            env: program.env.into_iter().collect(),
            folder: program.folder,
            input: program.input,
            output: target(program.output),
            errors: target(program.errors),
            is_last: program.is_last,
        })
    }

    fn wait(&mut self, program: u32) -> Outcome {
        let programs::Outcome {
            code,
            output,
            errors,
        } = programs::wait(program);
        let so_far = errors.strip_suffix(RUNNING_MARK);
        self.is_still_running = so_far.is_some();
        let report = errors.strip_suffix(UNREAD_MARK);
        let report = report.and_then(<[u8]>::split_last_chunk);
        self.unread_input = report.map(|(_, count)| u32::from_le_bytes(*count) as usize);
        Outcome {
            code,
            output,
            errors: so_far
                .or(report.map(|(own, _)| own))
                .unwrap_or(&errors)
                .to_vec(),
        }
    }

    fn is_still_running(&self) -> bool {
        self.is_still_running
    }

    fn release(&mut self, program: u32) {
        if self.unread_input.is_some() {
            programs::wait(program);
        }
    }

    fn unread_input(&self) -> Option<usize> {
        self.unread_input
    }

    /// The script ends, because in a container the command would have had an effect.
    fn refuse(&mut self, refusal: Refusal) -> bool {
        self.print(
            Target::Errors,
            format!("minicloud: {}\n", refusal.with_advice()).as_bytes(),
        );
        false
    }

    fn enter_last_loop(&mut self) {
        lifecycle::ready();
    }
}

/// A UUID of version 4, as Linux prints it. Scripts make keys of it.
fn random_uuid() -> io::Result<Vec<u8>> {
    let mut bytes = [0; 16];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;

    let mut text = format!("{:032x}\n", u128::from_be_bytes(bytes));
    for position in [20, 16, 12, 8] {
        text.insert(position, '-');
    }
    Ok(text.into_bytes())
}
