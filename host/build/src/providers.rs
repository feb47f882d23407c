//! The kinds of projects. A new language is a module here, and a line in [`PROVIDERS`].
mod command;
mod component;
mod javascript;
mod migrations;
mod python;
mod rust;
mod site;
#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use crate::settings::{SETTINGS_FILE, Settings};
use crate::{Job, Output, Plan};

/// The first one that recognises a folder builds it. Python comes before JavaScript, because its web applications
/// often have a package.json for their styles.
const PROVIDERS: &[&dyn Provider] = &[
    &command::Command,
    &rust::Rust,
    &component::Component,
    &python::Python,
    &javascript::JavaScript,
    &site::Site,
    &migrations::Migrations,
];

pub(crate) trait Provider: Sync {
    fn name(&self) -> &'static str;

    /// The file that a user adds to get this kind of project.
    fn usual_sign(&self) -> Option<&'static str> {
        None
    }

    /// Returns `None` for a project of another kind. It only reads files.
    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>>;

    /// Checks or installs the tools.
    fn install(&self, _: &Plan, _: &Job) -> anyhow::Result<Tools> {
        Ok(Tools::default())
    }

    /// It can add to the defaults of the plan.
    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output>;

    /// What the tools of this language write below a folder, as lines of a `.gitignore`.
    fn generated(&self, _folder: &Path) -> Vec<&'static str> {
        Vec::new()
    }

    /// What the user can do about a build that has failed.
    fn advice(&self, _: &Plan, _: &Job) -> Option<String> {
        None
    }
}

/// A folder whose kind is not known yet.
pub(crate) struct Project {
    pub folder: PathBuf,
    pub settings: Settings,
}

/// What [`Provider::install`] has prepared.
#[derive(Default)]
pub(crate) struct Tools {
    pub folder: PathBuf,
    pub variables: Vec<(&'static str, OsString)>,
}

/// Determines how to build a file or a folder.
pub fn plan(path: &Path) -> anyhow::Result<Plan> {
    let metadata = match std::fs::metadata(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            bail!("no such file or directory: {}", path.display())
        }
        other => other.with_context(|| path.display().to_string())?,
    };
    if metadata.is_dir() {
        return of_folder(path);
    }

    let parent = path.parent().unwrap_or(path);
    match path.file_name().and_then(|name| name.to_str()) {
        Some(rust::MANIFEST | SETTINGS_FILE) if parent == Path::new("") => of_folder(".".as_ref()),
        Some(rust::MANIFEST | SETTINGS_FILE) => of_folder(parent),
        _ => Ok(component::of_file(path)),
    }
}

/// What builds of any language write below a folder, as lines of a `.gitignore`. A change there needs no new build.
pub fn generated(folder: &Path) -> Vec<&'static str> {
    Vec::from_iter(PROVIDERS.iter().flat_map(|it| it.generated(folder)))
}

fn of_folder(folder: &Path) -> anyhow::Result<Plan> {
    let project = Project {
        folder: folder.to_owned(),
        settings: Settings::read(folder)?.unwrap_or_default(),
    };
    for provider in PROVIDERS {
        if let Some(plan) = provider.detect(&project)? {
            return Ok(plan);
        }
    }

    component::check_not_several(folder)?;
    let shown = folder.display();
    if project.has("Dockerfile") {
        bail!(
            "{shown} has only a Dockerfile, but minicloud builds WebAssembly components: add a Cargo.toml, or a {SETTINGS_FILE} with a build \
             command; see 'minicloud build --help', and the examples/dockercoins directory in the source code of minicloud"
        );
    }
    let signs = Vec::from_iter(PROVIDERS.iter().filter_map(|it| it.usual_sign())).join(", ");
    bail!(
        "nothing to build in {shown}: add a {signs}, or a {SETTINGS_FILE} with a build command; see 'minicloud build --help'"
    )
}

impl Project {
    pub fn has(&self, file: &str) -> bool {
        self.folder.join(file).is_file()
    }
}
