//! `RUN`: our shell evaluates the line on the files of its stage, and passes its programs to `programs`.
use minicloud_shell::{Shell, path};
use parse_dockerfile::{Flag, RunInstruction};

use super::copy::Origin;
use super::programs::{Tools, ZONE_ADVICE, ZONE_FILE};
use super::{Base, Evaluator, KEYS, Stage};
use crate::nginx;
use crate::programs::sandbox::{SCRIPT_COMMANDS_MAX, Sandbox};
use crate::programs::tree::Tree;

/// Ends a here-document, whose own delimiter the parser does not keep.
const END: &str = "END_OF_THE_DOCUMENT";

impl Evaluator<'_, '_> {
    pub(super) fn run(&mut self, run: &RunInstruction<'_>, stage: &mut Stage) {
        let obstacles = self.recipe.findings.obstacles.len();
        self.check_flags("RUN", &run.options);
        // The files of a mount never become a part of the stage.
        let (absent, mut mounted) = (stage.files.absent.clone(), Vec::new());
        for flag in &run.options {
            mounted.extend(self.mount(flag, stage));
        }
        stage.files.absent = absent;

        let (args, mut variables) = (self.run_command(run, stage), stage.variables());
        if let Some(home) = stage.home_of(&stage.user) {
            variables.entry("HOME".to_owned()).or_insert(home);
        }
        let line = args.join(" ");
        if edits_found_packages(&line) {
            self.refuse_patch("find with sed");
        }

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

/// Such a `find` would meet no file and succeed, because a stage lacks the installed packages.
fn edits_found_packages(line: &str) -> bool {
    let has = |text: &str, is_wanted: fn(&str) -> bool| {
        text.split([' ', '\t', '"', '\'', '(', '|']).any(is_wanted)
    };
    let commands = || line.split(['&', ';', '\n']);

    let finds_packages = |command: &str| {
        has(command, |word| word == "find")
            && has(command, |word| {
                word.starts_with("/usr/local/lib") || word.contains("site-packages")
            })
            && !has(command, |word| word == "-delete" || word == "rm")
    };
    let edits = |command: &str| {
        let is_in_place = |word: &str| {
            word.starts_with("--in-place")
                || (word.starts_with('-')
                    && word
                        .trim_start_matches(['-', 'E', 'r', 'n', 's'])
                        .starts_with('i'))
        };
        has(command, |word| word == "sed") && has(command, is_in_place)
    };
    commands().any(finds_packages) && commands().any(edits)
}
