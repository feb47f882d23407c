//! A Python web application. `adapters/python` builds it.
use std::path::Path;

use super::{Project, Provider, Tools};
use crate::adapter::{self, Adapter};
use crate::cache::Work;
use crate::private::Private;
use crate::{Job, Output, Plan};

const SIGNS: [&str; 2] = ["pyproject.toml", "requirements.txt"];

const ADAPTER: Adapter = Adapter {
    language: "Python",
    folder: "python",
    requirement: "Python 3.10 or later with pip",
    interpreter: "python3",
    script: "build.py",
    install: "python3 -m pip install --only-binary :all: --disable-pip-version-check --upgrade --target tools -r tools.txt",
    check: None,
};

pub struct Python;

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

    fn install(&self, _: &Plan, job: &Job) -> anyhow::Result<Tools> {
        ADAPTER.ensure_tools(job)
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let work = Work::open(&plan.folder, job)?;
        let packages = tools.folder.join("tools");
        ADAPTER.run(tools, &work, job, &["--tools".as_ref(), packages.as_ref()])?;

        adapter::image(&work, &Private::of(&work.project)?, job)
    }

    fn generated(&self, _: &Path) -> Vec<&'static str> {
        vec!["__pycache__/", "*.egg-info/"]
    }
}
