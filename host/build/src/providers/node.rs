//! A Node.js application: the last stage of its Dockerfile, or a project without one, for which this writes one.
//!
//! The image has the files of that stage, and `guests/node` as its interpreter. `adapters/javascript` chooses the
//! packages, and adds the modules of Node.js.
mod addons;
mod bytecode;
mod programs;
mod start;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Context as _;
use minicloud_core::image_sections::SUPPORT_FOLDER;
use minicloud_shell::{Process, path};
use serde::Deserialize;

use super::Tools;
use super::dockerfile::steps::Steps;
use super::javascript::ADAPTER;
use crate::adapter::{REPORT, read_report};
use crate::cache::Work;
use crate::dockerfile::step_variables::Inheritance;
use crate::dockerfile::{Context, Recipe, Source, Stage};
use crate::programs::procfile;
use crate::programs::rehearsal::rehearse;
use crate::programs::tree::{Entry, on_disk};
use crate::{Findings, Job, Output, Plan, folder};

/// What the plan says about the last step.
pub(super) const STEP: &str =
    "add the files and the packages for production to the engine for Node.js";
/// Only the build needs these, and they can have the password of a registry.
const TOOL_SETTINGS: [&str; 3] = [".npmrc", ".yarnrc", ".yarnrc.yml"];
/// Only the next build would read these folders.
const BUILD_CACHES: [&str; 3] = [
    ".next/cache/swc",
    ".next/cache/turbopack",
    ".next/cache/webpack",
];
const REQUEST: &str = "request.json";

/// What the adapter has found out about a project without a Dockerfile.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct Implied {
    /// The command lines that install and build it.
    steps: Vec<String>,
    command: Vec<String>,
    #[serde(default)]
    variables: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Report {
    /// The files of node_modules that the image gets.
    packages: Vec<String>,
    package_folders: Vec<String>,
    /// The packages and modules that need a native addon.
    addons: Vec<String>,
    obstacles: Vec<String>,
    notes: Vec<String>,
}

/// Returns the findings about the command of the service.
pub(super) fn survey(stage: &Stage, plan: &Plan) -> Findings {
    let process = start::process(stage, None);
    let mut findings =
        rehearse(&process, stage.files.clone(), plan.options.start.as_ref()).findings;
    for name in addons::in_lock_file(&stage.files.tree, &process) {
        addons::refuse(&name, plan, &mut findings);
    }
    findings
}

pub(super) fn survey_implied(implied: &Implied, plan: &mut Plan) -> anyhow::Result<()> {
    let mut recipe = implied.source(plan)?.evaluate(&plan.options, None);
    implied.complete(&mut recipe, plan)?;
    let tried = survey(&recipe.stage, plan);
    plan.findings.extend(&recipe.findings);
    plan.findings.extend(&tried);
    Ok(())
}

pub(super) fn build_implied(
    implied: &Implied,
    plan: &mut Plan,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Output> {
    let mut steps = Steps::new(None, work, job)?;
    steps.inheritance = Inheritance::All;
    let mut recipe = implied
        .source(plan)?
        .evaluate(&plan.options, Some(&mut steps));
    if let Some(command) = &steps.failed {
        anyhow::bail!("'{command}' has failed: correct the error that it has printed");
    }
    recipe.findings.check()?;
    if plan.options.start.is_none() {
        recipe
            .findings
            .notes()
            .iter()
            .for_each(|note| job.note(note));
    }

    implied.complete(&mut recipe, plan)?;
    image(
        &recipe.stage,
        &steps.folder_of(recipe.stage.index),
        plan,
        tools,
        work,
        job,
    )
}

/// `root` is a folder for the files of the stage.
pub(super) fn image(
    stage: &Stage,
    root: &Path,
    plan: &Plan,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Output> {
    stage
        .files
        .tree
        .write(root)
        .context("cannot write the files of the image")?;
    let process = start::process(stage, Some(root));
    let (needed, possible) = start::modules(&process, stage, plan.options.start.as_ref())?;

    let request = serde_json::json!({ "root": root, "needed": needed, "possible": possible });
    let path = work.folder.join(REQUEST);
    fs::write(&path, request.to_string()).with_context(|| path.display().to_string())?;
    ADAPTER.run(tools, work, job, &["--node".as_ref(), path.as_ref()])?;

    let report: Report = read_report(work, REPORT)?;
    let mut findings = Findings::default();
    report.obstacles.iter().for_each(|it| findings.obstacle(it));
    for name in &report.addons {
        addons::refuse(name, plan, &mut findings);
    }
    report.notes.iter().for_each(|note| job.note(note));
    findings.check()?;

    let mut tree = stage.files.tree.clone();
    for packages in &report.package_folders {
        tree.remove(packages);
        tree.insert(packages, Entry::Folder)?;
    }
    let paths = tree.below("/").map(|(name, _)| format!("/{name}"));
    for path in Vec::from_iter(paths.filter(|path| is_only_for_builds(path))) {
        tree.remove(&path);
    }
    for path in &report.packages {
        let entry = Entry::Disk(on_disk(root, path).into());
        tree.insert(&format!("/{SUPPORT_FOLDER}/packages{path}"), entry)
            .with_context(|| path.clone())?;
    }

    let mut files = tree.files("/")?;
    let generated = folder::read(&work.folder.join("files"), job, |_| true)?;
    files.extend(
        generated
            .into_iter()
            .map(|(name, content)| (format!("{SUPPORT_FOLDER}/{name}"), content)),
    );
    bytecode::add(&mut files, &process, work, job)?;
    crate::programs::image(minicloud_bundled::node(), files, &process).map(Output::Image)
}

fn is_only_for_builds(path: &str) -> bool {
    TOOL_SETTINGS.contains(&path::file_name(path))
        || BUILD_CACHES.iter().any(|it| path.ends_with(it))
}

impl Implied {
    fn source(&self, plan: &Plan) -> anyhow::Result<Source> {
        let steps = String::from_iter(self.steps.iter().map(|step| format!("RUN {step}\n")));
        Ok(Source {
            name: "the build for Node.js".to_owned(),
            text: format!("FROM node\nWORKDIR /app\nCOPY . .\n{steps}"),
            context: Context::read(&plan.real_folder()?)?,
        })
    }

    /// Gives the stage its command. The line `web` of a Procfile takes precedence.
    fn complete(&self, recipe: &mut Recipe, plan: &Plan) -> anyhow::Result<()> {
        let process = &mut recipe.stage.process;
        procfile::read(&plan.folder, process, &mut recipe.findings)?;
        process.command = match process.lines.get("web") {
            Some(line) => Process::shell_form(line),
            None => self.command.clone(),
        };
        // Without it, Express shows its stack traces to visitors. The build needs the packages for development.
        process
            .env
            .insert("NODE_ENV".to_owned(), "production".to_owned());
        process.env.extend(self.variables.clone());
        Ok(())
    }
}
