//! Reads a Dockerfile as a description of an image. Nothing in it runs in a shell of this machine.
//!
//! It is evaluated twice. For the plan, the steps that need a tool are only noted. For the build, they run.
//! See `host/decisions/0052-a-dockerfile-is-a-description.md`.
mod archive;
mod context;
mod copy;
pub(crate) mod go;
mod instructions;
mod left_out;
mod node_tools;
mod pip_config;
mod programs;
pub(crate) mod ruby;
mod run;
mod stage;
pub(crate) mod step_variables;
#[cfg(test)]
mod tasks_tests;
#[cfg(test)]
mod tests;
mod tool_settings;
pub(crate) mod tools;
mod users;

use std::collections::BTreeMap;
use std::rc::Rc;

use minicloud_keys::{Obstacle, Table};
use parse_dockerfile::{Dockerfile, Flag};

use crate::findings::Findings;
use crate::options::Options;
use crate::programs::tree::Entry;
pub(crate) use context::Context;
pub(crate) use copy::matches;
pub(crate) use stage::{Base, Health, PYTHON_VERSION, Stage};
use tools::{Install, Runner};

pub(crate) const KEYS: Table = Table::new("dockerfile", include_str!("dockerfile/dockerfile.keys"));

/// The maximum number of stages that depend on each other.
const STAGE_DEPTH_MAX: usize = 32;

/// What a Dockerfile asks for.
#[derive(Default)]
pub(crate) struct Recipe {
    /// The stage that becomes the image.
    pub stage: Stage,
    /// The dependencies, from all stages that it needs.
    pub installs: Vec<Install>,
    /// The same for Ruby.
    pub gems: Vec<ruby::Install>,
    /// Whether a stage that it needs is based on Go.
    pub has_go: bool,
    /// Whether a step runs npm, pnpm or Yarn.
    runs_npm: bool,
    /// What `go build` would write, in any stage.
    pub compilations: Vec<go::Compilation>,
    /// The steps that need a tool, for the plan.
    pub steps: Vec<String>,
    pub findings: Findings,
}

/// A Dockerfile with what it can read.
pub(crate) struct Source {
    /// For messages.
    pub name: String,
    pub text: String,
    pub context: Context,
}

struct Evaluator<'a, 'r> {
    source: &'a Source,
    file: &'r Dockerfile<'a>,
    options: &'a Options,
    /// Without one, steps are only noted.
    runner: Option<&'r mut dyn Runner>,
    /// The values of the `ARG`s before the first stage.
    globals: BTreeMap<String, String>,
    stages: BTreeMap<usize, Rc<Stage>>,
    depth: usize,
    /// The line of the current instruction.
    line: usize,
    recipe: Recipe,
}

impl Source {
    pub(crate) fn evaluate(&self, options: &Options, runner: Option<&mut dyn Runner>) -> Recipe {
        let file = match parse_dockerfile::parse(&self.text) {
            Ok(file) => file,
            Err(error) => {
                let mut recipe = Recipe::default();
                (recipe.findings).obstacle(format!("{}: {error}: correct the file", self.name));
                return recipe;
            }
        };

        let mut evaluator = Evaluator {
            source: self,
            file: &file,
            options,
            runner: runner.map(|runner| runner as &mut dyn Runner),
            globals: BTreeMap::new(),
            stages: BTreeMap::new(),
            depth: 0,
            line: 1,
            recipe: Recipe::default(),
        };
        evaluator.check_syntax();
        evaluator.read_globals();
        evaluator.target();
        evaluator.recipe
    }
}

impl Evaluator<'_, '_> {
    /// Another frontend can give each instruction another meaning.
    fn check_syntax(&mut self) {
        let Some(syntax) = &self.file.parser_directives.syntax else {
            return;
        };
        let frontend = syntax.value.value;
        if !frontend.contains("docker/dockerfile") {
            let written = format!("syntax={frontend}");
            self.refuse(&KEYS.refuse("syntax", &written, "use docker/dockerfile"));
        }
    }

    fn target(&mut self) {
        let count = self.file.stages().len();
        let index = match &self.options.target {
            Some(name) => self.index_of(name, count),
            None => Some(count - 1),
        };
        let Some(index) = index else {
            let (name, target) = (
                &self.source.name,
                self.options.target.as_deref().unwrap_or_default(),
            );
            return self.recipe.findings.obstacle(format!(
                "{name} has no stage '{target}': correct the target"
            ));
        };

        let mut stage = Stage::clone(&self.stage(index));
        stage.has_own_home = stage.process.env.contains_key("HOME");
        if let Some(home) = stage
            .home_of(&stage.user)
            .filter(|it| it != users::ROOT_HOME)
        {
            stage.process.env.entry("HOME".to_owned()).or_insert(home);
        }
        stage.process.accept(&self.options.skip);
        self.check_base(&stage);
        self.check_links(&stage);
        self.check_absent(&stage);
        self.check_patches(&stage);
        self.check_unset(&stage);
        stage.process.modes = stage.files.modes.clone();
        self.finish_go(&mut stage);
        self.recipe.stage = stage;
    }

    /// A base that cannot run at all has an obstacle of its own.
    fn check_base(&mut self, stage: &Stage) {
        let would_run = stage.base != Base::Other || !self.recipe.installs.is_empty();
        if would_run && !stage.has_known_base() {
            let (image, line) = &stage.image;
            let remedy = "its files, variables, user and working folder are unknown, so start from an official image";
            self.line = *line;
            self.refuse(&KEYS.refuse("base", &format!("FROM {image}"), remedy));
        }
    }

    /// The packages of Python are in the snapshot, so a task never reads these folders.
    fn check_patches(&mut self, stage: &Stage) {
        let searched = stage
            .process
            .env
            .get("PYTHONPATH")
            .map_or("", String::as_str);
        let is_patch = |(path, entry): &(&str, &Entry)| {
            let is_searched = |folder: &str| {
                let folder = folder.trim_start_matches('/');
                folder.contains("-packages") && path.starts_with(folder)
            };
            let is_vendored = !path.starts_with("usr/") && searched.split(':').any(is_searched);
            let inside = path.split_once("lib/python3").map_or("", |it| it.1);
            inside.contains("-packages/") && **entry != Entry::Folder && !is_vendored
        };
        if let Some((path, _)) = stage.files.tree.below("/").find(is_patch) {
            self.line = stage.image.1;
            self.refuse_patch(&format!("/{path}"));
        }
    }

    fn refuse_patch(&mut self, written: &str) {
        let remedy = "the installed packages cannot be changed, so install a wheel with your change, or patch the module in your code";
        self.refuse(&KEYS.refuse("site-packages", written, remedy));
    }

    /// In Docker, a variable that the service names without a value hides that of the image.
    fn check_unset(&mut self, stage: &Stage) {
        let unset = self.options.start.iter().flat_map(|start| &start.unset);
        for name in unset.filter(|name| stage.process.env.contains_key(*name)) {
            let written = format!("ENV {name}");
            let remedy = "the service names it without a value, which would remove it, so give it a value or leave it out there";
            self.refuse(&KEYS.refuse("unset", &written, remedy));
        }
    }

    /// Finds a stage among the first `count` by its name or number.
    fn index_of(&self, name: &str, count: usize) -> Option<usize> {
        let mut names = self.file.stages().take(count).map(|stage| &stage.from.as_);
        let named = names.position(|it| {
            it.as_ref()
                .is_some_and(|it| it.1.value.eq_ignore_ascii_case(name))
        });
        named.or(name.parse().ok().filter(|index| *index < count))
    }

    /// Evaluates a stage when it is first needed. As in BuildKit, the others have no effect.
    fn stage(&mut self, index: usize) -> Rc<Stage> {
        if let Some(stage) = self.stages.get(&index) {
            return stage.clone();
        }
        let Some(parsed) = self
            .file
            .stages()
            .nth(index)
            .filter(|_| self.depth < STAGE_DEPTH_MAX)
        else {
            self.obstacle(format!(
                "more than {STAGE_DEPTH_MAX} stages depend on each other: use fewer"
            ));
            return Rc::default();
        };

        let outer = (self.line, self.depth);
        self.depth += 1;
        self.line = self.line_of(parsed.from.from.span.start);
        self.check_flags("FROM", &parsed.from.options);
        let image = self.expand(&parsed.from.image.value, &self.globals.clone());
        let mut stage = match self
            .index_of(&image, index)
            .filter(|_| image.parse::<usize>().is_err())
        {
            Some(parent) => self.stage(parent).inherited(),
            // A project without a Dockerfile can rely on Bash.
            None if !self.source.context.has_dockerfile => Stage::of_image(&image, self.line),
            None => Stage::of_image(&image, self.line).with_own_shell(),
        };

        stage.index = index;
        self.recipe.has_go |= stage.base == Base::Go;
        for instruction in parsed.instructions {
            self.instruction(instruction, &mut stage);
        }
        (self.line, self.depth) = outer;
        self.stages.entry(index).or_insert(Rc::new(stage)).clone()
    }

    fn line_of(&self, offset: usize) -> usize {
        let before = self.source.text.as_bytes().iter().take(offset);
        before.filter(|byte| **byte == b'\n').count() + 1
    }

    fn obstacle(&mut self, text: impl std::fmt::Display) {
        let (name, line) = (&self.source.name, self.line);
        self.recipe
            .findings
            .obstacle(format!("{name}:{line}: {text}"));
    }

    fn check_flags(&mut self, instruction: &str, flags: &[Flag<'_>]) {
        for flag in flags {
            if let Err(obstacle) = KEYS.check(&format!("{instruction}.{}", flag.name.value)) {
                self.refuse(&obstacle);
            }
        }
    }

    fn refuse(&mut self, obstacle: &Obstacle) {
        let at = format!("{}:{}", self.source.name, self.line);
        (self.recipe.findings).refuse(&at, obstacle, &self.options.skip);
    }

    /// An obstacle that ends when the user skips its line.
    fn obstacle_of_line(&mut self, text: impl std::fmt::Display) {
        let (line, setting) = (self.line, crate::findings::SKIP);
        self.obstacle(format!(
            "{text}; to build without this line, add {line} to {setting}"
        ));
    }

    fn note(&mut self, text: impl std::fmt::Display) {
        let (name, line) = (&self.source.name, self.line);
        self.recipe.findings.note(format!("{name}:{line}: {text}"));
    }
}
