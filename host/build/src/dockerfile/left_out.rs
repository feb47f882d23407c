//! Stops a build whose tasks or steps would miss a file that Docker copies, and that `context` leaves out.
//!
//! Most such files only get a note, because `COPY . .` takes them by accident, as it does `.git`.
use minicloud_core::text::decode_lossy;
use minicloud_shell::{Program, path};

use super::tools::Place;
use super::{Base, Evaluator, KEYS, Stage, matches};
use crate::programs::sandbox::Absent;
use crate::programs::tree::{Entry, Tree};

pub(super) const LEFT_OUT: &str = "COPY leaves out these secrets and files of this machine; '!PATH' in .dockerignore includes one";
const UNTRACKED: &str =
    "no step of the build reads these env files, because Git does not track them";

/// A build with one of these packages writes the variables with this prefix into its output.
const BUNDLED_PREFIXES: [(&str, &str); 8] = [
    ("EXPO_PUBLIC_", "expo"),
    ("GATSBY_", "gatsby"),
    ("NEXT_PUBLIC_", "next"),
    ("NUXT_PUBLIC_", "nuxt"),
    ("PUBLIC_", "astro @rsbuild/ @sveltejs/kit"),
    ("REACT_APP_", "react-scripts"),
    ("VITE_", "vite"),
    ("VUE_APP_", "@vue/cli"),
];

/// Their files of settings can pass any other variable on.
const BUNDLERS: [&str; 6] = ["astro", "next", "nuxt", "svelte", "vite", "webpack"];

/// Why a file of the project is left out.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A private key that no service receives as a secret.
    Key,
    /// A `node_modules` that an installation replaces.
    InstalledPackages,
    /// A `node_modules` that Git tracks, or that is among the files for browsers.
    OwnPackages,
    Other,
}

impl Evaluator<'_, '_> {
    /// Returns whether the path `from` of the project is itself left out. `to` is the path of its copy.
    pub(super) fn note_left_out(&mut self, from: &str, to: &str, stage: &mut Stage) -> bool {
        let mut is_left_out = false;
        for source in &self.source.context.left_out {
            let is_named = path::below(from, source).is_some();
            let Some(rest) = path::below(source, from).or(is_named.then_some("")) else {
                continue;
            };

            is_left_out |= is_named;
            self.recipe.findings.list(LEFT_OUT, &source[1..]);
            let absent = Absent {
                source: source.clone(),
                line: self.line,
                is_named,
            };
            stage.files.absent.insert(path::resolve(to, rest), absent);
        }
        is_left_out
    }

    /// The same for the files that a pattern with a wildcard would match. `folder` receives the copies.
    pub(super) fn note_unmatched(&mut self, pattern: &str, folder: &str, stage: &mut Stage) {
        let mut left_out = Tree::default();
        for source in &self.source.context.left_out {
            left_out.insert(source, Entry::Memory([].into())).ok();
        }

        for source in matches(&left_out, pattern) {
            if self.source.context.left_out.contains(&source) {
                self.recipe.findings.list(LEFT_OUT, &source[1..]);
                let at = path::resolve(folder, path::file_name(&source));
                let absent = Absent {
                    source,
                    line: self.line,
                    is_named: false,
                };
                stage.files.absent.insert(at, absent);
            }
        }
    }

    /// Refuses what the last stage lacks, unless a mount or a later instruction supplies it.
    pub(super) fn check_absent(&mut self, stage: &Stage) {
        let starts = self.options.start.iter();
        let mounts = Vec::from_iter(starts.flat_map(|start| start.targets()));
        let tree = &stage.files.tree;
        // In other projects, the packages are usually tools for development.
        let needs_packages =
            matches!(stage.base, Base::Node | Base::Nginx) && !self.recipe.runs_npm;

        for (at, absent) in &stage.files.absent {
            let is_mounted = mounts.iter().any(|mount| path::below(at, mount).is_some());
            let is_removed = !absent.is_named && !tree.is_folder(path::parent(at));
            let kind = self.source.context.kinds.get(&absent.source);
            let Some(kind) = kind.filter(|_| !is_mounted && !is_removed && tree.get(at).is_none())
            else {
                continue;
            };

            let (key, advice) = match kind {
                Kind::InstalledPackages if !needs_packages && !absent.is_named => continue,
                Kind::Other if !absent.is_named => continue,
                Kind::InstalledPackages | Kind::OwnPackages => (
                    "node_modules",
                    "an image has no packages of this machine, so install them with RUN",
                ),
                Kind::Key | Kind::Other => (
                    "private",
                    "an image has no private files, so give the service a secret with this target",
                ),
            };
            let name = &absent.source[1..];
            let remedy = match absent.is_named {
                true => advice.to_owned(),
                false => format!("{advice}, or list it in .dockerignore"),
            };
            let remedy = match self.source.context.can_include(&absent.source) {
                true => format!("{remedy}; '!{name}' in .dockerignore includes it"),
                false => remedy,
            };
            self.line = absent.line;
            self.refuse(&KEYS.refuse(key, &format!("COPY {name} {at}"), &remedy));
        }
    }

    /// A step cannot read an env file that Git does not track. A bundler would then leave its values undefined.
    pub(super) fn check_env_files(&mut self, place: Place, program: &Program, tree: &Tree) {
        let is_script = |word: &String| word == "run" || word.starts_with("build");
        let may_bundle = place == Place::Machine && program.args.iter().any(is_script);

        for file in tree.untracked_env_files() {
            self.recipe.findings.list(UNTRACKED, &file);
            if !may_bundle || path::below(&file, &program.folder).is_none() {
                continue;
            }

            let mut names = bundled_names(&file, tree);
            names.retain(|name| !program.env.contains_key(name));
            if !names.is_empty() {
                let (written, names) = (program.args.join(" "), names.join(", "));
                let remedy = format!(
                    "a step reads {file} only if Git tracks it, so set {names:.200} with ARG or ENV"
                );
                self.refuse(&KEYS.refuse("env", &written, &remedy));
            }
        }
    }
}

/// The variables that a bundler would take from an untracked env file.
fn bundled_names(file: &str, tree: &Tree) -> Vec<String> {
    let Some(Entry::EnvFile { file: real, .. }) = tree.get(file) else {
        return Vec::new();
    };
    let beside = |name: &str| {
        tree.text(&path::resolve(path::parent(file), name))
            .unwrap_or_default()
    };
    let replaced = match path::file_name(file) {
        ".env" => names_in(&beside(".env.production")),
        ".env.local" | ".env.production" | ".env.production.local" => Vec::new(),
        _ => return Vec::new(),
    };

    let manifest = beside("package.json");
    let mut prefixes = Vec::new();
    for (prefix, packages) in BUNDLED_PREFIXES {
        if packages.split(' ').any(|it| manifest.contains(it)) {
            prefixes.push(prefix);
        }
    }

    let mut settings = String::new();
    for name in tree.names(path::parent(file)) {
        let tool = name.split_once(".config.").map_or("", |it| it.0);
        if BUNDLERS.contains(&tool) {
            settings += &beside(&name);
        }
    }
    let is_bundled = |name: &str| {
        prefixes.iter().any(|it| name.starts_with(it)) || settings.contains(&format!("env.{name}"))
    };

    let content = Entry::Disk(real.clone()).content().unwrap_or_default();
    let mut names = names_in(&decode_lossy(&content));
    names.retain(|name| is_bundled(name) && !replaced.contains(name));
    names
}

fn names_in(env_file: &str) -> Vec<String> {
    let lines = env_file
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let assignments = lines.filter_map(|line| line.split_once('='));
    let names = assignments.map(|(left, _)| left.trim().trim_start_matches("export ").trim());
    names.map(str::to_owned).collect()
}
