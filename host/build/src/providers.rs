//! The kinds of projects. A new language is a module here, and a line in [`PROVIDERS`].
mod command;
mod component;
mod dockerfile;
mod go;
mod javascript;
mod migrations;
mod node;
mod python;
mod ruby;
mod rust;
mod site;
#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use crate::dockerfile::Base;
use crate::settings::{SETTINGS_FILE, Settings};
use crate::{Dockerfile, Job, Options, Output, Plan};

/// The first one that recognises a folder builds it. Python, Go and Ruby come before JavaScript, because their
/// web applications often have a package.json for their styles.
const PROVIDERS: &[&dyn Provider] = &[
    &command::Command,
    &dockerfile::Described,
    &rust::Rust,
    &component::Component,
    &python::Python,
    &go::Go,
    &ruby::Ruby,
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

    /// Adds the findings that need tools, such as packages that cannot run.
    fn survey(&self, _: &mut Plan, _: &Job) -> anyhow::Result<()> {
        Ok(())
    }

    fn has_programs(&self, _: &Plan) -> bool {
        false
    }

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
    pub options: Options,
}

/// What [`Provider::install`] has prepared.
#[derive(Default)]
pub(crate) struct Tools {
    pub folder: PathBuf,
    pub variables: Vec<(&'static str, OsString)>,
}

/// Determines how to build a file or a folder.
pub fn plan(path: &Path, options: &Options) -> anyhow::Result<Plan> {
    let metadata = match std::fs::metadata(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            bail!("no such file or directory: {}", path.display())
        }
        other => other.with_context(|| path.display().to_string())?,
    };
    if metadata.is_dir() {
        return of_folder(path, options);
    }

    let parent = path.parent().unwrap_or(path);
    match path.file_name().and_then(|name| name.to_str()) {
        Some(rust::MANIFEST | SETTINGS_FILE) if parent == Path::new("") => {
            of_folder(".".as_ref(), options)
        }
        Some(rust::MANIFEST | SETTINGS_FILE) => of_folder(parent, options),
        _ => Ok(component::of_file(path)),
    }
}

/// Completes the findings of a plan, which can download tools and packages. Blocks.
pub fn survey(mut plan: Plan, job: &Job) -> anyhow::Result<Plan> {
    plan.provider.survey(&mut plan, job)?;
    let runs_program = |step: &String| step.starts_with("run ") || step.starts_with("compile ");
    if plan.steps.iter().any(runs_program) || plan.needs == Some(javascript::ADAPTER.requirement) {
        let text = "what only its build shows, such as errors of a compiler and native code in its dependencies: run 'compose build'";
        plan.findings.unchecked.push(text.to_owned());
    }

    if let Some(advice) = other_build(&plan)
        && let Some(last) = plan.findings.obstacles.last_mut()
    {
        last.push_str(&advice);
    }
    Ok(plan)
}

/// Offers the build without the Dockerfile, if only lines of that file stand in the way.
fn other_build(plan: &Plan) -> Option<String> {
    let (source, recipe) = plan.dockerfile.as_deref()?;
    let is_of_line = |obstacle: &String| obstacle.starts_with(&format!("{}:", source.name));
    // The other files of the folder have nothing to do with an image of a server.
    let is_application = !matches!(recipe.stage.base, Base::Nginx | Base::Other);
    if !is_application || !plan.findings.obstacles.iter().all(is_of_line) {
        return None;
    }

    let options = Options {
        dockerfile: Dockerfile::Ignored,
        ..plan.options.clone()
    };
    let kind = of_folder(&plan.folder, &options).ok()?.provider.name();
    (kind != plan.provider.name()).then(|| {
        format!(
            "; to ignore all of {}, and build a {kind} project, set 'dockerfile: false' in x-minicloud, or --no-dockerfile",
            source.name
        )
    })
}

/// Without a Dockerfile, the build finds the obstacles itself.
pub(crate) fn survey_for_build(plan: Plan, job: &Job) -> anyhow::Result<Plan> {
    match plan.dockerfile {
        Some(_) => survey(plan, job),
        None => Ok(plan),
    }
}

/// What builds of any language write below a folder, as lines of a `.gitignore`. A change there needs no new build.
pub fn generated(folder: &Path) -> Vec<&'static str> {
    Vec::from_iter(PROVIDERS.iter().flat_map(|it| it.generated(folder)))
}

fn of_folder(folder: &Path, options: &Options) -> anyhow::Result<Plan> {
    let project = Project {
        folder: folder.to_owned(),
        settings: Settings::read(folder)?.unwrap_or_default(),
        options: options.clone(),
    };
    for provider in PROVIDERS {
        if let Some(plan) = provider.detect(&project)? {
            return Ok(plan);
        }
    }

    component::check_not_several(folder)?;
    let shown = folder.display();
    let signs = Vec::from_iter(PROVIDERS.iter().filter_map(|it| it.usual_sign())).join(", ");
    bail!(
        "nothing to build in {shown}: add a {signs}, or a {SETTINGS_FILE} with a build command; see 'minicloud build --help'"
    )
}

impl Project {
    pub(crate) fn has(&self, file: &str) -> bool {
        self.folder.join(file).is_file()
    }
}
