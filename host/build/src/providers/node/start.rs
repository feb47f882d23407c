//! What the shell of a Node.js image must know, and which modules its commands run.
use minicloud_shell::{Package, Process, Program, path};
use serde_json::Value;

use crate::dockerfile::Stage;
use crate::programs::rehearsal::rehearse;
use crate::programs::start::Start;

/// The scripts that are not meant for a task.
const FOR_DEVELOPMENT: [&str; 6] = ["build", "dev", "format", "lint", "test", "watch"];

/// The programs of packages that are known to work: the name, the package, and its module.
const PROGRAMS: [[&str; 3]; 2] = [
    ["knex", "knex", "bin/cli.js"],
    ["react-router-serve", "@react-router/serve", "bin.js"],
];

pub fn process(stage: &Stage) -> Process {
    let (mut process, tree) = (stage.process.clone(), &stage.files.tree);
    let mut folders = std::iter::successors(Some(process.folder.as_str()), |folder| {
        (*folder != "/").then(|| path::parent(folder))
    });
    let found = folders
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

    for [name, dependency, module] in PROGRAMS {
        if ["dependencies", "devDependencies"]
            .iter()
            .any(|key| manifest[key][dependency].is_string())
        {
            let module = path::resolve(folder, &format!("node_modules/{dependency}/{module}"));
            package.modules.insert(name.to_owned(), module);
        }
    }

    for key in ["name", "version"] {
        let variable = manifest[key]
            .as_str()
            .map(|it| (format!("npm_package_{key}"), it.to_owned()));
        process.env.extend(variable);
    }
    process.programs.insert("node".to_owned());
    process.package = Some(package);
    process
}

/// Returns the modules that the service runs, and those that only another command would run.
pub fn modules(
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
        let other = Start {
            args,
            ..Start::default()
        };
        possible.extend(
            rehearse(process, files.clone(), Some(&other))
                .started
                .iter()
                .flat_map(modules_of),
        );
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
            "--env-file" => {}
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
