//! Checks that packages, and the folders of the large ones, use only what is below them.
//!
//! Cargo and the compiler do not enforce such an order. This test reads the source code, and fails
//! if an import breaks the order in the tables below.
#![expect(clippy::unwrap_used, reason = "a test that cannot continue fails")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Each package of the host, with the others that it may use. The names are those in Rust code.
const PACKAGES: &[(&str, &[&str])] = &[
    ("core", &[]),
    ("client", &["core"]),
    ("compose", &["core", "keys"]),
    ("heap", &[]),
    ("keys", &[]),
    ("shell", &["keys"]),
    ("mount", &["core"]),
    ("net", &["core", "heap"]),
    ("engine", &["core", "heap", "mount", "net"]),
    ("service_spec", &["core", "client"]),
    ("node_base", &["core", "net"]),
    ("node_transport", &["core", "net", "node_base"]),
    ("backup", &["core", "client", "node_base", "node_transport"]),
    ("node_consensus", &["core", "node_base", "node_transport"]),
    (
        "node_network",
        &["core", "heap", "net", "node_base", "node_transport"],
    ),
    (
        "node_registry",
        &["core", "client", "node_base", "node_transport"],
    ),
    (
        "node_volumes",
        &[
            "core",
            "client",
            "mount",
            "node_base",
            "node_transport",
            "backup",
        ],
    ),
    ("node_monitor", &["core", "client", "heap", "net"]),
    (
        "node",
        &[
            "core",
            "client",
            "heap",
            "mount",
            "net",
            "node_base",
            "node_transport",
            "backup",
            "node_consensus",
            "node_network",
            "node_registry",
            "node_volumes",
            "node_monitor",
            "service_spec",
        ],
    ),
    ("bundled", &["core", "net", "engine"]),
    (
        "build",
        &[
            "core",
            "client",
            "compose",
            "keys",
            "engine",
            "node_base",
            "bundled",
            "shell",
        ],
    ),
    (
        "daemon",
        &[
            "core",
            "client",
            "heap",
            "net",
            "engine",
            "node_base",
            "bundled",
            "node",
        ],
    ),
    (
        "cli",
        &[
            "core",
            "client",
            "compose",
            "keys",
            "engine",
            "service_spec",
            "node_base",
            "node_transport",
            "node_registry",
            "bundled",
            "backup",
            "build",
            "node",
            "daemon",
        ],
    ),
    ("main", &["cli"]),
];

/// Modules from top to bottom. A module may use itself and those of lower layers.
type Layers = &'static [&'static [&'static str]];

const CORE_LAYERS: Layers = &[
    // What follows from a state.
    &["http_table", "names"],
    &["event", "plan", "view"],
    // The checks.
    &["audit", "check", "permission", "unsaved"],
    &["state"],
    // The types.
    &["command"],
    &["automation"],
    &["monitoring", "preview"],
    &["access", "copies", "deployment", "upgrade"],
    &["certificate", "egress", "external"],
    &["spec", "task"],
    &["pem"],
    &["image_sections", "text"],
    &["id", "time"],
    &[
        "balance",
        "difference",
        "erased",
        "limits",
        "units",
        "version",
    ],
];

const NODE_LAYERS: Layers = &[
    &["node"],
    &["api"],
    &["backup"],
    &["worker"],
    &["manager"],
    &["migrate"],
    // Every folder above may use these modules.
    &["addresses", "spawn", "task_log"],
    &["limits"],
];

const ENGINE_LAYERS: Layers = &[
    &["engine"],
    &["programs"],
    &["task"],
    &["http", "load"],
    &["guest"],
    &["cpu", "memory", "local_http"],
    // Every folder above may use these modules.
    &["error", "exit", "spec", "limits"],
];

const CLI_LAYERS: Layers = &[
    &["usage"],
    &["commands"],
    &["project", "one_off"],
    &["rollout", "image", "backup"],
    &["format", "local_node"],
    &["remote"],
    &["flags"],
    &["terminal", "input", "runtime"],
];

const HTTPS_LAYERS: Layers = &[
    &["connection"],
    &["request"],
    &["rules"],
    &["response", "client"],
    &["upstream", "origin", "target"],
    &["bodies", "fairness"],
    &["activity", "headers", "refusal"],
    // The state that all connections share, in `https.rs`.
    &["Https", "Proxy"],
];

/// Modules for tests, which may use everything and which only tests use.
const FOR_TESTS: &[&str] = &["testing"];

fn host() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// The identifiers that follow `prefix` in the code of a file, without comments and unit tests.
fn names_after(prefix: &str, file: &Path) -> BTreeSet<String> {
    let text = std::fs::read_to_string(file).unwrap();
    let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap();

    let mut names = BTreeSet::new();
    for line in text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
    {
        for part in line.split(prefix).skip(1) {
            let end = part.find(|next: char| !next.is_alphanumeric() && next != '_');
            names.insert(part[..end.unwrap_or(part.len())].to_owned());
        }
    }
    names
}

#[test]
fn packages_use_only_those_below_them() {
    let mut checked = 0;
    for (package, allowed) in PACKAGES {
        for file in rust_files(&host().join(package.replace('_', "-")).join("src")) {
            for used in names_after("minicloud_", &file) {
                let is_package = PACKAGES.iter().any(|(name, _)| *name == used);
                checked += usize::from(is_package);
                assert!(
                    !is_package || used == *package || allowed.contains(&used.as_str()),
                    "{} uses minicloud_{used}, but '{package}' may only use {allowed:?}",
                    file.display()
                );
            }
        }
    }
    assert!(checked > 100, "only {checked} imports were found");
}

#[test]
fn modules_of_the_core_use_only_those_below_them() {
    check_layers("core", CORE_LAYERS);
}

#[test]
fn folders_of_the_node_use_only_those_below_them() {
    check_layers("node", NODE_LAYERS);
}

#[test]
fn folders_of_the_engine_use_only_those_below_them() {
    check_layers("engine", ENGINE_LAYERS);
}

#[test]
fn folders_of_the_command_line_use_only_those_below_them() {
    check_layers("cli", CLI_LAYERS);
}

#[test]
fn folders_of_the_routes_use_only_those_below_them() {
    let folder = host().join("node-network/src/https");
    check_imports(imports_within(&folder, "crate::https::"), HTTPS_LAYERS);
}

#[test]
fn no_command_uses_another_one() {
    let imports = imports_within(&host().join("cli/src/commands"), "crate::commands::");
    assert!(!imports.is_empty(), "no imports were found");

    for Import { file, module, used } in imports {
        assert!(
            used == module,
            "{} uses the command '{used}': move what both need out of 'commands'",
            file.display()
        );
    }
}

fn check_layers(package: &str, layers: Layers) {
    let imports = imports_within(&host().join(package).join("src"), "crate::");
    check_imports(imports, layers);
}

fn check_imports(imports: Vec<Import>, layers: Layers) {
    let count = imports.len();
    assert!(count > 30, "only {count} imports were found");

    for Import { file, module, used } in imports {
        // A name that the package re-exports has no layer either, because it would hide its module.
        let layer = |name: &str| {
            let found = layers.iter().position(|layer| layer.contains(&name));
            found.unwrap_or_else(|| {
                panic!(
                    "{}: '{name}' has no layer: import from a module, and list that in {}",
                    file.display(),
                    file!()
                )
            })
        };

        assert!(
            used == module || layer(&used) > layer(&module),
            "{} uses '{used}', which is not below '{module}'",
            file.display()
        );
    }
}

/// A file of one module uses a module of the same folder.
struct Import {
    file: PathBuf,
    module: String,
    used: String,
}

/// The imports between the modules in `folder`, without those of tests. `prefix` is the path of the
/// folder in Rust, such as `crate::`.
fn imports_within(folder: &Path, prefix: &str) -> Vec<Import> {
    let mut imports = Vec::new();
    for file in rust_files(folder) {
        let path = file.strip_prefix(folder).unwrap();
        let module = path.iter().next().unwrap().to_str().unwrap();
        let module = module.trim_end_matches(".rs");
        let is_test = path.ends_with("tests.rs") || path.iter().any(|part| part == "tests");
        if module == "lib" || FOR_TESTS.contains(&module) || is_test {
            continue;
        }

        let mut names = names_after(prefix, &file);
        names.extend(names_after(&"super::".repeat(path.iter().count()), &file));
        for used in names {
            assert!(
                !used.is_empty(),
                "{}: write one `use` for each module",
                file.display()
            );
            if !FOR_TESTS.contains(&used.as_str()) {
                let (file, module) = (file.clone(), module.to_owned());
                imports.push(Import { file, module, used });
            }
        }
    }
    imports
}
