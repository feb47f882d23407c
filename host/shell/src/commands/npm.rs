//! `npm`, `pnpm`, `yarn` and `bun` in a JavaScript project. They run its scripts; the build has installed its packages.
use std::collections::BTreeMap;

use serde_json::Value;

use super::{Utility, node};
use crate::run::{Place, Ran, Shell, State};
use crate::{FileKind, Refusal, path};

/// The options that only concern the output of the tool, or its questions.
const QUIET: [&str; 6] = ["--silent", "-s", "--quiet", "--yes", "-y", "--no-install"];
/// What the build of an image has done.
const INSTALLING: [&str; 3] = ["install", "ci", "i"];
const MANIFEST: &str = "package.json";
const BUILD_SCRIPT: &str = "build";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tool {
    Npm,
    /// pnpm and Yarn need no `run`, and pass options on without `--`.
    Other,
    /// It also runs files.
    Bun,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "npm" => |shell, args, place| manager(shell, Tool::Npm, args, place),
        "pnpm" | "yarn" => |shell, args, place| manager(shell, Tool::Other, args, place),
        "bun" => |shell, args, place| manager(shell, Tool::Bun, args, place),
        "npx" | "bunx" | "pnpx" => execute,
        "npm-run-all" | "run-s" => in_turn,
        _ => return None,
    })
}

fn manager(shell: &mut Shell<'_>, tool: Tool, args: &[String], place: Place) -> Option<Ran> {
    if let Some((folder, Err(problem))) = inner_manifest(shell) {
        let problem = format!("cannot read {folder}/package.json: {problem}");
        return Some(shell.refuse(Refusal::Script(problem)));
    }

    let Some((command, rest)) = without_quiet(args).split_first() else {
        return node::done_by_build(place);
    };
    let named = match command.as_str() {
        "run" | "run-script" => without_quiet(rest),
        "exec" | "dlx" | "x" => return execute(shell, rest, place),
        name if INSTALLING.contains(&name) => {
            return node::done_by_build(place)
                .filter(|_| rest.iter().all(|it| it.starts_with('-')));
        }
        "start" | "test" => without_quiet(args),
        _ if tool == Tool::Npm => return None,
        _ => without_quiet(args),
    };

    let (name, rest) = named.split_first()?;
    let rest = match (tool, without_quiet(rest)) {
        (_, [separator, own @ ..]) if separator == "--" => own,
        (Tool::Npm, own) if own.iter().any(|it| it.starts_with('-')) => return None,
        (Tool::Npm, own) => own,
        _ => rest,
    };

    match script(shell, name) {
        Some(text) if name == BUILD_SCRIPT => skip_build(shell, &text, place),
        Some(_) => Some(with_hooks(shell, name, rest, place)),
        None if name == "start" && inner_manifest(shell).is_none() => {
            Some(node::start_main(shell, rest, place))
        }
        None if tool == Tool::Bun => node::run(shell, named, place),
        None if name.starts_with('-') => None,
        None if tool == Tool::Other => Some(shell.execute(named, place)),
        None => Some(shell.refuse(Refusal::Script(format!(
            "package.json has no script '{name}': correct the command"
        )))),
    }
}

/// The script needs the sources, which an image does not have.
fn skip_build(shell: &mut Shell<'_>, text: &str, place: Place) -> Option<Ran> {
    let skipped = node::done_by_build(place)?;
    let has_hooks = ["prebuild", "postbuild"].map(|name| script(shell, name).is_some());
    let mut programs = text
        .split(['&', ';', '|', '\n'])
        .flat_map(|it| it.split_whitespace().next());
    if node::has_sources(shell) {
        shell.system.note(node::NO_BUILD_IN_TASK);
    } else if has_hooks.contains(&true) || !programs.all(|name| node::COMPILERS.contains(&name)) {
        shell.system.note(
            "the script 'build' does not run, because the image has the compiled modules: if it also generates files, \
             run it on your machine, and list them in \"minicloud.files\" of package.json",
        );
    }
    Some(skipped)
}

/// Runs the scripts with these names, until one fails.
fn in_turn(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let names = without_quiet(args);
    if !names.iter().all(|name| script(shell, name).is_some()) {
        return None;
    }

    let (last, others) = names.split_last()?;
    let run = |name: &String| ["run".to_owned(), name.clone()];
    for name in others {
        match manager(shell, Tool::Npm, &run(name), Place::Inner)? {
            Ok(0) => {}
            ended => return Some(ended),
        }
    }
    manager(shell, Tool::Npm, &run(last), place)
}

fn execute(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let args = without_quiet(args);
    let args = args.strip_prefix(&["--".to_owned()]).unwrap_or(args);
    (!args.first()?.starts_with('-')).then(|| shell.execute(args, place))
}

/// Runs a script between those whose names begin with `pre` and `post`.
fn with_hooks(shell: &mut Shell<'_>, name: &str, args: &[String], place: Place) -> Ran {
    let (before, after) = (format!("pre{name}"), format!("post{name}"));
    let has_after = script(shell, &after).is_some();
    let steps = [
        (before.as_str(), &[][..], Place::Inner),
        (name, args, if has_after { Place::Inner } else { place }),
        (&after, &[], place),
    ];

    for (name, args, place) in steps {
        let Some(mut text) = script(shell, name) else {
            continue;
        };
        if !args.is_empty() {
            text.push_str(" \"$@\"");
        }

        let mut env = shell.state.env();
        env.insert("npm_lifecycle_event".to_owned(), name.to_owned());
        env.insert("INIT_CWD".to_owned(), shell.state.folder.clone());
        let (folder, manifest) = inner_manifest(shell).unwrap_or_else(|| {
            let folder = shell.system.package().map_or("/", |it| &it.folder);
            (folder.to_owned(), manifest_in(shell, folder))
        });
        if let Ok(manifest) = manifest {
            env.retain(|name, _| !name.starts_with("npm_package_"));
            for key in ["name", "version", "config", "engines"] {
                add_variables(format!("npm_package_{key}"), &manifest[key], &mut env);
            }
            env.insert(
                "npm_package_json".to_owned(),
                path::resolve(&folder, MANIFEST),
            );
        }

        let mut state = State::of_process(env, &folder);
        (state.name, state.arguments) = (format!("the script '{name}'"), args.to_vec());
        match shell.run_script(&text, state, place)? {
            0 => {}
            code => return Ok(code),
        }
    }
    Ok(0)
}

fn script(shell: &Shell<'_>, name: &str) -> Option<String> {
    let Some((folder, manifest)) = inner_manifest(shell) else {
        return shell.system.package()?.scripts.get(name).cloned();
    };
    let has_server = || {
        shell
            .system
            .kind(&path::resolve(&folder, "server.js"))
            .is_some()
    };
    let usual = (name == "start" && has_server()).then_some("node server.js");
    manifest.ok()?["scripts"][name]
        .as_str()
        .or(usual)
        .map(str::to_owned)
}

/// Returns the nearest `package.json` with its folder, unless that is the one which the build has read.
fn inner_manifest(shell: &Shell<'_>) -> Option<(String, Result<Value, String>)> {
    let package = shell.system.package()?;
    let mut folder = shell.state.folder.as_str();
    while folder != package.folder {
        if shell.system.kind(&path::resolve(folder, MANIFEST)) == Some(FileKind::File) {
            return package
                .has_sources
                .then(|| (folder.to_owned(), manifest_in(shell, folder)));
        }
        folder = (folder.len() > 1).then(|| path::parent(folder))?;
    }
    None
}

fn manifest_in(shell: &Shell<'_>, folder: &str) -> Result<Value, String> {
    let content = shell.system.read(&path::resolve(folder, MANIFEST));
    let content = content.map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&content);
    serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| error.to_string())
}

fn add_variables(name: String, value: &Value, env: &mut BTreeMap<String, String>) {
    match value {
        Value::Null => {}
        Value::Object(members) => {
            for (key, value) in members {
                add_variables(format!("{name}_{key}"), value, env);
            }
        }
        Value::Array(items) => {
            for (index, value) in items.iter().enumerate() {
                add_variables(format!("{name}_{index}"), value, env);
            }
        }
        Value::Bool(false) => drop(env.insert(name, String::new())),
        Value::String(text) => drop(env.insert(name, text.clone())),
        other => drop(env.insert(name, other.to_string())),
    }
}

fn without_quiet(args: &[String]) -> &[String] {
    let count = args
        .iter()
        .take_while(|it| QUIET.contains(&it.as_str()))
        .count();
    &args[count..]
}
