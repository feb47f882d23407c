//! Programs in Go: those of a Dockerfile, or of a module without one, for which this writes one.
//!
//! See `host/decisions/0054-go-gets-an-overlay.md`.
mod compiler;

use minicloud_core::image_sections::PROGRAMS_FOLDER;
use minicloud_engine::limits::PROGRAMS_PER_IMAGE_MAX;
use minicloud_shell::{Process, path};
use serde_json::Value;

use super::dockerfile::{Described, following};
use super::{Project, Provider, Tools};
use crate::cache::Work;
use crate::dockerfile::go::name_of;
use crate::dockerfile::go::packages::{MANIFEST, program_name, programs_below};
use crate::dockerfile::{Context, Recipe, Source};
use crate::plan::real;
use crate::programs::rehearsal::rehearse;
use crate::programs::tree::Tree;
use crate::programs::{self, procfile};
use crate::{Findings, Job, Output, Plan};
pub(super) use compiler::{command, tools};

/// Of several programs, the first of these is the command of the image.
const SERVER_NAMES: [&str; 5] = ["server", "web", "api", "app", "main"];
/// The package, and one that imports it.
const SQLITE_IN_C: [&str; 2] = ["github.com/mattn/go-sqlite3", "gorm.io/driver/sqlite"];

pub(super) struct Go;

impl Provider for Go {
    fn name(&self) -> &'static str {
        "Go"
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(MANIFEST)
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        if !project.has(MANIFEST) {
            return Ok(None);
        }
        let context = Context::read(&real(&project.folder)?)?;
        let packages = chosen_packages(&context.tree);
        if packages.is_empty() || is_for_javascript(&context.tree) {
            return Ok(None);
        }

        let names = Vec::from_iter(
            packages
                .iter()
                .map(|it| program_name(&context.tree, "/", it)),
        );
        let main = main_program(&names, &program_name(&context.tree, "/", "."));
        let build = ["go", "build", "-o", "bin/"]
            .into_iter()
            .chain(packages.iter().map(String::as_str));
        let source = Source {
            name: "the build for Go".to_owned(),
            text: format!(
                "FROM golang\nWORKDIR /app\nENV PATH=/app/bin:$PATH\nCOPY . .\nRUN {}\nRUN rm -rf vendor\nCMD {}\n",
                Value::from_iter(build),
                Value::from_iter(main.map(|name| format!("/app/bin/{name}"))),
            ),
            context,
        };

        let mut plan = following(Plan::new(&Go, project, MANIFEST, &[]), source);
        let (_, recipe) = plan.dockerfile.as_deref_mut().expect("the plan follows it");
        let process = &mut recipe.stage.process;
        procfile::read(&project.folder, process, &mut plan.findings)?;
        match process.lines.get("web") {
            Some(line) => process.command = Process::shell_form(line),
            None if main.is_none() => plan.findings.note(format!(
                "the image has several programs, so give each service one as its command: {}",
                names.join(", ")
            )),
            None => {}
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
        tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        Described.build(plan, tools, job)
    }
}

/// Adds what a last stage with programs in Go becomes.
pub(super) fn describe(plan: &mut Plan, recipe: &Recipe) {
    plan.needs = Some(compiler::ADAPTER.requirement);
    let compiled = recipe.compiled();
    for compilation in compiled.values() {
        let (package, folder) = (
            compilation.target.package.join(" "),
            &compilation.build.folder,
        );
        (plan.steps).push(format!(
            "compile {package:.200} in {folder} with the Go of this machine"
        ));
    }

    if compiled.len() > PROGRAMS_PER_IMAGE_MAX {
        plan.findings.obstacle(format!(
            "the image would have {} programs, and the limit is {PROGRAMS_PER_IMAGE_MAX}: build only those that it needs",
            compiled.len()
        ));
    }
}

/// Returns the findings about the command of the service.
pub(super) fn survey(recipe: &Recipe, plan: &Plan) -> Findings {
    let stage = &recipe.stage;
    let mut findings = rehearse(
        &stage.process,
        stage.files.clone(),
        plan.options.start.as_ref(),
    )
    .findings;

    let is_skipped = plan.options.skip.iter().any(|it| it == SQLITE_IN_C[0]);
    for compilation in recipe
        .compiled()
        .values()
        .filter(|it| it.build.has_cgo && !is_skipped)
    {
        if let Some(file) = importer_of_sqlite(&compilation.tree) {
            findings.obstacle(format!(
                "/{file} imports {0}, which needs cgo: use the image sqlite with github.com/tursodatabase/libsql-client-go; \
                 if this program never loads it, add {0} to 'skip'",
                SQLITE_IN_C[0]
            ));
        }
    }
    findings
}

/// Only the build asks Go which packages need cgo. This finds the most usual one without it.
fn importer_of_sqlite(tree: &Tree) -> Option<&str> {
    let mut files = tree.below("/").map(|(name, _)| name);
    files.find(|name| {
        let is_own =
            name.ends_with(".go") && !name.ends_with("_test.go") && !name.contains("vendor/");
        let imports = |text: String| {
            !text.contains("//go:build")
                && SQLITE_IN_C
                    .iter()
                    .any(|it| text.contains(&format!("\"{it}\"")))
        };
        is_own && tree.text(&format!("/{name}")).is_some_and(imports)
    })
}

/// The first program is the code of the image, and the others are among its files.
pub(super) fn image(
    recipe: &Recipe,
    planned: &Process,
    plan: &Plan,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Output> {
    let (mut files, mut first) = (recipe.stage.files.tree.files("/")?, None);
    for (index, compilation) in recipe.compiled() {
        let component = compiler::compile(compilation, &plan.options, tools, work, job)?;
        match first {
            None => first = Some(component),
            Some(_) => {
                drop(files.insert(format!("{PROGRAMS_FOLDER}/{}", name_of(index)), component))
            }
        }
    }

    let mut process = planned.clone();
    process.programs.clone_from(&recipe.stage.process.programs);
    let first = anyhow::Context::context(first, "a step has removed the programs of the image")?;
    programs::image(first, files, &process).map(Output::Image)
}

/// Those in the usual places, if there are any. The others tend to be examples and tools.
fn chosen_packages(tree: &Tree) -> Vec<String> {
    let mut folders = programs_below(tree, "/");
    let is_usual =
        |folder: &String| folder.is_empty() || path::below(&format!("/{folder}"), "/cmd").is_some();
    if folders.iter().any(is_usual) {
        folders.retain(is_usual);
    }
    Vec::from_iter(folders.iter().map(|folder| format!("./{folder}")))
}

fn main_program<'a>(names: &'a [String], module: &str) -> Option<&'a String> {
    let mut preferred = [module].into_iter().chain(SERVER_NAMES);
    let found = preferred.find_map(|wanted| names.iter().find(|name| *name == wanted));
    found.or(names.first().filter(|_| names.len() == 1))
}

/// Whether a package.json is for more than the styles of a server in Go.
fn is_for_javascript(tree: &Tree) -> bool {
    let manifest: Value =
        serde_json::from_str(&tree.text("/package.json").unwrap_or_default()).unwrap_or_default();
    let signs = [
        &manifest["minicloud"],
        &manifest["scripts"]["start"],
        &manifest["dependencies"]["hono"],
    ];
    signs.iter().any(|sign| !sign.is_null())
}
