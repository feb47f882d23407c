//! A JavaScript or TypeScript project: a web application or other programs, or the source of a site. `adapters/javascript` builds it.
mod package;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use minicloud_core::image_sections::{FILES_FOLDER, SUPPORT_FOLDER};
use minicloud_node_base::text_file;
use serde::Deserialize;

use super::{Project, Provider, Tools, node, site};
use crate::adapter::{self, Adapter, REPORT, read_report};
use crate::cache::Work;
use crate::private::Private;
use crate::{Job, Output, Plan, programs};
use package::Bundled;

const MANIFEST: &str = "package.json";

pub(super) const ADAPTER: Adapter = Adapter {
    language: "JavaScript",
    folder: "javascript",
    requirement: "Node.js 20.19 or later with npm",
    interpreter: "node",
    script: "build.mjs",
    install: "npm ci --ignore-scripts --omit=dev --no-audit --no-fund --loglevel http",
    // To npm, the packages for each platform are optional, so it passes over one whose download fails.
    check: Some("check-tools.mjs"),
    libraries: &[],
};

pub(super) struct JavaScript;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Report {
    /// The folder to publish.
    site: Option<PathBuf>,
    package: Option<Bundled>,
    node: Option<node::Implied>,
    obstacles: Vec<String>,
}

impl Provider for JavaScript {
    fn name(&self) -> &'static str {
        ADAPTER.language
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(MANIFEST)
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        if !project.has(MANIFEST) {
            return Ok(None);
        }

        let otherwise = match build_script(&project.folder) {
            Some(script) => format!(
                "otherwise, run 'npm run build' on this machine ({script}), and publish its output as a site"
            ),
            None => "otherwise, publish the files as a site".to_owned(),
        };
        let for_node = format!(
            "if it is a Node.js application, install it and run its script 'build' in a copy on this machine, and {}",
            node::STEP
        );
        let steps = [
            "install the build tools with npm, once",
            "install missing dependencies in node_modules, without their scripts",
            "if the project has a fetch handler, bundle its programs with the engine, and add its public files",
            &for_node,
            &otherwise,
        ];
        Ok(Some(Plan {
            needs: Some(ADAPTER.requirement),
            ..Plan::new(&JavaScript, project, MANIFEST, &steps)
        }))
    }

    fn survey(&self, plan: &mut Plan, job: &Job) -> anyhow::Result<()> {
        let report = check(&plan.folder, job)?;
        if let Some(implied) = &report.node {
            return node::survey_implied(implied, plan);
        }

        report
            .obstacles
            .iter()
            .for_each(|it| plan.findings.obstacle(it));
        plan.is_site = report.package.is_none() && report.obstacles.is_empty();
        if let Some(mut package) = report.package {
            match package.leave_out_private(&Private::of(&plan.real_folder()?)?) {
                Ok(_) => drop(package.process(plan)?),
                Err(error) => plan.findings.obstacle(error.to_string()),
            }
        }
        Ok(())
    }

    fn has_programs(&self, plan: &Plan) -> bool {
        !plan.is_site
    }

    fn install(&self, _: &Plan, job: &Job) -> anyhow::Result<Tools> {
        ADAPTER.ensure_tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let work = Work::open(&plan.folder, job)?;
        ADAPTER.run(tools, &work, job, &[])?;
        let report: Report = read_report(&work, REPORT)?;
        if let Some(implied) = &report.node {
            return node::build_implied(implied, plan, tools, &work, job);
        }
        let Some(mut package) = report.package else {
            let output = report.site.context("the adapter has built nothing")?;
            return site::image(&output, &work, &mut plan.defaults, job);
        };

        let private = Private::of(&work.project)?;
        let left_out = package.leave_out_private(&private)?;
        package.announce(&private, job);
        plan.findings = Default::default();
        let process = package.process(plan)?;
        plan.findings.notes().iter().for_each(|note| job.note(note));
        plan.findings.check()?;

        let mut files = adapter::files(&work, &private, job)?;
        files.retain(|name, _| !left_out.iter().any(|bundle| name.starts_with(bundle)));
        let files = files.into_iter().map(|(name, content)| {
            match Path::new(&name).starts_with(SUPPORT_FOLDER) {
                true => (name, content),
                false => (format!("{}/{name}", &FILES_FOLDER[1..]), content),
            }
        });

        let component = work.folder.join("component.wasm");
        let component = fs::read(&component).with_context(|| component.display().to_string())?;
        programs::image(component, files.collect(), &process).map(Output::Image)
    }

    fn generated(&self, folder: &Path) -> Vec<&'static str> {
        let mut generated = vec!["node_modules/"];
        if folder.join(MANIFEST).is_file() {
            generated.extend(["/dist/", "/build/", "/out/", "/_site/"]);
        }
        generated
    }
}

fn check(folder: &Path, job: &Job) -> anyhow::Result<Report> {
    let (tools, work) = (ADAPTER.ensure_tools(job)?, Work::open(folder, job)?);
    ADAPTER.run(&tools, &work, job, &["--check".as_ref()])?;
    read_report(&work, REPORT)
}

/// The adapter reports an invalid file.
fn build_script(folder: &Path) -> Option<String> {
    let text = text_file::read(&folder.join(MANIFEST)).ok()?;
    let manifest: serde_json::Value = serde_json::from_str(&text).ok()?;
    let script = manifest.pointer("/scripts/build")?.as_str()?;
    (!script.is_empty()).then(|| script.to_owned())
}
