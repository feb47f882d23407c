//! Finds native addons in the lock file of npm, so that a check names them without installing anything.
use minicloud_keys::Table;
use minicloud_shell::{Process, path};
use serde_json::Value;

use crate::programs::tree::Tree;
use crate::{Findings, Plan};

const KEYS: Table = Table::new("addon", include_str!("addons.keys"));
/// A package that depends on one of these has an addon.
const LOADERS: [&str; 6] = [
    "@mapbox/node-pre-gyp",
    "bindings",
    "nan",
    "node-addon-api",
    "node-gyp-build",
    "prebuild-install",
];
/// These frameworks ask for sharp, and run without it.
const WITHOUT_SHARP: [&str; 3] = ["astro", "next", "nuxt"];

/// Adds an obstacle, unless a task can do without the addon of this package or module.
pub(super) fn refuse(name: &str, plan: &Plan, findings: &mut Findings) {
    if KEYS
        .check(name)
        .is_err_and(|it| !it.is_skipped(&plan.options.skip))
    {
        findings.obstacle(format!(
            "{name} needs a native addon, which cannot run in a task: use a package in pure JavaScript, or another \
             service; if this service never loads it, add 'addon:{name}' to 'skip'"
        ));
    }
}

/// Returns the project's own dependencies for production that have an addon.
pub(super) fn in_lock_file(tree: &Tree, process: &Process) -> Vec<String> {
    let folder = process.package.as_ref().map_or("/", |it| &it.folder);
    let text = tree.text(&path::resolve(folder, "package-lock.json"));
    let lock: Value = serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default();
    let names = |list: &Value| {
        Vec::from_iter(
            list.as_object()
                .into_iter()
                .flat_map(|it| it.keys().cloned()),
        )
    };

    let mut direct = names(&lock["packages"][""]["dependencies"]);
    if direct.iter().any(|it| WITHOUT_SHARP.contains(&it.as_str())) {
        direct.retain(|name| name != "sharp");
    }
    direct.retain(|name| {
        let package = &lock["packages"][format!("node_modules/{name}")];
        let is_loaded = LOADERS
            .iter()
            .any(|it| !package["dependencies"][it].is_null());
        // The compiled code of a package with a program is usually that program, which only the build runs.
        let is_prebuilt = package["bin"].is_null()
            && names(&package["optionalDependencies"])
                .iter()
                .any(|it| it.contains("linux-x64"));
        is_loaded || is_prebuilt
    });
    direct
}
