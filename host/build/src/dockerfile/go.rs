//! What `go` means in a Dockerfile. `go build` only writes a stub, which later lines can copy and rename.
//!
//! The first line of a stub names its compilation, as that of a script names its interpreter. `providers/go.rs` compiles
//! those whose stubs are in the last stage, and the engine finds their code by that name.
mod command;
pub(crate) mod packages;
mod tasks;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use minicloud_shell::{Outcome, Program, Refusal, path};

use super::Evaluator;
use super::tools::Place;
use crate::programs::sandbox::Files;
use crate::programs::tree::{Entry, Tree};
pub(crate) use command::variables_of;
use command::{Build, Command, Verb};
use packages::Target;

const NAME_PREFIX: &str = "go-program-";
const CHECKS: &str = "these commands of Go change no image, so they are skipped";

/// One program.
pub(crate) struct Compilation {
    pub target: Target,
    pub build: Build,
    /// The files of its stage at that line.
    pub tree: Tree,
}

pub(crate) fn name_of(index: usize) -> String {
    format!("{NAME_PREFIX}{index}")
}

pub(crate) fn is_known(name: &str) -> bool {
    name == "go" || name.starts_with(NAME_PREFIX)
}

/// Returns the index of the compilation of each stub, by its path.
pub(crate) fn stubs(tree: &Tree) -> BTreeMap<String, usize> {
    let index = |entry: &Entry| match entry {
        Entry::Memory(content) => {
            let line = content
                .strip_prefix(b"#!")?
                .strip_prefix(NAME_PREFIX.as_bytes())?;
            str::from_utf8(line).ok()?.trim_end().parse().ok()
        }
        _ => None,
    };
    let entries = tree.below("/");
    BTreeMap::from_iter(entries.filter_map(|(name, it)| Some((format!("/{name}"), index(it)?))))
}

impl super::Recipe {
    /// The compilations that the image needs, by their indexes.
    pub(crate) fn compiled(&self) -> BTreeMap<usize, &Compilation> {
        let indexes = BTreeSet::from_iter(stubs(&self.stage.files.tree).into_values());
        let all = self.compilations.iter().enumerate();
        all.filter(|(index, _)| indexes.contains(index)).collect()
    }
}

impl Evaluator<'_, '_> {
    /// Evaluates a program for which [`is_known`] is true.
    pub(super) fn go(&mut self, program: Program, stage: usize, files: &mut Files) -> Outcome {
        let mut output = String::new();
        match Command::parse(&program) {
            _ if program.args[0] != "go" => self.refuse_to_run(&program.args[1..], files),
            Some(Command::Nothing) => {}
            Some(Command::Check(name)) => self.recipe.findings.list(CHECKS, name),
            Some(Command::Settings(obstacles)) => obstacles.iter().for_each(|it| self.refuse(it)),
            Some(Command::Print(text)) => output = text,
            Some(Command::Init(name)) => {
                packages::add_module(&mut files.tree, &program.folder, name, packages::OLDEST);
            }
            Some(Command::Dependencies) => {
                packages::ensure_module(&mut files.tree, &program.folder);
                return self.step(Place::Machine, &program, stage, files);
            }
            Some(Command::Build(build)) if build.verb == Verb::Run => {
                self.refuse_to_run(&program.args, files);
            }
            Some(Command::Build(build)) => self.build(&build, &mut files.tree),
            None => {
                files.is_incomplete = true;
                let command = format!("{:.120}", program.args.join(" "));
                self.obstacle_of_line(Refusal::Usage("go".to_owned(), command));
            }
        }

        Outcome {
            output: output.into_bytes(),
            ..Outcome::default()
        }
    }

    fn build(&mut self, build: &Build, tree: &mut Tree) {
        let targets = match packages::targets(tree, build) {
            Ok(targets) => targets,
            Err(problem) => return self.obstacle_of_line(problem),
        };

        let (count, sources) = (targets.len(), tree.clone());
        for target in targets {
            let file = match &build.output {
                Some(output) if output.ends_with('/') || tree.is_folder(output) => {
                    path::resolve(output, &target.name)
                }
                Some(_) if count > 1 => {
                    return self.obstacle_of_line("several programs need a folder after -o");
                }
                Some(output) => output.clone(),
                // Go then only checks that the packages compile.
                None if count > 1 || build.has_pattern() => return,
                None => path::resolve(&build.folder, &target.name),
            };
            self.add_program(&file, target, build, &sources, tree);
        }
    }

    fn add_program(
        &mut self,
        file: &str,
        target: Target,
        build: &Build,
        sources: &Tree,
        tree: &mut Tree,
    ) {
        let stub = format!("#!{}\n", name_of(self.recipe.compilations.len()));
        if let Err(error) = tree.insert(file, Entry::Memory(stub.as_bytes().into())) {
            return self.obstacle_of_line(format!("cannot write {file}: {error}"));
        }

        let mut tree = sources.clone();
        if !target.is_download() {
            packages::ensure_module(&mut tree, &build.folder);
        }
        let build = build.clone();
        (self.recipe.compilations).push(Compilation {
            target,
            build,
            tree,
        });
    }

    fn refuse_to_run(&mut self, args: &[String], files: &mut Files) {
        files.is_incomplete = true;
        self.obstacle_of_line(format!(
            "the build runs no program in Go: run '{:.120}' on your machine, and keep what it writes in the project",
            args.join(" ")
        ));
    }
}
