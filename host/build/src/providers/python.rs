//! A Python project. `adapters/python` builds its interpreter, also for a Dockerfile.
mod interpreter;
pub(super) mod own_code;

use std::path::Path;

use minicloud_core::image_sections::FILES_FOLDER;
use minicloud_keys::{SKIP_VARIABLE, Table};
use minicloud_shell::Process;

use super::{Project, Provider, Tools};
use crate::adapter::{self, Adapter, Library};
use crate::cache::Work;
use crate::dockerfile::Context;
use crate::dockerfile::tools::Install;
use crate::private::Private;
use crate::programs::procfile::{self, Web};
use crate::{Findings, Job, Output, Plan, programs};
pub(super) use interpreter::{Interpreter, Report, build_installs, check_installs};

/// The program of the adapter that serves the application which the build has found.
const SERVE: &str = "minicloud-serve";

const SIGNS: [&str; 2] = ["pyproject.toml", "requirements.txt"];

pub(super) const ADAPTER: Adapter = Adapter {
    language: "Python",
    folder: "python",
    requirement: "Python 3.10 or later with pip",
    interpreter: "python3",
    script: "build.py",
    install: "python3 -m pip install --only-binary :all: --disable-pip-version-check --upgrade --target tools -r tools.txt",
    check: None,
    libraries: &[Library {
        file: "kdf.wasm",
        packed: minicloud_bundled::kdf,
    }],
};

pub(super) struct Python;

impl Provider for Python {
    fn name(&self) -> &'static str {
        ADAPTER.language
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some("requirements.txt")
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        let steps = [
            "install the build tools with pip, once",
            "download the wheels of the dependencies",
            "make a snapshot of the interpreter with the dependencies",
            "add the files of the project, without the private ones",
        ];
        let sign = SIGNS.into_iter().find(|sign| project.has(sign));
        Ok(sign.map(|sign| Plan {
            needs: Some(ADAPTER.requirement),
            ..Plan::new(&Python, project, sign, &steps)
        }))
    }

    fn survey(&self, plan: &mut Plan, job: &Job) -> anyhow::Result<()> {
        let report = check(plan, job)?;
        report.add_to(&mut plan.findings);
        // The build reports a folder that it needs and cannot read.
        let context = Context::read(&plan.real_folder()?).ok();
        if let Some(note) = context.and_then(|it| own_code::note(&it.tree)) {
            plan.findings.note(note);
        }
        process(plan, &report).map(drop)
    }

    fn has_programs(&self, _: &Plan) -> bool {
        true
    }

    fn install(&self, _: &Plan, job: &Job) -> anyhow::Result<Tools> {
        ADAPTER.ensure_tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let work = Work::open(&plan.folder, job)?;
        let report = interpreter::run(&[], &plan.options, tools, &work, job)?;
        plan.findings = Default::default();
        report.add_to(&mut plan.findings);
        let process = process(plan, &report)?;
        plan.findings.notes().iter().for_each(|note| job.note(note));
        plan.findings.check()?;

        let python = Interpreter::read(report, &work)?;
        let mut own = adapter::files(&work, &Private::of(&work.project)?, job)?;
        own.retain(|name, _| !name.starts_with(interpreter::GENERATED));
        let files = own
            .into_iter()
            .map(|(name, content)| (format!("{}/{name}", &FILES_FOLDER[1..]), content));
        programs::image(
            python.component,
            files.chain(python.support).collect(),
            &process,
        )
        .map(Output::Image)
    }

    fn generated(&self, _: &Path) -> Vec<&'static str> {
        vec!["__pycache__/", "*.egg-info/"]
    }
}

/// Lets the rehearsal see the obstacles that the user has accepted, as the task will.
pub(super) fn accept_skipped(process: &mut Process, plan: &Plan) {
    let names = plan.options.skipped_keys();
    (process.env).extend(names.map(|names| (SKIP_VARIABLE.to_owned(), names)));
}

/// `uv run` first installs the packages of its project, which a task cannot do.
pub(super) fn check_uv_run(process: &Process, installs: &[Install], plan: &Plan) -> Findings {
    let (start, mut findings) = (
        plan.options.start.clone().unwrap_or_default(),
        Findings::default(),
    );
    let line = process
        .args(start.entrypoint.as_deref(), &start.args)
        .join(" ");
    let is_synced = line.contains("--no-sync") || process.env.contains_key("UV_NO_SYNC");
    let has_project = |it: &Install| {
        it.tool == "uv"
            || it
                .args
                .iter()
                .any(|arg| arg == "." || arg.ends_with("pyproject.toml"))
    };

    if line.contains("uv run ") && !is_synced && !installs.iter().any(has_project) {
        let remedy =
            "it would install the packages of the project, so add 'RUN uv sync' to the Dockerfile";
        let obstacle = Table::new("uv", "").refuse("run", "run", remedy);
        findings.refuse("its command", &obstacle, &plan.options.skip);
    }
    findings
}

fn check(plan: &Plan, job: &Job) -> anyhow::Result<Report> {
    let (tools, work) = (ADAPTER.ensure_tools(job)?, Work::open(&plan.folder, job)?);
    interpreter::run(&["--check".as_ref()], &plan.options, &tools, &work, job)
}

/// Chooses the command of the image, and adds the obstacles of the one that the service runs.
fn process(plan: &mut Plan, report: &Report) -> anyhow::Result<Process> {
    let mut process = Process::default();
    (process.folder, process.programs) = (FILES_FOLDER.to_owned(), report.programs());
    process.command = vec![SERVE.to_owned()];
    process.programs.insert(SERVE.to_owned());

    accept_skipped(&mut process, plan);

    let web = match (report.has_application, report.from_procfile) {
        (true, false) => Web::Ignored,
        _ => Web::Command,
    };
    procfile::choose_command(plan, process, web, |_| true)
}
