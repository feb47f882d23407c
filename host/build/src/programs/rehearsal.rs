//! Tries the command of a service on the files of its image, to find what the shell of its task would refuse.
//!
//! No program runs, and each counts as successful. Only the branches that this takes are checked. A task refuses the
//! others when it reaches them.
use std::collections::BTreeMap;
use std::path::PathBuf;

use minicloud_shell::{Outcome, Package, Process, Program, Refusal, Shell, path};

use super::sandbox::{Files, Programs, Sandbox};
use super::tree::Tree;
use super::uwsgi;

/// The exit code of the shell for a script that does not exist.
const NOT_FOUND: u8 = 127;

/// What a service sets in place of its image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Start {
    pub entrypoint: Option<Vec<String>>,
    pub args: Vec<String>,
    pub folder: Option<String>,
    pub env: BTreeMap<String, String>,
    /// Folders and files of this machine, by their path in the task.
    pub mounts: BTreeMap<String, PathBuf>,
}

struct Rehearsal<'a> {
    process: &'a Process,
    obstacles: Vec<String>,
    is_done: bool,
}

/// Returns the obstacles.
pub fn rehearse(process: &Process, mut files: Files, service: Option<&Start>) -> Vec<String> {
    let start = &service.cloned().unwrap_or_default();
    let args = process.args(start.entrypoint.as_deref(), &start.args);
    if args.is_empty() && service.is_some() {
        return vec![
            "the image has no command: set 'command', or add CMD to its Dockerfile".to_owned(),
        ];
    }

    if args.first().is_some_and(|first| first == "/init") && files.tree.get("/init").is_none() {
        return vec![
            "its entrypoint /init, as of s6-overlay, cannot run: set 'entrypoint: []', and give each of its programs a service with a 'command'".to_owned(),
        ];
    }

    for (target, source) in &start.mounts {
        let target = path::resolve("/", target);
        files.tree.remove(&target);
        match Tree::scan(source) {
            Ok(tree) => files.tree.copy(&tree, "/", &target),
            Err(_) if source.is_file() => {
                (files.tree).insert(&target, super::tree::Entry::Disk(source.as_path().into()))
            }
            Err(_) => Ok(()),
        }
        .ok();
    }

    // Secrets, volumes and the results of programs are missing here.
    let was_incomplete = std::mem::replace(&mut files.is_incomplete, true);
    let mut rehearsal = Rehearsal {
        process,
        obstacles: Vec::new(),
        is_done: false,
    };
    let mut sandbox = Sandbox::new(&mut files, &mut rehearsal);
    let env = process
        .env
        .clone()
        .into_iter()
        .chain(start.env.clone())
        .collect();
    let folder = path::resolve("/", start.folder.as_ref().unwrap_or(&process.folder));
    let code = Shell::new(&mut sandbox, env, &folder).run(&args);

    let missing = sandbox
        .last_error()
        .filter(|line| line.ends_with(": no such file"));
    let missing = missing.filter(|_| code == NOT_FOUND && !was_incomplete);
    let missing =
        missing.map(|line| format!("{line}: correct the command, or copy the file into the image"));
    rehearsal.obstacles.into_iter().chain(missing).collect()
}

impl Programs for Rehearsal<'_> {
    fn has(&self, name: &str) -> bool {
        self.process.has_program(name)
    }

    fn run(&mut self, program: Program, files: &mut Files) -> Outcome {
        if program.args.first().is_some_and(|name| name == "uwsgi") {
            (self.obstacles).extend(uwsgi::obstacles(&program, &files.tree));
        }
        if program.args.first().is_some_and(|name| name == "gunicorn")
            && binds_only_sockets(&program.args)
        {
            (self.obstacles).push(
                "its command lets gunicorn listen only on a Unix socket: use --bind 0.0.0.0:8000"
                    .to_owned(),
            );
        }
        self.is_done |= program.is_last;
        Outcome::default()
    }

    fn refuse(&mut self, refusal: Refusal) -> bool {
        let obstacle = format!("its command fails, because {}", refusal.with_advice());
        if !self.obstacles.contains(&obstacle) {
            self.obstacles.push(obstacle);
        }
        true
    }

    fn package(&self) -> Option<&Package> {
        self.process.package.as_ref()
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}

fn binds_only_sockets(args: &[String]) -> bool {
    let apart = args
        .windows(2)
        .filter(|pair| pair[0] == "-b" || pair[0] == "--bind");
    let joined = args.iter().filter_map(|arg| arg.strip_prefix("--bind="));
    let addresses = Vec::from_iter(apart.map(|pair| pair[1].as_str()).chain(joined));
    !addresses.is_empty() && addresses.iter().all(|it| it.starts_with("unix:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_supervisor_and_a_server_without_a_port_are_obstacles() {
        for (command, count) in [
            ("/init", 1),
            ("gunicorn -b unix:/a --bind=unix:/b app", 1),
            ("gunicorn -b unix:/a -b :80 app", 0),
            ("gunicorn app", 0),
        ] {
            let (mut process, mut files) = (Process::default(), Files::default());
            process.command = command.split(' ').map(str::to_owned).collect();
            process.programs.insert("gunicorn".to_owned());
            files.is_incomplete = true;
            assert_eq!(rehearse(&process, files, None).len(), count, "{command}");
        }
    }
}
