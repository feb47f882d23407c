//! A Ruby application: the last stage of its Dockerfile, or a project without one, for which this writes one.
//!
//! See `host/decisions/0055-ruby-runs-in-steps.md`.
mod gems;
mod settings;

use std::fs;

use anyhow::Context as _;
use minicloud_core::image_sections::SUPPORT_FOLDER;
use minicloud_shell::Process;

use super::dockerfile::{Described, following};
use super::{Project, Provider, Tools};
use crate::adapter::Adapter;
use crate::cache::Work;
use crate::dockerfile::ruby::VERSION;
use crate::dockerfile::{Context, Recipe, Source};
use crate::plan::real;
use crate::programs::rehearsal::rehearse;
use crate::programs::{self, procfile};
use crate::{Findings, Job, Output, Plan, componentize, folder};

pub(super) const ADAPTER: Adapter = Adapter {
    language: "Ruby",
    folder: "ruby",
    requirement: "Node.js 20.19 or later with npm",
    interpreter: "node",
    script: "build.mjs",
    install: "npm ci --omit=dev --ignore-scripts --no-audit --no-fund",
    check: Some("extract.mjs"),
    libraries: &[crate::adapter::Library {
        file: ENGINE,
        packed: minicloud_bundled::ruby,
    }],
};
const MANIFEST: &str = "Gemfile";
const RACK_FILE: &str = "config.ru";
/// Without that file or a Procfile, the first of these is the program.
const SCRIPTS: [&str; 4] = ["app.rb", "main.rb", "server.rb", "worker.rb"];
/// `runtime/minicloud/program.rb` runs these itself.
const PROGRAMS: [&str; 6] = ["bundle", "bundler", "puma", "ruby", "thin", "unicorn"];
/// Each thread is a fiber. The first size allows about 5,000 nested calls. Nothing guards the second stack, so the stack of
/// the instance must be full before it is.
const STACK_SIZES: [(&str, &str); 2] = [
    ("RUBY_FIBER_VM_STACK_SIZE", "262144"),
    ("RUBY_FIBER_MACHINE_STACK_SIZE", "1048576"),
];

/// These are in the folder of the tools.
const MODULE: &str = "ruby.wasm";
const ENGINE: &str = "engine.wasm";
const COMPOSED: &str = "composed.wasm";

pub(super) struct Ruby;

impl Provider for Ruby {
    fn name(&self) -> &'static str {
        "Ruby"
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(MANIFEST)
    }

    /// A site or an application in another language can have a Gemfile for its tools.
    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        if !project.has(MANIFEST) {
            return Ok(None);
        }
        let mut lines = Process::default();
        procfile::read(&project.folder, &mut lines, &mut Findings::default()).ok();
        let is_ruby = |line: &String| line.split(' ').any(|word| PROGRAMS.contains(&word));
        let command = match SCRIPTS.iter().find(|it| project.has(it)) {
            _ if project.has(RACK_FILE) => r#"["puma"]"#.to_owned(),
            Some(script) => format!(r#"["ruby", "{script}"]"#),
            None if lines.lines.values().any(is_ruby) => "[]".to_owned(),
            None => return Ok(None),
        };

        let source = Source {
            name: "the build for Ruby".to_owned(),
            text: format!(
                "FROM ruby\nWORKDIR /app\nENV PORT=80 RACK_ENV=production BUNDLE_WITHOUT=development:test\n\
                 COPY . .\nRUN bundle install\nRUN rm -rf vendor/bundle vendor/cache\nCMD {command}\n"
            ),
            context: Context::read(&real(&project.folder)?)?,
        };
        let mut plan = following(Plan::new(&Ruby, project, MANIFEST, &[]), source);
        let (_, recipe) = plan.dockerfile.as_deref_mut().expect("the plan follows it");
        let process = &mut recipe.stage.process;
        procfile::read(&project.folder, process, &mut plan.findings)?;
        if let Some(line) = process.lines.get("web") {
            process.command = Process::shell_form(line);
        }
        Ok(Some(plan))
    }

    fn survey(&self, plan: &mut Plan, job: &Job) -> anyhow::Result<()> {
        Described.survey(plan, job)
    }

    fn has_programs(&self, _: &Plan) -> bool {
        true
    }

    fn install(&self, _: &Plan, job: &Job) -> anyhow::Result<Tools> {
        ADAPTER.ensure_tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        Described.build(plan, tools, job)
    }
}

/// Adds what a last stage with Ruby becomes. `at` is the place of its `FROM`.
pub(super) fn describe(plan: &mut Plan, recipe: &Recipe, at: &str) {
    plan.needs = Some(ADAPTER.requirement);
    (plan.steps).push(format!("add the files and the gems to Ruby {VERSION}"));
    if !recipe.installs.is_empty() {
        plan.findings.obstacle(format!(
            "{at}: an image cannot have both Ruby and Python: give each a service"
        ));
    }

    let tag = recipe
        .stage
        .image
        .0
        .split_once("ruby:")
        .map_or("", |it| it.1);
    let numbers = tag.split(['-', '@']).next().unwrap_or_default();
    let asked = Vec::from_iter(numbers.split('.').take(2)).join(".");
    if asked.starts_with(|c: char| c.is_ascii_digit()) && !VERSION.starts_with(&asked) {
        plan.findings.note(format!(
            "{at}: the project asks for Ruby {asked:.20}, and runs on {VERSION}"
        ));
    }
}

/// Returns the findings about the gems, and about the command of the service.
pub(super) fn survey(recipe: &Recipe, plan: &Plan, job: &Job) -> anyhow::Result<Findings> {
    let (tools, work) = (ADAPTER.ensure_tools(job)?, Work::open(&plan.folder, job)?);
    let report = gems::install(&recipe.gems, &plan.options, &tools, &work, job)?;

    let mut findings = report.findings();
    // Without the gems, their programs would seem to be missing.
    if findings.obstacles.is_empty() {
        let (process, files) = (process(&recipe.stage.process, &report), &recipe.stage.files);
        let tried = rehearse(&process, files.clone(), plan.options.start.as_ref());
        findings.extend(&tried.findings);
        for program in &tried.started {
            settings::check(program, &files.tree, &plan.options.skip, &mut findings);
        }
    }
    Ok(findings)
}

pub(super) fn image(
    recipe: &Recipe,
    planned: &Process,
    plan: &Plan,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Output> {
    let report = gems::install(&recipe.gems, &plan.options, tools, work, job)?;
    report.findings().check()?;

    let mut files = recipe.stage.files.tree.files("/")?;
    for (source, target) in [
        (gems::folder(work), ""),
        (tools.folder.join("extracted"), ""),
        (tools.folder.join("runtime"), "runtime/"),
    ] {
        for (name, content) in folder::read(&source, job, |_| true)? {
            files.insert(format!("{SUPPORT_FOLDER}/ruby/{target}{name}"), content);
        }
    }

    let interpreter = interpreter(tools, work, job)?;
    programs::image(interpreter, files, &process(planned, &report)).map(Output::Image)
}

fn process(planned: &Process, report: &gems::Report) -> Process {
    let mut process = planned.clone();
    process.programs.extend(PROGRAMS.map(str::to_owned));
    process.programs.extend(report.programs.iter().cloned());
    for (name, bytes) in STACK_SIZES {
        process.env.insert(name.to_owned(), bytes.to_owned());
    }
    process
}

/// Composes ruby.wasm with `guests/ruby`, once for all projects.
fn interpreter(tools: &Tools, work: &Work, job: &Job) -> anyhow::Result<Vec<u8>> {
    let read = |name: &str| {
        let path = tools.folder.join(name);
        fs::read(&path).with_context(|| path.display().to_string())
    };
    if let Ok(composed) = read(COMPOSED) {
        return Ok(composed);
    }

    let (module, wit) = (read(MODULE)?, read("interpreter.wit")?);
    let (glue, engine) = (read("glue.wat")?, read(ENGINE)?);
    let composing = componentize::composed(&module, &wit, &glue, &engine, &job.data_dir);
    let composed = tokio::runtime::Handle::current().block_on(composing)?;

    // Without room for it, the next build composes it again.
    let draft = work.folder.join(COMPOSED);
    let written = fs::write(&draft, &composed);
    (written.and_then(|()| fs::rename(&draft, tools.folder.join(COMPOSED)))).ok();
    Ok(composed)
}
