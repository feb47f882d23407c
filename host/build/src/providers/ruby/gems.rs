//! Runs the installer of the adapter, which follows the commands `gem` and `bundle` of a Dockerfile.
use std::fs;
use std::path::PathBuf;

use anyhow::Context as _;
use serde::Deserialize;

use super::ADAPTER;
use crate::adapter::read_report;
use crate::cache::Work;
use crate::dockerfile::ruby::Install;
use crate::providers::Tools;
use crate::{Findings, Job, Options};

#[derive(Deserialize)]
pub(super) struct Report {
    obstacles: Vec<String>,
    notes: Vec<String>,
    /// Those of the gems.
    pub programs: Vec<String>,
}

pub(super) fn install(
    installs: &[Install],
    options: &Options,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Report> {
    let request = serde_json::json!({ "installs": installs, "skip": options.skip });
    let prepare = || {
        let stages = work.folder.join("stages");
        fs::remove_dir_all(&stages).ok();
        fs::create_dir_all(&stages)?;
        for (index, install) in installs.iter().enumerate() {
            install.manifests.write(&stages.join(index.to_string()))?;
        }
        fs::write(work.folder.join("request.json"), request.to_string())
    };
    prepare().with_context(|| format!("cannot write to {}", work.folder.display()))?;

    ADAPTER.run(tools, work, job, &[])?;
    read_report(work, "out/report.json")
}

/// Where [`install`] leaves the gems and their manifest.
pub(super) fn folder(work: &Work) -> PathBuf {
    work.folder.join("out/files")
}

impl Report {
    pub(super) fn findings(&self) -> Findings {
        let mut findings = Findings::default();
        self.obstacles.iter().for_each(|it| findings.obstacle(it));
        self.notes.iter().for_each(|it| findings.note(it));
        findings
    }
}
