//! The programs that a `RUN` line starts. `tools` says what each one means, and this module does that.
use minicloud_shell::{Outcome, Program, Refusal, path};

use super::archive::{self, Extraction};
use super::instructions::NO_EFFECT;
use super::left_out::LEFT_OUT;
use super::tools::{self, Install, Use};
use super::{Evaluator, go, node_tools, pip_config, ruby, step_variables, tool_settings, users};
use crate::findings::SKIP;
use crate::programs::sandbox::{Files, Programs};
use crate::programs::tree::Entry;

pub(super) const ZONE_FILE: &str = "/etc/localtime";
pub(super) const ZONE_ADVICE: &str = "choose the time zone with 'ENV TZ=NAME' before this line";

/// The programs of one `RUN`.
pub(super) struct Tools<'e, 'a, 'r> {
    pub evaluator: &'e mut Evaluator<'a, 'r>,
    pub stage: usize,
    /// Whether the line mentions the file of the time zone.
    pub sets_zone: bool,
}

impl Programs for Tools<'_, '_, '_> {
    fn has(&self, name: &str) -> bool {
        let is_known = tools::is_known(name) || go::is_known(name) || ruby::is_known(name);
        is_known || name == "tar" || name == "ln" && self.sets_zone || self.is_skipped(name)
    }

    fn run(&mut self, mut program: Program, files: &mut Files) -> Outcome {
        node_tools::resolve_prefix(&mut program);
        node_tools::spell_out(&mut program, &files.tree);
        let (name, command) = (program.args[0].clone(), program.args.join(" "));
        let usage = match self.is_skipped(&name) {
            true => None,
            false if name == "ln" => return self.link_zone(&program),
            false if go::is_known(&name) => return self.evaluator.go(program, self.stage, files),
            false if ruby::is_known(&name) => return self.evaluator.ruby(program, files),
            false
                if name == "tar"
                    && let Some(it) = Extraction::of(&program) =>
            {
                return extract(&it, program, files, self.evaluator);
            }
            false => Some(tools::classify(&program.args)),
        };
        let evaluator = &mut *self.evaluator;

        let created = match usage {
            None => return self.skip(&name, files),
            Some(Use::System) => {
                if !users::apply(&program.args, &mut files.tree) {
                    evaluator.recipe.findings.list(NO_EFFECT, &name);
                }
                Vec::new()
            }
            Some(Use::Settings(obstacles)) => {
                obstacles.iter().for_each(|it| evaluator.refuse(it));
                Vec::new()
            }
            Some(Use::PipSettings) if pip_config::apply(&program, &mut files.tree) => Vec::new(),
            Some(Use::Nothing(folders)) => folders,
            Some(Use::Installer(file)) => {
                let file = file.map(|file| path::resolve(&program.folder, &file));
                file.map(|file| files.tree.insert(&file, Entry::Memory([].into())));
                Vec::new()
            }
            Some(Use::Step(_)) if runs_empty_script(&program, files) => Vec::new(),
            Some(Use::Install(tool, args, folders)) => {
                evaluator.note_step(format!("install the packages of '{command:.200}'"));
                let install = Install::new(tool, args, &program, &files.tree);
                evaluator.recipe.installs.push(install);
                folders
            }
            Some(Use::Export(tool, args, file)) => {
                // The packages are installed here, and the list that 'pip install -r' reads later stays empty.
                evaluator.note_step(format!("install the packages of '{command:.200}'"));
                (evaluator.recipe.installs).push(Install::new(tool, args, &program, &files.tree));
                let file = file.map(|file| path::resolve(&program.folder, &file));
                file.map(|file| files.tree.insert(&file, Entry::Memory([].into())));
                Vec::new()
            }
            Some(Use::Step(place)) => return self.step(place, program, files),
            Some(Use::Missing) => {
                files.is_incomplete = true;
                self.refuse(Refusal::Program(name));
                Vec::new()
            }
            Some(Use::Unknown | Use::PipSettings) => {
                files.is_incomplete = true;
                self.refuse(Refusal::Usage(name, format!("{command:.120}")));
                Vec::new()
            }
        };

        for folder in created {
            files
                .tree
                .insert(&path::resolve(&program.folder, &folder), Entry::Folder)
                .ok();
        }
        Outcome::default()
    }

    fn refuse(&mut self, refusal: Refusal) -> bool {
        match refusal.program() {
            Some(name) if self.is_skipped(name) => drop(self.skip(name, &mut Files::default())),
            // Other lines may need this tool.
            Some(name) if tools::is_known(name) && matches!(refusal, Refusal::Usage(..)) => {
                self.evaluator.obstacle_of_line(refusal);
            }
            Some(name) => {
                let text = format!("{refusal}; to build without it, add {name} to {SKIP}");
                self.evaluator.obstacle(text);
            }
            None => self.evaluator.obstacle_of_line(refusal),
        }
        true
    }
}

impl Tools<'_, '_, '_> {
    fn is_skipped(&self, name: &str) -> bool {
        self.evaluator
            .options
            .skip
            .iter()
            .any(|skipped| skipped == name)
    }

    /// With `TZ`, the link of the time zone changes nothing.
    fn link_zone(&mut self, program: &Program) -> Outcome {
        let zone = match &program.args[..] {
            [.., zone, link] if link == ZONE_FILE => zone.strip_prefix("/usr/share/zoneinfo/"),
            _ => None,
        };
        match zone {
            Some(zone) if program.env.get("TZ").is_some_and(|it| it == zone) => {}
            Some(_) => {
                (self.evaluator).obstacle_of_line(format!("an image has no links: {ZONE_ADVICE}"))
            }
            None => drop(self.refuse(Refusal::Program("ln".to_owned()))),
        }
        Outcome::default()
    }

    fn skip(&mut self, name: &str, files: &mut Files) -> Outcome {
        files.is_incomplete = true;
        self.evaluator
            .recipe
            .findings
            .list("skipped, as you asked", name);
        Outcome::default()
    }

    fn step(&mut self, place: tools::Place, program: Program, files: &mut Files) -> Outcome {
        if place == tools::Place::Machine
            && let Some((file, key)) = node_tools::harmful_setting(&files.tree, &program.folder)
        {
            files.is_incomplete = true;
            let tool = &program.args[0];
            self.evaluator.obstacle_of_line(format!(
                "{tool} runs on this machine, where '{key:.40}' in {file} would act outside of the build"
            ));
            return Outcome::default();
        }

        for (name, value) in &program.env {
            if place == tools::Place::Machine
                && step_variables::is_harmful(name, value)
                && let Some(obstacle) = tool_settings::of_dropped_variable(name, value)
            {
                self.evaluator.refuse(&obstacle);
            }
        }

        if place == tools::Place::Machine && self.evaluator.runner.is_none() {
            // The plan then shows whether the last stage keeps this folder.
            let packages = path::resolve(&program.folder, "node_modules");
            files.tree.insert(&packages, Entry::Folder).ok();
        }
        self.evaluator.step(place, &program, self.stage, files)
    }
}

impl Evaluator<'_, '_> {
    pub(super) fn step(
        &mut self,
        place: tools::Place,
        program: &Program,
        stage: usize,
        files: &mut Files,
    ) -> Outcome {
        let command = program.args.join(" ");
        self.note_step(format!("run '{command:.200}' {place}"));
        self.recipe.runs_npm |= place == tools::Place::Machine;
        self.check_env_files(place, program, &files.tree);

        let Some(runner) = &mut self.runner else {
            files.is_incomplete = true;
            return Outcome::default();
        };

        let ran = (files.tree).for_step(|tree| runner.run(place, program, stage, tree));
        ran.unwrap_or_else(|error| {
            self.obstacle_of_line(format!("{error:#}"));
            Outcome {
                code: 1,
                ..Outcome::default()
            }
        })
    }

    pub(super) fn note_step(&mut self, text: String) {
        let (name, line) = (&self.source.name, self.line);
        self.recipe.steps.push(format!("{text} ({name}:{line})"));
    }
}

/// Such a script stands for one that installs a tool.
fn runs_empty_script(program: &Program, files: &Files) -> bool {
    match program.args.get(1).map(String::as_str) {
        None | Some("-") => program.input.as_ref().is_some_and(Vec::is_empty),
        Some(name) => {
            let entry = files.tree.get(&path::resolve(&program.folder, name));
            entry == Some(&Entry::Memory([].into()))
        }
    }
}

fn extract(
    extraction: &Extraction,
    program: Program,
    files: &mut Files,
    evaluator: &mut Evaluator<'_, '_>,
) -> Outcome {
    let content = match &extraction.file {
        Some(file) => files.tree.get(file).and_then(|entry| entry.content().ok()),
        None => program.input,
    };
    let unpacked = match content.filter(|content| !content.is_empty()) {
        Some(content) => archive::unpack(
            &content,
            &extraction.folder,
            &mut files.tree,
            &evaluator.source.context,
        ),
        None => Err(std::io::Error::other("the archive is missing or empty")),
    };

    match unpacked {
        Ok(left_out) => {
            left_out
                .iter()
                .for_each(|it| evaluator.recipe.findings.list(LEFT_OUT, it));
            Outcome::default()
        }
        Err(error) => Outcome {
            code: 2,
            errors: format!("tar: {error}\n").into_bytes(),
            ..Outcome::default()
        },
    }
}
