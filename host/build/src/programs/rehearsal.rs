//! Tries the command of a service on the files of its image, to find what the shell of its task would refuse.
//!
//! No program runs, and each counts as successful. Only the branches that this takes are checked. A task refuses the
//! others when it reaches them.
use minicloud_shell::{Outcome, Package, Process, Program, Refusal, Shell, Target, path};

use super::sandbox::{Files, Programs, Sandbox};
use super::servers::{self, Ports};
use super::start::Start;
use super::tree::{Entry, Tree};
use crate::Findings;

/// The exit code of the shell for a script that does not exist.
const NOT_FOUND: u8 = 127;

pub(crate) struct Rehearsal<'a> {
    process: &'a Process,
    pub findings: Findings,
    pub started: Vec<Program>,
    /// The last script that did not exist.
    missing: Option<String>,
    /// The path of the first one, and the problem.
    missing_env_file: Option<(String, String)>,
    is_done: bool,
    ports: Ports,
}

pub(crate) fn rehearse<'a>(
    process: &'a Process,
    mut files: Files,
    service: Option<&Start>,
) -> Rehearsal<'a> {
    let mut rehearsal = Rehearsal {
        process,
        findings: Findings::default(),
        started: Vec::new(),
        missing: None,
        missing_env_file: None,
        is_done: false,
        ports: match service.is_some_and(|it| it.has_clients) {
            true => Ports::Used,
            false => Ports::Unused,
        },
    };
    let start = &service.cloned().unwrap_or_default();
    let args = process.args(start.entrypoint.as_deref(), &start.args);
    let Some(first) = args.first() else {
        if service.is_some() {
            (rehearsal.findings)
                .obstacle("the Dockerfile has no CMD, and the command of its base image is unknown: set 'command', or add CMD");
        }
        return rehearsal;
    };

    // Secrets, volumes and the results of programs are missing here.
    mount(&mut files.tree, start);
    let was_incomplete = std::mem::replace(&mut files.is_incomplete, true);
    let mut env = process.env.clone();
    env.extend(start.env.clone());
    env.entry("HOSTNAME".to_owned())
        .or_insert("task".to_owned());
    let folder = path::resolve("/", start.folder.as_ref().unwrap_or(&process.folder));
    let mut sandbox = Sandbox::new(&mut files, &mut rehearsal);
    let zone = process.check_zone(&sandbox, &env);
    let code = Shell::new(&mut sandbox, env, &folder).run(&args);
    if let Err(problem) = zone {
        rehearsal.findings.obstacle(problem);
    }

    // The commands of a pipe run one after the other, and only the last program makes a task ready.
    let started = &rehearsal.started;
    let ends_in_pipe = match &started[..] {
        [.., writer, last] if writer.output == Target::Capture && last.input.is_some() => true,
        [.., last] => last.output == Target::Capture && !last.is_last,
        [] => false,
    };
    if ends_in_pipe
        && start.has_clients
        && started.iter().all(|it| it.is_in_foreground)
        && code == 0
    {
        (rehearsal.findings).obstacle("its command passes the output of its server on, so the task would never become ready: end the command with the server, without a pipe or a later command");
    }

    let is_unseen = |file: &str| {
        start
            .unseen
            .iter()
            .any(|target| path::below(file, target).is_some())
    };
    match rehearsal.missing.take().filter(|file| code == NOT_FOUND && !is_unseen(file)) {
        Some(file) if file == path::resolve(&folder, first) => rehearsal.findings.obstacle(format!(
            "its command begins with {file}, which is not in the image: copy it there, or set 'entrypoint: []' and a 'command'; \
             in place of a supervisor such as s6-overlay, give each program a service"
        )),
        Some(file) if !was_incomplete => rehearsal.findings.obstacle(format!(
            "its command needs {file}, which is not in the image: correct the command, or add the file"
        )),
        _ => {}
    }

    if let Some((file, problem)) = rehearsal.missing_env_file.take()
        && service.is_some()
        && !was_incomplete
        && !is_unseen(&file)
    {
        (rehearsal.findings).obstacle(format!("its command fails, because {problem}"));
    }
    rehearsal
}

fn mount(tree: &mut Tree, start: &Start) {
    for (target, source) in &start.mounts {
        let target = path::resolve("/", target);
        tree.remove(&target);
        match Tree::scan(source) {
            Ok(mounted) => tree.copy(&mounted, "/", &target),
            Err(_) if source.is_file() => {
                tree.insert(&target, Entry::Disk(source.as_path().into()))
            }
            Err(_) => Ok(()),
        }
        .ok();
    }
}

impl Programs for Rehearsal<'_> {
    fn has(&self, name: &str) -> bool {
        self.process.has_program(name)
    }

    fn are_real(&self) -> bool {
        false
    }

    fn run(&mut self, program: Program, files: &mut Files) -> Outcome {
        if self.has("python") {
            servers::check(&program, &files.tree, self.ports, &mut self.findings);
        }
        self.is_done |= program.is_last;
        self.started.push(program);
        Outcome::default()
    }

    fn refuse(&mut self, refusal: Refusal) -> bool {
        (self.findings).obstacle(format!(
            "its command fails, because {}",
            refusal.with_advice()
        ));
        true
    }

    fn note(&mut self, text: &str) {
        self.findings.note(text);
    }

    fn miss(&mut self, path: &str) {
        self.missing = Some(path.to_owned());
    }

    fn miss_env_file(&mut self, path: &str, problem: String) {
        // An earlier program can have written the file.
        if self.started.is_empty() {
            self.missing_env_file
                .get_or_insert((path.to_owned(), problem));
        }
    }

    fn package(&self) -> Option<&Package> {
        self.process.package.as_ref()
    }

    fn is_done(&self) -> bool {
        self.is_done
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::programs::sandbox::Absent;

    /// Returns the obstacles in one line.
    fn obstacles(command: &str, is_incomplete: bool) -> String {
        let (mut process, mut files, mut start) =
            (Process::default(), Files::default(), Start::default());
        process.package = Some(Package {
            has_sources: true,
            ..Package::default()
        });
        let left_out = Absent {
            source: "/service.env".to_owned(),
            line: 1,
            is_named: false,
        };
        files.absent.insert(left_out.source.clone(), left_out);
        process.command = match command.contains(';') {
            true => Process::shell_form(command),
            false => command.split(' ').map(str::to_owned).collect(),
        };
        files.is_incomplete = is_incomplete;
        start.unseen = vec!["/volume".to_owned(), "/config.sh".to_owned()];
        rehearse(&process, files, Some(&start))
            .findings
            .obstacles
            .join("|")
    }

    #[test]
    fn a_missing_script_is_an_obstacle_unless_a_step_or_a_mount_can_bring_it() {
        assert!(obstacles("/init", true).contains("begins with /init"));
        assert!(obstacles("./start.sh", true).contains("begins with /start.sh"));
        assert!(obstacles("sh tools/start.sh", false).contains("needs /tools/start.sh"));

        assert_eq!(obstacles("sh tools/start.sh", true), "");
        assert_eq!(obstacles("/volume/start.sh", false), "");
        assert_eq!(obstacles("sh /config.sh", false), "");
    }

    #[test]
    fn an_env_file_that_a_container_would_lack_is_an_obstacle() {
        for command in ["node --env-file=.env a.js", "env-cmd node a.js"] {
            assert!(obstacles(command, false).contains("the env file /.env is not"));
            assert_eq!(obstacles(command, true), "");
        }

        for command in [
            "node --env-file-if-exists=.env a.js",
            "node --env-file=service.env a.js",
            "node --env-file=/volume/.env a.js",
            "cp /volume/settings .env; node --env-file=.env a.js",
            "env MINICLOUD_SKIP=node:--env-file node --env-file=.env a.js",
            "env-cmd --silent node a.js",
            "dotenv node a.js",
        ] {
            assert_eq!(obstacles(command, false), "", "{command}");
        }
    }
}
