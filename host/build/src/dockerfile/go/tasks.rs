//! Prepares the last stage for its tasks, which have no compiler. What their command gives to `go run` is compiled now.
use minicloud_shell::{Program, path};

use super::command::{Command, Verb};
use super::{NAME_PREFIX, name_of, packages, stubs};
use crate::dockerfile::{Base, Evaluator, Stage};
use crate::programs::rehearsal::rehearse;
use crate::programs::tree::{Entry, Tree};

const GO: &str = "/usr/local/go/bin/go";
const NO_COMPILER: &str =
    "a task has no compiler, and 'go run' works only in the command that the image was built for";
const UNUSED_TOOLS: &str = "the image lacks these tools, because its command does not run them";
/// These compile the project again when a file changes.
const WATCHERS: [&str; 7] = [
    "CompileDaemon",
    "air",
    "dlv",
    "fresh",
    "modd",
    "reflex",
    "wgo",
];

impl Evaluator<'_, '_> {
    pub(in crate::dockerfile) fn finish_go(&mut self, stage: &mut Stage) {
        if stage.base == Base::Go {
            self.line = stage.image.1;
            let started = self.started(stage);
            self.remove_unused_tools(&started, &mut stage.files.tree);
            self.add_go(&started, &mut stage.files.tree);
        }

        let names = stubs(&stage.files.tree).into_values().map(name_of);
        stage.process.programs.extend(names);
    }

    /// The programs that the command of the service starts.
    fn started(&self, stage: &Stage) -> Vec<Program> {
        let mut process = stage.process.clone();
        process
            .programs
            .extend(["go", NAME_PREFIX].map(str::to_owned));
        rehearse(&process, stage.files.clone(), self.options.start.as_ref()).started
    }

    /// An image for development has tools that would take minutes to compile, or fail.
    fn remove_unused_tools(&mut self, started: &[Program], tree: &mut Tree) {
        for (file, index) in stubs(tree) {
            let compilation = self.recipe.compilations.get(index);
            let name = path::file_name(&file);
            if !compilation.is_some_and(|it| it.target.is_download()) {
                continue;
            }

            if !started.iter().any(|it| it.args[0] == name_of(index)) {
                self.recipe.findings.list(UNUSED_TOOLS, name);
                tree.remove(&file);
            } else if WATCHERS.contains(&name) {
                self.obstacle(format!(
                    "{name} needs a compiler in the task: use 'go run .' as the command, with 'compose up --watch'"
                ));
            }
        }
    }

    /// Writes a script `go` that knows the commands of this service.
    fn add_go(&mut self, started: &[Program], tree: &mut Tree) {
        let (mut cases, sources) = (String::new(), tree.clone());
        for program in started.iter().filter(|it| it.args[0] == "go") {
            let known = |count: usize| {
                let words = format!("{} {} ", program.folder, program.args[1..=count].join(" "));
                format!("'{}'*", words.replace('\'', r"'\''"))
            };

            match Command::parse(program) {
                Some(Command::Nothing | Command::Dependencies) => {
                    cases += &format!("{}) ;;\n", known(program.args.len() - 1));
                }
                Some(Command::Build(build)) if build.verb == Verb::Run => {
                    let targets = packages::targets(&sources, &build);
                    let Ok([target]) = targets.as_deref() else {
                        return self.obstacle(
                            "its command gives 'go run' not exactly one program: name its package",
                        );
                    };

                    let (count, index) = (build.own_words, self.recipe.compilations.len());
                    let file = format!("/usr/local/go/run/{index}");
                    self.add_program(&file, target.clone(), &build, &sources, tree);
                    self.note("'go run' is compiled with the image, so a change needs a new build");
                    cases += &format!("{}) shift {count}; exec {file} \"$@\";;\n", known(count));
                }
                _ => self.obstacle(format!(
                    "its command needs '{:.120}', but a task has no compiler: move that to RUN",
                    program.args.join(" ")
                )),
            }
        }

        let script = format!(
            "#!/bin/sh\ncase \"$(pwd) $* \" in\n{cases}*) echo \"minicloud: {NO_COMPILER}\" >&2; exit 127;;\nesac\n"
        );
        tree.insert(GO, Entry::Memory(script.as_bytes().into()))
            .ok();
    }
}
