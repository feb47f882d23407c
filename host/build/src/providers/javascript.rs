//! A JavaScript or TypeScript project: a web application, or the source of a site. `adapters/javascript` builds it.
use std::fs;
use std::path::Path;

use anyhow::Context;
use minicloud_node_base::text_file;

use super::{Project, Provider, Tools, site};
use crate::adapter::{self, Adapter};
use crate::cache::Work;
use crate::private::Private;
use crate::{Job, Output, Plan};

const MANIFEST: &str = "package.json";

const ADAPTER: Adapter = Adapter {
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

pub struct JavaScript;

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
        let steps = [
            "install the build tools with npm, once",
            "install missing dependencies in node_modules, without their scripts",
            "if the project has a server, bundle it with the engine, and add its public files",
            &otherwise,
        ];
        Ok(Some(Plan {
            needs: Some(ADAPTER.requirement),
            ..Plan::new(&JavaScript, project, MANIFEST, &steps)
        }))
    }

    fn install(&self, _: &Plan, job: &Job) -> anyhow::Result<Tools> {
        ADAPTER.ensure_tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let work = Work::open(&plan.folder, job)?;
        ADAPTER.run(tools, &work, job, &[])?;
        if let Ok(output) = fs::read_to_string(work.folder.join("site")) {
            let output = Path::new(output.trim_end_matches('\n'));
            return site::image(output, &work, &mut plan.defaults, job);
        }

        let (private, list) = (Private::of(&work.project)?, work.folder.join("imported"));
        let imported = fs::read_to_string(&list).with_context(|| list.display().to_string())?;
        for path in imported.split_terminator('\0') {
            private.check_imported(Path::new(path))?;
        }
        adapter::image(&work, &private, job)
    }

    fn generated(&self, folder: &Path) -> Vec<&'static str> {
        let mut generated = vec!["node_modules/"];
        if folder.join(MANIFEST).is_file() {
            generated.extend(["/dist/", "/build/", "/out/", "/_site/"]);
        }
        generated
    }
}

/// The adapter reports an invalid file.
fn build_script(folder: &Path) -> Option<String> {
    let text = text_file::read(&folder.join(MANIFEST)).ok()?;
    let manifest: serde_json::Value = serde_json::from_str(&text).ok()?;
    let script = manifest.pointer("/scripts/build")?.as_str()?;
    (!script.is_empty()).then(|| script.to_owned())
}
