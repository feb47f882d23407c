//! Finds the programs that the operands of `go build` name, and the names of their files, without running Go.
use std::sync::LazyLock;

use minicloud_shell::path;
use regex::Regex;

use super::command::Build;
use crate::programs::tree::{Entry, Tree};

pub(crate) const MANIFEST: &str = "go.mod";
/// The oldest release that the adapter fits.
pub(crate) const OLDEST: &str = "1.26";
/// A project in `GOPATH` was written for a release up to this one.
const BEFORE_MODULES: &str = "1.15";

static MAIN_PACKAGE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?m)^package\s+main\b"));
/// Such a file is a tool of the project, or runs in a browser.
static NO_PROGRAM: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?m)^//(go:| ?\+)build (ignore|tools|mage)\b|"syscall/js""#));
static MODULE: LazyLock<Regex> = LazyLock::new(|| pattern(r#"(?m)^\s*module\s+"?([^\s"]+)"#));

#[derive(Clone)]
pub(crate) struct Target {
    /// The name that Go gives its file.
    pub name: String,
    /// One package, or its files.
    pub package: Vec<String>,
}

impl Target {
    /// Whether it is a tool that `go install` gets by its version.
    pub(crate) fn is_download(&self) -> bool {
        self.package[0].contains('@')
    }
}

pub(crate) fn targets(tree: &Tree, build: &Build) -> Result<Vec<Target>, String> {
    let (folder, operands) = (&build.folder, &build.packages);
    if let Some(stem) = path::file_name(&operands[0]).strip_suffix(".go") {
        let (name, package) = (stem.to_owned(), operands.clone());
        return Ok(vec![Target { name, package }]);
    }

    let mut packages = Vec::new();
    for operand in operands {
        match operand.strip_suffix("...") {
            Some(start) if start.starts_with('.') => {
                let found = programs_below(tree, &path::resolve(folder, start));
                packages.extend(
                    found
                        .iter()
                        .map(|it| format!("{}/{it}", start.trim_end_matches('/'))),
                );
            }
            _ if operand.contains("...") => {
                return Err(format!(
                    "cannot tell which programs {operand} has: name them"
                ));
            }
            _ => packages.push(operand.clone()),
        }
    }

    let suffix = if build.is_test() { ".test" } else { "" };
    let target = |package: String| Target {
        name: program_name(tree, folder, &package) + suffix,
        package: vec![package],
    };
    Ok(packages.into_iter().map(target).collect())
}

/// Returns the folders with a package `main`, relative to `root`, as the pattern `./...` finds them.
pub(crate) fn programs_below(tree: &Tree, root: &str) -> Vec<String> {
    let is_left_out = |name: &str| {
        name.starts_with(['.', '_']) || ["node_modules", "testdata", "vendor"].contains(&name)
    };
    let own_module = module_folder(tree, root);

    let mut found = Vec::new();
    for (file, _) in tree.below(root) {
        let folder = file.rsplit_once('/').map_or("", |it| it.0);
        let is_source = file.ends_with(".go") && !file.ends_with("_test.go");
        if !is_source || file.split('/').any(is_left_out) || found.iter().any(|it| it == folder) {
            continue;
        }

        let file = path::resolve(root, file);
        let text = tree.text(&file).unwrap_or_default();
        if MAIN_PACKAGE.is_match(&text)
            && !NO_PROGRAM.is_match(&text)
            && module_folder(tree, &file) == own_module
        {
            found.push(folder.to_owned());
        }
    }
    found
}

/// The last part of the import path, unless that is a major version.
pub(crate) fn program_name(tree: &Tree, folder: &str, package: &str) -> String {
    let mut import_path = package.split('@').next().unwrap_or(package).to_owned();
    if package.starts_with('.') {
        import_path = path::resolve(folder, package);
        let manifest = tree.text(&path::resolve(&import_path, MANIFEST));
        if let Some(found) = MODULE.captures(&manifest.unwrap_or_default()) {
            import_path = found[1].to_owned();
        }
    }

    let is_version =
        |part: &str| part.strip_prefix('v').and_then(|it| it.parse::<u32>().ok()) > Some(1);
    let mut parts = import_path.rsplit('/').filter(|it| !it.is_empty());
    match (parts.next(), parts.next()) {
        (Some(last), Some(before)) if is_version(last) => before,
        (last, _) => last.unwrap_or("main"),
    }
    .to_owned()
}

/// Today's Go needs a module where older releases did not.
pub(crate) fn ensure_module(tree: &mut Tree, folder: &str) {
    let is_workspace = tree.get(&path::resolve(folder, "go.work")).is_some();
    if module_folder(tree, folder).is_none() && !is_workspace {
        // The version decides the meaning of loops and of the patterns of `net/http`.
        let is_in_go_path = path::below(folder, "/go/src").is_some();
        let version = if is_in_go_path {
            BEFORE_MODULES
        } else {
            OLDEST
        };
        add_module(tree, folder, None, version);
    }
}

pub(crate) fn add_module(tree: &mut Tree, folder: &str, name: Option<String>, version: &str) {
    let in_go_path = path::below(folder, "/go/src").filter(|it| !it.is_empty());
    let name = name.unwrap_or_else(|| match in_go_path {
        Some(import_path) => import_path.to_owned(),
        None => format!("project{}", folder.trim_end_matches('/')),
    });

    let text = format!("module {name}\n\ngo {version}\n");
    let manifest = Entry::Memory(text.as_bytes().into());
    tree.insert(&path::resolve(folder, MANIFEST), manifest).ok();
}

fn module_folder<'a>(tree: &Tree, inside: &'a str) -> Option<&'a str> {
    let mut folders =
        std::iter::successors(Some(inside), |it| (*it != "/").then(|| path::parent(it)));
    folders.find(|folder| tree.get(&path::resolve(folder, MANIFEST)).is_some())
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}
