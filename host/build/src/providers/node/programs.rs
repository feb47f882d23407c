//! The programs that the packages of a project offer to its commands, and why some of them cannot run.
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use minicloud_shell::{Package, path};
use serde_json::Value;

use crate::programs::tree::{Tree, on_disk};

/// The packages whose program has another name, for a plan without a lock file of npm.
const OTHER_NAMES: [(&str, &str); 5] = [
    ("@nestjs/cli", "nest"),
    ("@react-router/serve", "react-router-serve"),
    ("@remix-run/serve", "remix-serve"),
    ("nuxt", "nuxi"),
    ("sequelize-cli", "sequelize"),
];

const NUXT_SERVER: &str = ".output/server/index.mjs";
/// These commands only start a module that the build has written.
const STARTERS: [(&str, &str); 4] = [
    ("nuxi preview", NUXT_SERVER),
    ("nuxi start", NUXT_SERVER),
    ("nuxt preview", NUXT_SERVER),
    ("nuxt start", NUXT_SERVER),
];

/// The commands that need other processes or native code, and what to do instead.
const CANNOT_RUN: [(&str, &str); 4] = [
    (
        "astro,nest,next build,next dev,ng,nuxi,nuxt,nx,react-router,react-scripts,remix,turbo,webpack",
        "build with RUN in the Dockerfile, and start the server that this writes",
    ),
    (
        "drizzle-kit,prisma",
        "run it on your machine, through 'minicloud proxy' to the database",
    ),
    ("concurrently,run-p", "give each command a service"),
    ("forever", "start the module with 'node'"),
];

/// `installed` is a folder with the files of the stage. A plan has none, and relies on the lock file or on usual names.
pub(super) fn add(package: &mut Package, manifest: &Value, tree: &Tree, installed: Option<&Path>) {
    let folder = &package.folder.clone();
    let lock = tree.text(&path::resolve(folder, "package-lock.json"));
    let lock: Value = serde_json::from_str(&lock.unwrap_or_default()).unwrap_or_default();

    let dependencies = ["dependencies", "devDependencies"].map(|key| manifest[key].as_object());
    for name in dependencies.into_iter().flatten().flat_map(|it| it.keys()) {
        let own = format!("node_modules/{name}");
        let programs = match (installed, &lock["packages"][&own]) {
            (Some(root), _) => installed_programs(root, folder, name),
            (None, Value::Null) => guessed_programs(name),
            (None, locked) => programs_of(&own, name, locked),
        };
        for (program, module) in programs {
            package
                .modules
                .insert(program, path::resolve(folder, &module));
        }
    }

    let has = |package: &Package, command: &str| {
        let program = command.split(' ').next().unwrap_or(command);
        package.modules.contains_key(program)
    };
    for (command, module) in STARTERS {
        if has(package, command) {
            let module = path::resolve(folder, module);
            package.modules.insert(command.to_owned(), module);
        }
    }
    for (commands, advice) in CANNOT_RUN {
        for command in commands.split(',') {
            if has(package, command) {
                let problem = format!("it needs other processes or native code; {advice}");
                package.problems.insert(command.to_owned(), problem);
            }
        }
    }
}

/// A workspace installs its packages in a folder above its members.
fn installed_programs(root: &Path, folder: &str, name: &str) -> BTreeMap<String, String> {
    let found = super::start::ancestors(folder).find_map(|folder| {
        let own = path::resolve(folder, &format!("node_modules/{name}"));
        let text = fs::read(on_disk(root, &own).join("package.json")).ok()?;
        Some(programs_of(
            &own,
            name,
            &serde_json::from_slice(&text).ok()?,
        ))
    });
    found.unwrap_or_default()
}

fn guessed_programs(name: &str) -> BTreeMap<String, String> {
    let others = OTHER_NAMES.iter().filter(|(package, _)| *package == name);
    let names = others
        .map(|(_, program)| *program)
        .chain([path::file_name(name).trim_end_matches("-cli")]);
    BTreeMap::from_iter(names.map(|it| (it.to_owned(), format!("node_modules/.bin/{it}"))))
}

/// `bin` has the module of each program, or that of the only one.
fn programs_of(folder: &str, name: &str, manifest: &Value) -> BTreeMap<String, String> {
    let program = |name: &str, module: &Value| {
        let module = format!("{folder}/{}", module.as_str()?);
        Some((path::file_name(name).to_owned(), module))
    };
    match &manifest["bin"] {
        Value::Object(all) => all.iter().flat_map(|it| program(it.0, it.1)).collect(),
        only => program(name, only).into_iter().collect(),
    }
}
