//! The programs that the adapter has bundled, and what the shell of the image must know about them.
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use minicloud_core::image_sections::FILES_FOLDER;
use minicloud_shell::{Package, Process, is_utc, path};
use serde::Deserialize;

use crate::private::Private;
use crate::programs::procfile::{self, Web};
use crate::{Job, Plan};

/// Paths are those in the image.
#[derive(Deserialize)]
pub(super) struct Bundled {
    main: String,
    scripts: BTreeMap<String, String>,
    modules: BTreeMap<String, String>,
    problems: BTreeMap<String, String>,
    programs: Vec<Program>,
    /// The files of the project that the image has. These paths are relative to the project.
    files: BTreeSet<String>,
    /// Those of its files and folders that only commands need.
    for_commands: Vec<String>,
}

#[derive(Deserialize)]
struct Program {
    module: String,
    /// The beginning of the names of its generated files.
    bundle: String,
    /// The files of this machine that are in its code.
    imported: Vec<PathBuf>,
}

impl Bundled {
    /// Fails if the main program has a private file in its code. Returns the bundles of the other programs that do.
    pub(super) fn leave_out_private(&mut self, private: &Private) -> anyhow::Result<Vec<String>> {
        let mut left_out = Vec::new();
        for program in &self.programs {
            let checked =
                (program.imported.iter()).try_for_each(|path| private.check_imported(path));
            let problem = match checked {
                _ if program.module == self.main => checked.map(|()| None)?,
                Err(error) => Some(error.to_string()),
                Ok(())
                    if private
                        .dockerignore
                        .ignores(shown(&program.module).as_ref()) =>
                {
                    Some(".dockerignore leaves it out of the image: remove it there".to_owned())
                }
                Ok(()) => None,
            };
            if let Some(problem) = problem {
                self.problems.insert(program.module.clone(), problem);
                left_out.push(program.bundle.clone());
            }
        }
        Ok(left_out)
    }

    /// Names what is in the image although its main program does not need it.
    pub(super) fn announce(&self, private: &Private, job: &Job) {
        let modules = self.programs.iter().map(|program| &program.module);
        let others = modules.filter(|it| **it != self.main && !self.problems.contains_key(*it));
        let files = self.for_commands.iter().map(String::as_str);
        let files = files.filter(|it| !private.dockerignore.ignores(it.as_ref()));

        for (kind, names) in [
            ("programs", Vec::from_iter(others.map(|it| shown(it)))),
            ("files", Vec::from_iter(files)),
            (
                "text of these scripts of package.json:",
                Vec::from_iter(self.scripts.keys().map(String::as_str)),
            ),
        ] {
            if !names.is_empty() {
                (job.terminal).line(&format!("Adding the {kind} {}", names.join(", ")));
            }
        }
    }

    /// Chooses the command of the image, and adds the findings about the one that the service runs.
    pub(super) fn process(self, plan: &mut Plan) -> anyhow::Result<Process> {
        let start = plan.options.start.clone().unwrap_or_default();
        for (target, source) in &start.mounts {
            if source.join(super::MANIFEST).is_file() || source.ends_with("src") {
                plan.findings.note(format!(
                    "the mount at {target} does not change the code that runs, which is that of the image: use 'compose up --watch'"
                ));
            }
        }
        let has_steps = self.scripts.contains_key("prestart")
            || self
                .scripts
                .get("start")
                .is_some_and(|it| it.contains("&&"));
        let note = format!(
            "only {} runs, and no other step of 'npm start': to run them, make 'npm start' the command",
            shown(&self.main)
        );

        let mut package = Package::default();
        (package.folder, package.main) = (FILES_FOLDER.to_owned(), self.main);
        (package.scripts, package.modules, package.problems) =
            (self.scripts, self.modules, self.problems);
        let mut process = Process::default();
        let main = vec!["node".to_owned(), package.main.clone()];
        (process.folder, process.command) = (FILES_FOLDER.to_owned(), main.clone());
        process.programs.insert("node".to_owned());
        process.package = Some(package);
        process.accept(&plan.options.skip);
        if let Some(zone) = start.env.get("TZ").filter(|it| !is_utc(it)) {
            plan.findings.obstacle(format!(
                "the engine for fetch handlers does not support TZ={zone:.60}: set TZ=UTC, or build for Node.js with a Dockerfile"
            ));
        }

        let process = procfile::choose_command(plan, process, Web::Command, |name| {
            self.files.contains(name)
        })?;
        if has_steps && process.args(start.entrypoint.as_deref(), &start.args) == main {
            plan.findings.note(note);
        }
        Ok(process)
    }
}

fn shown(module: &str) -> &str {
    path::below(module, FILES_FOLDER).unwrap_or(module)
}
