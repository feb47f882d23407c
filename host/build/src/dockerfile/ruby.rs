//! What `gem` and `bundle` mean in a Dockerfile. They are only noted, and `adapters/ruby/installer` follows them later.
use std::collections::BTreeMap;

use minicloud_shell::{Outcome, Program, Refusal, path};
use serde::Serialize;

use super::Evaluator;
use crate::programs::sandbox::Files;
use crate::programs::tree::{Entry, Tree};

/// The version that the adapter contains.
pub(crate) const VERSION: &str = "4.0";
/// Where the image `ruby` keeps gems. Later stages copy this folder.
pub(crate) const GEM_HOME: &str = "/usr/local/bundle";
/// A Gemfile or a gemspec may read the files whose names contain one of these.
const MANIFESTS: [&str; 7] = [
    "Gemfile", "gems.", ".gem", ".rb", "version", "VERSION", "README",
];

/// A command that installs gems, or changes the settings for that.
#[derive(Clone, Serialize)]
pub(crate) struct Install {
    pub args: Vec<String>,
    pub folder: String,
    pub env: BTreeMap<String, String>,
    /// The text of `.bundle/config`.
    pub settings: String,
    /// The files of its stage that it may read.
    #[serde(skip)]
    pub manifests: Tree,
}

pub(crate) fn is_known(name: &str) -> bool {
    matches!(name, "bundle" | "bundler" | "gem" | "rake" | "ruby")
}

impl Evaluator<'_, '_> {
    /// Evaluates a program for which [`is_known`] is true.
    pub(super) fn ruby(&mut self, program: Program, files: &mut Files) -> Outcome {
        let mut words = Vec::from_iter(program.args.iter().map(String::as_str));
        // `bundle _2.5.6_ install` chooses a version of Bundler.
        words.retain(|word| !(word.starts_with('_') && word.ends_with('_')));
        let command = format!("{:.200}", words.join(" "));

        match &words[..] {
            [_, "--version" | "-v" | "version"]
            | ["gem", "cleanup" | "env" | "list", ..]
            | ["gem", "update", "--system" | "bundler", ..]
            | ["bundle" | "bundler", "check" | "clean" | "list", ..]
            | ["bundle" | "bundler", "lock", "--add-platform", ..] => {}
            ["gem", "source" | "sources", ..] | ["bundle" | "bundler", "config", ..] => {
                self.add_install(&words, &program, &Tree::default());
            }
            ["gem", "install" | "i", ..]
            | ["bundle" | "bundler"]
            | ["bundle" | "bundler", "install", ..] => {
                self.note_step(format!("install the gems of '{command}'"));
                self.add_install(&words, &program, &files.tree);
            }
            ["bundle" | "bundler", option, ..] if option.starts_with('-') => {
                self.note_step(format!("install the gems of '{command}'"));
                self.add_install(&words, &program, &files.tree);
            }
            ["rake" | "ruby", ..] | ["bundle" | "bundler", "exec", ..] => {
                files.is_incomplete = true;
                self.obstacle_of_line(format!(
                    "the build runs no program in Ruby: run '{command}' on your machine, or in the command of the service"
                ));
            }
            _ => {
                files.is_incomplete = true;
                self.obstacle_of_line(Refusal::Usage(words[0].to_owned(), command));
            }
        }
        Outcome::default()
    }

    fn add_install(&mut self, words: &[&str], program: &Program, tree: &Tree) {
        let mut manifests = Tree::default();
        for (name, entry) in tree.below("/") {
            let is_manifest = MANIFESTS
                .iter()
                .any(|it| path::file_name(name).contains(it));
            if is_manifest && *entry != Entry::Folder && !name.contains("node_modules/") {
                (manifests.insert(&path::resolve("/", name), entry.clone())).ok();
            }
        }

        let settings = tree.text(&path::resolve(&program.folder, ".bundle/config"));
        self.recipe.gems.push(Install {
            args: words.iter().map(|word| (*word).to_owned()).collect(),
            folder: program.folder.clone(),
            env: program.env.clone(),
            settings: settings.unwrap_or_default(),
            manifests,
        });
    }
}
