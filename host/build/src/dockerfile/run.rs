//! `RUN`: our shell evaluates the line on the files of its stage, and `tools` says what its programs mean.
use minicloud_shell::{Outcome, Program, Refusal, Shell, path};
use parse_dockerfile::{Flag, RunInstruction};

use super::archive::{self, Extraction};
use super::copy::{LEFT_OUT, Origin};
use super::instructions::NO_EFFECT;
use super::tools::{self, Install, Use};
use super::{Base, Evaluator, KEYS, Stage, go, node_tools, pip_config, ruby, users};
use crate::findings::SKIP;
use crate::nginx;
use crate::programs::sandbox::{Files, Programs, SCRIPT_COMMANDS_MAX, Sandbox};
use crate::programs::tree::{Entry, Tree};

/// Ends a here-document, whose own delimiter the parser does not keep.
const END: &str = "END_OF_THE_DOCUMENT";

const UNTRACKED: &str =
    "no step of the build reads these env files, because Git does not track them";

const ZONE_FILE: &str = "/etc/localtime";
const ZONE_ADVICE: &str = "choose the time zone with 'ENV TZ=NAME' before this line";

pub(super) const OWN_SETTINGS: &str =
    "'config' is skipped, so these tools use the settings of this machine";

/// The programs of one `RUN`.
struct Tools<'e, 'a, 'r> {
    evaluator: &'e mut Evaluator<'a, 'r>,
    stage: usize,
    /// Whether the line mentions the file of the time zone.
    sets_zone: bool,
}

impl Evaluator<'_, '_> {
    pub(super) fn run(&mut self, run: &RunInstruction<'_>, stage: &mut Stage) {
        let obstacles = self.recipe.findings.obstacles.len();
        self.check_flags("RUN", &run.options);
        let mut mounted = Vec::new();
        for flag in &run.options {
            mounted.extend(self.mount(flag, stage));
        }

        let (args, mut variables) = (self.run_command(run, stage), stage.variables());
        if let Some(home) = stage.home_of(&stage.user) {
            variables.entry("HOME".to_owned()).or_insert(home);
        }
        let line = args.join(" ");
        let edits_nginx =
            stage.base == Base::Nginx && line.contains("sed ") && line.contains("/etc/nginx");
        let before = edits_nginx.then(|| stage.files.tree.clone());
        let mut tools = Tools {
            stage: stage.index,
            evaluator: self,
            sets_zone: line.contains(ZONE_FILE),
        };
        let mut sandbox = Sandbox::new(&mut stage.files, &mut tools);
        let code = Shell::new(&mut sandbox, variables, &stage.process.folder).run(&args);
        let problem = match sandbox.has_run_too_long() {
            true => format!("RUN has more than {SCRIPT_COMMANDS_MAX} commands"),
            false
                if sandbox
                    .last_error()
                    .is_some_and(|it| it.contains("/zoneinfo/")) =>
            {
                format!(
                    "an image has no files of time zones: {ZONE_ADVICE}, and remove that command"
                )
            }
            false => format!(
                "RUN fails: {}",
                sandbox.last_error().unwrap_or(format!("exit code {code}"))
            ),
        };

        let is_explained = self.recipe.findings.obstacles.len() > obstacles;
        // Only the build knows whether a step leaves the files that this line needs.
        let is_unknown = self.runner.is_none() && stage.files.is_incomplete;
        if code != 0 && !is_explained && !is_unknown {
            self.obstacle_of_line(self.with_left_out(problem));
        }
        if before.is_some_and(|before| nginx::is_configured_alike(&before, &stage.files.tree)) {
            self.obstacle_of_line("sed changes nothing, because minicloud has shorter files than the image of nginx: COPY your own configuration");
        }
        if self.runner.is_some() {
            stage.files.is_incomplete = false;
        }

        for (target, hidden) in mounted.into_iter().rev() {
            stage.files.tree.remove(&target);
            stage.files.tree.copy(&hidden, &target, &target).ok();
        }
    }

    /// A file that the project has can be missing in its stage.
    fn with_left_out(&self, problem: String) -> String {
        let mut files = self.source.context.left_out.iter();
        let is_named = |file: &&String| {
            let mut words = problem.split([' ', ':', '\'']);
            words.any(|word| path::file_name(word) == path::file_name(file))
        };
        match files.find(is_named) {
            Some(file) => format!(
                "{problem}, because COPY leaves out this private file; '!{}' in .dockerignore includes it",
                &file[1..]
            ),
            None => problem,
        }
    }

    fn run_command(&self, run: &RunInstruction<'_>, stage: &Stage) -> Vec<String> {
        let mut args = self.command(&run.arguments, stage);
        let (Some(line), Some(first)) = (args.last_mut(), run.here_docs.first()) else {
            return args;
        };

        let first_line = first.value.lines().next().unwrap_or_default();
        let command = match line.trim() {
            "" if first_line.starts_with("#!") && first_line.contains("python") => "python",
            command => command,
        };
        let quote = if first.expand { "" } else { "'" };
        *line = match command {
            "" => first.value.to_string(),
            _ => format!("{command} <<{quote}{END}{quote}\n{}{END}\n", first.value),
        };
        args
    }

    /// Returns the path of a mount with the files that it hides.
    fn mount(&mut self, flag: &Flag<'_>, stage: &mut Stage) -> Option<(String, Tree)> {
        let value = self.expand(
            flag.value.as_ref().map_or("", |it| &it.value),
            &stage.variables(),
        );
        let field = |names: &[&str]| {
            let mut fields = value.split(',').filter_map(|field| field.split_once('='));
            fields
                .find(|(name, _)| names.contains(name))
                .map(|(_, value)| value)
        };

        match (&*flag.name.value, field(&["type"]).unwrap_or("bind")) {
            ("network", _) if value == "none" => {
                let remedy = "tools that run on this machine can reach the network";
                self.refuse(&KEYS.refuse("RUN.network", "RUN --network=none", remedy));
                return None;
            }
            ("mount", "cache" | "tmpfs") => return None,
            ("mount", "bind") => {}
            ("mount", kind) => {
                self.obstacle_of_line(format!("RUN --mount=type={kind} is not supported"));
                return None;
            }
            _ => return None,
        }

        let target = path::resolve(
            &stage.process.folder,
            field(&["target", "dst", "destination"])?,
        );
        let origin = field(&["from"]).map_or(Origin::Context, |name| self.origin(name, stage));
        let mut hidden = Tree::default();
        hidden.copy(&stage.files.tree, &target, &target).ok();
        stage.files.tree.remove(&target);
        self.copy_matches(
            &origin,
            field(&["source", "src"]).unwrap_or("/"),
            &target,
            stage,
        );
        Some((target, hidden))
    }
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
            Some(Use::Settings) => {
                evaluator.recipe.findings.list(OWN_SETTINGS, &name);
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
        for file in files.tree.untracked_env_files() {
            self.recipe.findings.list(UNTRACKED, &file);
        }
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
