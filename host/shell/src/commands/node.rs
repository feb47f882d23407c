//! `node`, and the tools that only run a module of a JavaScript project. Each becomes `node MODULE ARGUMENTS`.
//!
//! The build has compiled the modules, so a compiler has nothing left to do. In an image with sources, the options that
//! the interpreter implements come before the module, each with its value.
use minicloud_keys::Table;

use super::filters::words;
use super::{Utility, launchers};
use crate::run::{Place, Ran, Shell};
use crate::{FileKind, Refusal, path};

const KEYS: Table = Table::new(
    "node",
    include_str!("../../../../adapters/javascript/node/node.keys"),
);
/// The options that only concern restarts or a compiler, and take a value.
pub(super) const IGNORED_WITH_VALUE: [&str; 9] = [
    "--watch-path",
    "--delay",
    "--exclude",
    "--ext",
    "--ignore",
    "--include",
    "--project",
    "--signal",
    "--tsconfig",
];
pub(super) const COMPILERS: [&str; 5] = ["esbuild", "swc", "tsc", "tsc-alias", "tsup"];
/// What `--import` and `--require` may load.
const PRELOADED: [&str; 5] = [
    "@swc-node/",
    "source-map-support/",
    "ts-node/",
    "tsconfig-paths/",
    "tsx",
];

pub(super) const NO_BUILD_IN_TASK: &str = "a task does not compile or build, so the command uses the files of the image: build them with RUN in the Dockerfile";

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "node" | "nodejs" | "ts-node" | "ts-node-dev" | "tsnd" | "vite-node" => run,
        "tsx" => |shell, args, place| run(shell, without(args, "watch"), place),
        "deno" => |shell, args, place| run(shell, without(without(args, "run"), "serve"), place),
        "vite" | "wrangler" => development_server,
        "cross-env" => launchers::env,
        _ if COMPILERS.contains(&name) => |shell, _, place| {
            if has_sources(shell) {
                shell.system.note(NO_BUILD_IN_TASK);
            }
            done_by_build(place)
        },
        _ => return None,
    })
}

pub(super) fn run(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    run_with(shell, Vec::new(), args, place)
}

/// `passed` has options for the interpreter.
pub(super) fn run_with(
    shell: &mut Shell<'_>,
    mut passed: Vec<String>,
    args: &[String],
    place: Place,
) -> Option<Ran> {
    let inherited = shell.state.env().remove("NODE_OPTIONS").unwrap_or_default();
    let args = [&words(&inherited)?, args].concat();
    let (has_sources, mut args) = (has_sources(shell), &args[..]);

    while let [option, rest @ ..] = args
        && option.starts_with('-')
    {
        let (name, own) = option.split_once('=').unzip();
        let name = name.unwrap_or(option);
        args = rest;
        let mut value = || own.or_else(|| args.split_off_first().map(String::as_str));

        match name {
            "--" => break,
            "--eval" | "-e" => {
                passed.extend(has_sources.then_some(["--eval", value()?].map(str::to_owned))?);
                return Some(shell.start("node", &[&passed, args].concat(), place));
            }
            "--max-http-header-size" => {
                let bytes = value().filter(|it| it.parse::<u32>().is_ok())?;
                passed.extend(has_sources.then_some([name, bytes].map(str::to_owned))?);
            }
            "--env-file" | "--env-file-if-exists" => {
                let file = value()?;
                // The build leaves out the `env_file` of a service, and a preview receives no `.env`.
                if skip_env_file(shell, file).is_none() {
                    passed.extend(has_sources.then_some(["--env-file", file].map(str::to_owned))?);
                } else if name == "--env-file" {
                    require_env_file(shell, file);
                }
            }
            "--import" | "--loader" | "--experimental-loader" | "--require" | "-r" => {
                let module = value()?;
                let is_preloaded = PRELOADED.iter().any(|known| module.starts_with(known));
                if has_sources && !is_preloaded && !name.ends_with("loader") {
                    let option = if name == "-r" { "--require" } else { name };
                    passed.extend([option, module].map(str::to_owned));
                } else if module.starts_with("dotenv/") {
                    let named = shell.variable("DOTENV_CONFIG_PATH");
                    let file = named.unwrap_or(".env").to_owned();
                    skip_env_file(shell, &file)?;
                } else if !is_preloaded {
                    return None;
                }
            }
            "--unhandled-rejections" => value()
                .filter(|it| matches!(*it, "strict" | "throw"))
                .map(drop)?,
            _ if IGNORED_WITH_VALUE.contains(&name) => drop(value()?),
            _ => {
                if let Err(obstacle) = KEYS.check(&name.replace('_', "-"))
                    && let Err(flow) = shell.refuse_setting(&obstacle)
                {
                    return Some(Err(flow));
                }
            }
        }
    }

    let (file, rest) = args.split_first()?;
    if has_sources {
        passed.push(shell.path(file));
        return Some(shell.start("node", &[&passed, rest].concat(), place));
    }
    Some(start(shell, file, rest, place))
}

/// Runs a module that no command line of `node` names. `NODE_OPTIONS` applies to it too.
fn run_module(shell: &mut Shell<'_>, module: String, rest: &[String], place: Place) -> Ran {
    run(shell, &[&[module], rest].concat(), place).unwrap_or_else(|| {
        let problem = "NODE_OPTIONS has an option that is not supported: remove it";
        shell.refuse(Refusal::Script(problem.to_owned()))
    })
}

/// Returns `None` if no package of an image with sources has this program.
pub(crate) fn program_of_package(
    shell: &mut Shell<'_>,
    name: &str,
    args: &[String],
    place: Place,
) -> Option<Ran> {
    let package = shell.system.package().filter(|it| it.has_sources)?;
    let subcommand = args.split_first();
    let subcommand = subcommand.map(|(first, rest)| (format!("{name} {first}"), rest));

    for (command, rest) in subcommand.into_iter().chain([(name.to_owned(), args)]) {
        if let Some(problem) = package.problems.get(&command) {
            let problem = format!("'{command}' cannot run in a task: {problem}");
            return Some(shell.refuse(Refusal::Script(problem)));
        }
        if let Some(module) = package.modules.get(&command).cloned() {
            return Some(run_module(shell, module, rest, place));
        }
    }
    None
}

pub(super) fn has_sources(shell: &Shell<'_>) -> bool {
    shell
        .system
        .package()
        .is_some_and(|package| package.has_sources)
}

/// Runs the module that a command calls `file`.
pub(super) fn start(shell: &mut Shell<'_>, file: &str, rest: &[String], place: Place) -> Ran {
    let package = shell
        .system
        .package()
        .expect("only a package has these commands");
    let path = match file {
        "." if path::below(&shell.state.folder, &package.folder).is_none() => {
            package.folder.clone()
        }
        _ => shell.path(file),
    };

    let is_elsewhere = path::below(&path, &package.folder).is_none()
        && shell.system.kind(&path) != Some(FileKind::File);
    let module = package.module(&path);
    let module = module.or_else(|| {
        package
            .module_in_other_folder(&path)
            .filter(|_| is_elsewhere)
    });
    let problem = match module.map(|module| (module, package.problems.get(module))) {
        Some((module, None)) => {
            return shell.start("node", &[&[module.to_owned()], rest].concat(), place);
        }
        Some((_, Some(problem))) => format!("{file} cannot run: {problem}"),
        None => format!(
            "{file} is not a program of this image: check its name, or run it in a script of package.json, and build again"
        ),
    };
    shell.refuse(Refusal::Script(problem))
}

pub(super) fn start_main(shell: &mut Shell<'_>, rest: &[String], place: Place) -> Ran {
    let main = shell.system.package().map(|package| package.main.clone());
    run_module(shell, main.unwrap_or_default(), rest, place)
}

/// A step before the program has no effect. As the whole command, it would seem to have done its work.
pub(super) fn done_by_build(place: Place) -> Option<Ran> {
    (place != Place::Last).then_some(Ok(0))
}

fn development_server(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    match args.first().map_or("dev", String::as_str) {
        _ if has_sources(shell) => None,
        "build" => done_by_build(place),
        "dev" | "preview" | "serve" => Some(start_main(shell, &[], place)),
        option => option
            .starts_with('-')
            .then(|| start_main(shell, &[], place)),
    }
}

/// Returns `None` if the file exists, since the program would lack its variables.
pub(super) fn skip_env_file(shell: &mut Shell<'_>, name: &str) -> Option<()> {
    shell.system.kind(&shell.path(name)).is_none().then(|| {
        shell.system.note(&format!(
            "{name} is not in the image: give its variables to the service, as with 'env_file'"
        ));
    })
}

/// Only an image with sources can have an env file.
pub(super) fn require_env_file(shell: &mut Shell<'_>, name: &str) {
    let path = shell.path(name);
    let problem = format!(
        "the env file {path} is not in the image: add the file, or remove it from the command"
    );
    let obstacle = KEYS.obstacle("--env-file", problem);
    if has_sources(shell) && !shell.skips(&obstacle) {
        shell.system.miss_env_file(&path, obstacle.to_string());
    }
}

pub(super) fn without<'a>(args: &'a [String], word: &str) -> &'a [String] {
    match args {
        [first, rest @ ..] if first == word => rest,
        _ => args,
    }
}
