//! What the shell of a Node.js image must know, and which modules its commands run.
use std::path::Path;

use minicloud_shell::{Package, Process, Program, path};
use serde_json::Value;

use crate::dockerfile::Stage;
use crate::programs::rehearsal::rehearse;
use crate::programs::start::Start;
use crate::programs::tree::Tree;

/// The scripts that are not meant for a task.
const FOR_DEVELOPMENT: [&str; 6] = ["build", "dev", "format", "lint", "test", "watch"];
/// Only these scripts bring a program for development into the image.
const FOR_DATABASES: [&str; 3] = ["db", "migrat", "seed"];

/// `installed` is a folder with the files of the stage, unless this is a plan.
pub(super) fn process(stage: &Stage, installed: Option<&Path>) -> Process {
    let (mut process, tree) = (stage.process.clone(), &stage.files.tree);
    let found = ancestors(&process.folder)
        .find_map(|folder| Some((folder, tree.text(&path::resolve(folder, "package.json"))?)));
    let (folder, text) = found.unwrap_or((&process.folder, String::new()));
    let manifest: Value = serde_json::from_str(&text).unwrap_or_default();

    let mut package = Package::default();
    (package.folder, package.has_sources) = (folder.to_owned(), true);
    package.main = path::resolve(folder, manifest["main"].as_str().unwrap_or("index.js"));
    for (name, script) in manifest["scripts"].as_object().into_iter().flatten() {
        package
            .scripts
            .extend(script.as_str().map(|it| (name.clone(), it.to_owned())));
    }
    if tree.get(&path::resolve(folder, "server.js")).is_some() {
        package
            .scripts
            .entry("start".to_owned())
            .or_insert("node server.js".to_owned());
    }

    super::programs::add(&mut package, &manifest, tree, installed);

    for key in ["name", "version"] {
        let variable = manifest[key]
            .as_str()
            .map(|it| (format!("npm_package_{key}"), it.to_owned()));
        process.env.extend(variable);
    }
    process.env.extend(settings_of_next(tree, folder));
    process.programs.insert("node".to_owned());
    process.package = Some(package);
    process
}

/// The folder itself comes first.
pub(super) fn ancestors(folder: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(folder), |it| (*it != "/").then(|| path::parent(it)))
}

/// With this variable, `next start` does not compile its configuration, which needs native code. The standalone server
/// of Next.js starts in the same way.
fn settings_of_next(tree: &Tree, folder: &str) -> Option<(String, String)> {
    let text = tree.text(&path::resolve(folder, ".next/required-server-files.json"))?;
    let built: Value = serde_json::from_str(&text).ok()?;
    let name = "__NEXT_PRIVATE_STANDALONE_CONFIG";
    Some((name.to_owned(), built.get("config")?.to_string()))
}

/// Returns the modules that the service runs, and those that only another command would run.
pub(super) fn modules(
    process: &Process,
    stage: &Stage,
    service: Option<&Start>,
) -> anyhow::Result<(Vec<String>, Vec<String>)> {
    let mut files = stage.files.clone();
    let tried = rehearse(process, files.clone(), service);
    tried.findings.check()?;

    let start = service.cloned().unwrap_or_default();
    let is_mounted = |module: &String| {
        let mut targets = start.mounts.keys().chain(&start.unseen);
        targets.any(|target| path::below(module, target).is_some())
    };
    let (mut possible, needed): (Vec<String>, _) = tried
        .started
        .iter()
        .flat_map(modules_of)
        .partition(is_mounted);

    // A copy of the tree for each command would be slow with all packages in it.
    files
        .tree
        .remove(&path::resolve(&process.folder, "node_modules"));
    let scripts = process
        .package
        .iter()
        .flat_map(|package| package.scripts.keys());
    let scripts = scripts.filter(|name| !FOR_DEVELOPMENT.iter().any(|word| name.contains(word)));
    let commands = scripts.map(|name| ["npm", "run", name].map(str::to_owned).to_vec());
    for args in commands
        .chain(process.lines.keys().map(|name| vec![name.clone()]))
        .chain([Vec::new()])
    {
        let is_for_database =
            (args.iter().skip(2)).any(|name| FOR_DATABASES.iter().any(|word| name.contains(word)));
        let other = Start {
            args,
            ..Start::default()
        };
        let started = rehearse(process, files.clone(), Some(&other)).started;
        let modules = started.iter().flat_map(modules_of);
        possible.extend(modules.filter(|it| is_for_database || !it.contains("/node_modules/")));
    }
    Ok((needed, possible))
}

/// The shell passes each option with its value, and then the module. A package keeps its name.
fn modules_of(program: &Program) -> Vec<String> {
    let (mut modules, mut rest) = (Vec::new(), &program.args[1..]);
    while let [option, value, after @ ..] = rest
        && option.starts_with("--")
    {
        match option.as_str() {
            "--eval" => return modules,
            "--env-file" | "--max-http-header-size" | "--pm2" => {}
            _ if value.starts_with(['.', '/']) => {
                modules.push(path::resolve(&program.folder, value))
            }
            _ => modules.push(path::resolve(
                &program.folder,
                &format!("node_modules/{value}"),
            )),
        }
        rest = after;
    }
    modules.extend(rest.first().cloned());
    modules
}
