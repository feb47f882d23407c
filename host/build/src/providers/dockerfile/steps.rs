//! Runs the steps of a Dockerfile that generate files: Python inside WebAssembly, and npm and Go on this machine.
mod install_scripts;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, ensure};
use minicloud_core::task::LogStream;
use minicloud_shell::{Outcome, Process, Program, Target};
use tempfile::TempDir;

use super::managers;
use crate::cache::Work;
use crate::dockerfile::go::variables_of;
use crate::dockerfile::step_variables::{self, Inheritance};
use crate::dockerfile::tools::{Place, Runner};
use crate::programs::tree::{Tree, on_disk};
use crate::providers::go;
use crate::providers::python::Interpreter;
use crate::{Job, programs};

/// The file from which a step reads its input.
const INPUT: &str = ".minicloud/input";

pub(crate) struct Steps<'a> {
    python: Option<&'a Interpreter>,
    job: &'a Job,
    /// The files of the stages refer to what the steps leave here.
    folder: TempDir,
    count: usize,
    pub inheritance: Inheritance,
    /// The command of npm, pnpm or Yarn that has failed.
    pub failed: Option<String>,
}

impl<'a> Steps<'a> {
    pub(crate) fn new(
        python: Option<&'a Interpreter>,
        work: &Work,
        job: &'a Job,
    ) -> anyhow::Result<Steps<'a>> {
        // A build that was killed has left its folder.
        let parent = work.folder.join("steps");
        fs::remove_dir_all(&parent).ok();
        let folder = fs::create_dir_all(&parent).and_then(|()| TempDir::new_in(&parent));
        Ok(Steps {
            python,
            job,
            folder: folder.with_context(|| format!("cannot use {}", parent.display()))?,
            count: 0,
            inheritance: Inheritance::ForTools,
            failed: None,
        })
    }

    /// Where the files of a stage are while a tool of this machine works on them.
    pub(crate) fn folder_of(&self, stage: usize) -> PathBuf {
        self.folder.path().join(format!("stage-{stage}"))
    }

    fn in_webassembly(&mut self, program: &Program, tree: &mut Tree) -> anyhow::Result<Outcome> {
        let python = self
            .python
            .context("Python runs only in the build of an image with Python")?;
        let mut files = tree.files("/")?;
        files.extend(python.support.clone());
        files.insert(INPUT.to_owned(), program.input.clone().unwrap_or_default());

        let mut process = Process {
            entrypoint: Process::shell_form(&format!("exec \"$0\" \"$@\" < /.image/{INPUT}")),
            ..Process::default()
        };
        (process.command, process.env) = (program.args.clone(), program.env.clone());
        (process.folder, process.programs) = (program.folder.clone(), python.report.programs());
        let image = programs::image(python.component.clone(), files, &process)?;

        self.count += 1;
        let scratch = self.folder.path().join(format!("step-{}", self.count));
        let (sender, lines) = std::sync::mpsc::channel();
        let (targets, terminal) = ([program.output, program.errors], self.job.terminal);
        let log = move |stream: LogStream, line: &[u8]| match targets
            [usize::from(stream == LogStream::Stderr)]
        {
            Target::Capture => drop(sender.send((stream, [line, b"\n"].concat()))),
            Target::Discard => {}
            _ => terminal.line(&String::from_utf8_lossy(line)),
        };

        let running = minicloud_bundled::run_step(image, &scratch, &self.job.data_dir, log);
        let (code, root) = tokio::runtime::Handle::current().block_on(running)?;
        *tree = Tree::scan(&root).context("cannot read the files of the step")?;
        tree.remove("/dev");
        tree.remove("/.dockerenv");

        let mut outcome = Outcome {
            code,
            ..Outcome::default()
        };
        for (stream, line) in lines.try_iter() {
            match stream {
                LogStream::Stdout => outcome.output.extend(line),
                LogStream::Stderr => outcome.errors.extend(line),
            }
        }
        Ok(outcome)
    }

    fn on_machine(
        &mut self,
        program: &Program,
        stage: usize,
        tree: &mut Tree,
    ) -> anyhow::Result<Outcome> {
        let root = self.folder_of(stage);
        let folder: PathBuf = on_disk(&root, &program.folder);
        tree.write(&root)
            .context("cannot write the files of the stage")?;

        let (tool, args) = (&program.args[0], &program.args[1..]);
        let has_succeeded = match tool.as_str() {
            "go" => {
                let mut command = go::command("go", args, &folder, &root);
                command.envs(variables_of(program));
                succeeds(command, &folder, "Go")?
            }
            _ => self.package_manager(program, &folder, &root)?,
        };
        *tree = Tree::scan(&root).context("cannot read the files of the step")?;
        Ok(Outcome {
            code: u8::from(!has_succeeded),
            ..Outcome::default()
        })
    }

    /// Runs a step of npm, pnpm or Yarn, with the project's own install scripts. Returns whether all have succeeded.
    fn package_manager(
        &mut self,
        program: &Program,
        folder: &Path,
        root: &Path,
    ) -> anyhow::Result<bool> {
        let inside = project_folders(program, folder, root)?;
        let (env, dropped) =
            step_variables::of_step(&program.env, self.inheritance, &self.job.args);
        let tool = &program.args[0];
        if !dropped.is_empty() {
            self.job.note(&format!(
                "{tool} runs on this machine, so it does not receive {}",
                dropped.join(", ")
            ));
        }

        for args in install_scripts::around(program, &inside)? {
            let line = format!("{tool} {}", args.join(" "));
            if args != program.args[1..] {
                self.job.terminal.line(&format!("Running '{line}'"));
            }

            let mut command = managers::command(tool, &args, &inside);
            let own = Vec::from_iter(
                command
                    .get_envs()
                    .flat_map(|(name, value)| Some((name.to_owned(), value?.to_owned()))),
            );
            command.env_clear().envs(&env).envs(own);
            // A script that installs hooks must not find a repository around the stage.
            command.env("GIT_CEILING_DIRECTORIES", self.folder.path());
            if !succeeds(command, folder, "npm")? {
                self.failed = Some(line);
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// `needed` names what provides the program.
fn succeeds(mut command: Command, folder: &Path, needed: &str) -> anyhow::Result<bool> {
    command
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(io::stderr());
    let status = command.status().map_err(|error| match error.kind() {
        ErrorKind::NotFound => anyhow!("this step needs {needed}: install it on this machine"),
        _ => anyhow!("cannot start {}: {error}", command.get_program().display()),
    })?;
    Ok(status.success())
}

impl Runner for Steps<'_> {
    fn run(
        &mut self,
        place: Place,
        program: &Program,
        stage: usize,
        tree: &mut Tree,
    ) -> anyhow::Result<Outcome> {
        let command = program.args.join(" ");
        self.job
            .terminal
            .line(&format!("Running '{command:.200}' {place}"));
        match place {
            Place::WebAssembly => self.in_webassembly(program, tree),
            Place::Machine => self.on_machine(program, stage, tree),
        }
    }
}

/// Returns the folder of a step of npm, pnpm or Yarn, and those above it in its stage.
fn project_folders<'a>(
    program: &Program,
    folder: &'a Path,
    root: &Path,
) -> anyhow::Result<Vec<&'a Path>> {
    // The tool searches the folders above for a project, and must not find one outside of the stage.
    let inside = folder.ancestors();
    let inside = Vec::from_iter(inside.take_while(|path| path.starts_with(root)));
    let has_manifest = inside
        .iter()
        .any(|path| path.join("package.json").is_file());
    let names_packages =
        program.args.iter().skip(2).any(|it| !it.starts_with('-')) && program.args[1] != "run";
    if !has_manifest && names_packages {
        fs::write(folder.join("package.json"), "{}")
            .context("cannot write the files of the stage")?;
    }
    ensure!(
        has_manifest || names_packages,
        "{} needs a package.json in {}",
        program.args[0],
        program.folder
    );
    Ok(inside)
}
