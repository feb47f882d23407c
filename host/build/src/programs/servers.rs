//! Finds the settings of Python's web servers that a task would refuse, for `rehearsal`.
//!
//! The adapter reads the same sources and the same tables when the task starts, and has the last word.
mod commands;
mod gunicorn;
mod python;
mod uwsgi;

use minicloud_keys::{Obstacle, SKIP_VARIABLE, Table};
use minicloud_shell::{Program, path};

use super::tree::{Entry, Tree};
use crate::Findings;

/// The place of a setting that is in no file or variable.
const COMMAND: &str = "its command";

macro_rules! table_file {
    ($name:expr) => {
        include_str!(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../adapters/python/guest/minicloud_runtime/tables/",
            $name
        ))
    };
}
use table_file;

/// Whether the service publishes, routes or checks a port.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ports {
    Used,
    Unused,
}

/// The check of one program.
struct Check<'a> {
    program: &'a Program,
    /// The words after the name of the server.
    args: &'a [String],
    tree: &'a Tree,
    ports: Ports,
    findings: &'a mut Findings,
}

pub(super) fn check(program: &Program, tree: &Tree, ports: Ports, findings: &mut Findings) {
    let command = python::Command::parse(&program.args);
    let Some((name, args)) = command.module.or(program
        .args
        .split_first()
        .map(|(name, args)| (name.as_str(), args)))
    else {
        return;
    };

    let mut check = Check {
        program,
        args,
        tree,
        ports,
        findings,
    };
    python::check(&command, &mut check);
    match name {
        "gunicorn" => gunicorn::check(&mut check),
        "uwsgi" => uwsgi::check(&mut check),
        other => commands::check(other, &mut check),
    }
}

impl Check<'_> {
    fn key(&mut self, table: Table, at: &str, key: &str) {
        if let Err(obstacle) = table.check(key) {
            self.refuse(at, &obstacle);
        }
    }

    fn refuse(&mut self, at: &str, obstacle: &Obstacle) {
        let accepted = self.program.env.get(SKIP_VARIABLE);
        let names = accepted.into_iter().flat_map(|it| it.split(','));
        let skip = Vec::from_iter(names.map(str::to_owned));
        self.findings.refuse(at, obstacle, &skip);
    }

    /// Refuses the addresses of a server if it would listen on several ports, or if no client could connect.
    fn addresses(&mut self, table: Table, at: &str, key: &str, addresses: &[&str]) {
        let written = format!("{key} = {}", addresses.join(", "));
        let mut ports = Vec::from_iter(addresses.iter().map(|it| split_address(it).1));
        ports.dedup();

        let is_local = !addresses.is_empty() && addresses.iter().all(|it| is_loopback(it));
        if is_local && self.ports == Ports::Used {
            let remedy = "only the task itself could connect, so use 0.0.0.0";
            self.refuse(at, &table.refuse(key, &written, remedy));
        } else if ports.len() > 1 {
            self.refuse(at, &table.refuse(key, &written, "listen on one port"));
        }
    }

    /// Returns the path and the text of a file with settings. A mount or an earlier program can still supply it.
    fn read(&mut self, folder: &str, name: &str) -> Option<(String, String)> {
        let file = path::resolve(folder, name);
        match self.tree.get(&file).map(Entry::content) {
            Some(Ok(content)) => return Some((file, String::from_utf8_lossy(&content).into())),
            Some(Err(error)) => self
                .findings
                .obstacle(format!("cannot read {file}: {error}")),
            None => self.findings.unchecked.push(format!(
                "the settings in {file}, which is not in the image; the task checks them when it starts"
            )),
        }
        None
    }
}

/// Returns the host without brackets, and the port.
fn split_address(address: &str) -> (&str, &str) {
    let address = address.trim_start_matches("tcp://");
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') && !host.ends_with(':') => (host, port),
        _ => (address, ""),
    };
    (host.trim_matches(['[', ']']), port)
}

fn is_loopback(address: &str) -> bool {
    let (host, _) = split_address(address);
    matches!(host, "localhost" | "::1") || host.starts_with("127.")
}

#[cfg(test)]
mod tests;
