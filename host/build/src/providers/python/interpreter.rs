//! Calls the adapter, and reads what it has left: a report, a snapshot of Python, and the files that this needs.
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;

use anyhow::Context;
use minicloud_core::image_sections::SUPPORT_FOLDER;
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::ADAPTER;
use crate::adapter::{REPORT, read_report};
use crate::cache::{Work, hex};
use crate::dockerfile::tools::Install;
use crate::findings::SKIP;
use crate::folder::Files;
use crate::providers::Tools;
use crate::{Findings, Job, Options};

/// The folder among the files of the adapter with what it has generated.
pub(super) const GENERATED: &str = "__minicloud__/";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    programs: Vec<String>,
    pub has_application: bool,
    pub from_procfile: bool,
    obstacles: Vec<Obstacle>,
    notes: Vec<String>,
}

#[derive(Deserialize)]
struct Obstacle {
    /// A package.
    subject: String,
    text: String,
}

pub(crate) struct Interpreter {
    pub report: Report,
    pub component: Vec<u8>,
    /// By their paths in the image.
    pub support: Files,
}

impl Report {
    pub(crate) fn programs(&self) -> BTreeSet<String> {
        self.programs
            .iter()
            .cloned()
            .chain(["python".to_owned()])
            .collect()
    }

    pub(crate) fn add_to(&self, findings: &mut Findings) {
        for Obstacle { subject, text } in &self.obstacles {
            let is_package =
                !subject.is_empty() && !subject.starts_with('-') && !subject.contains(' ');
            findings.obstacle(match is_package {
                true => format!("{text}; if the project runs without it, add {subject} to {SKIP}"),
                false => text.clone(),
            });
        }
        self.notes.iter().for_each(|note| findings.note(note));
    }
}

impl Interpreter {
    pub(crate) fn read(report: Report, work: &Work) -> anyhow::Result<Interpreter> {
        let generated = work.folder.join("files").join(GENERATED);
        let shown = || format!("cannot read the results in {}", work.folder.display());
        let tree = crate::programs::tree::Tree::scan(&generated).with_context(shown)?;
        let support = tree.files("/")?.into_iter();

        Ok(Interpreter {
            report,
            component: fs::read(work.folder.join("component.wasm")).with_context(shown)?,
            support: support
                .map(|(name, content)| (format!("{SUPPORT_FOLDER}/{name}"), content))
                .collect(),
        })
    }
}

pub(super) fn run(
    flags: &[&OsStr],
    options: &Options,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Report> {
    let packages = tools.folder.join("tools");
    let mut flags = [&["--tools".as_ref(), packages.as_ref()], flags].concat();
    let skipped = Vec::from_iter(options.skip.iter().map(|name| format!("--skip={name}")));
    flags.extend(skipped.iter().map(OsStr::new));

    ADAPTER.run(tools, work, job, &flags)?;
    read_report(work, REPORT)
}

/// Keeps a report without obstacles until the packages change, because each `compose up` asks for it.
pub(crate) fn check_installs(
    installs: &[Install],
    options: &Options,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Report> {
    let (file, mut hasher) = stage(installs, work)?;
    hasher.update(format!("{:?}", (&tools.folder, &options.skip, &job.args)));
    let kept = format!("report-{}.json", hex(&hasher.finalize()[..16]));
    if let Ok(report) = read_report(work, &kept) {
        return Ok(report);
    }

    let flags = ["--check".as_ref(), "--installs".as_ref(), file.as_ref()];
    let report = run(&flags, options, tools, work, job)?;
    if report.obstacles.is_empty() {
        fs::rename(work.folder.join(REPORT), work.folder.join(kept)).ok();
    }
    Ok(report)
}

pub(crate) fn build_installs(
    installs: &[Install],
    options: &Options,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Interpreter> {
    let (file, _) = stage(installs, work)?;
    let report = run(
        &["--installs".as_ref(), file.as_ref()],
        options,
        tools,
        work,
        job,
    )?;

    // Some packages fail only when they are imported.
    let mut findings = Findings::default();
    report.add_to(&mut findings);
    findings.check()?;
    Interpreter::read(report, work)
}

/// Writes the commands and their files for the adapter. Returns the path of the list, and a hash of everything.
fn stage(installs: &[Install], work: &Work) -> anyhow::Result<(std::path::PathBuf, Sha256)> {
    let (root, mut hasher) = (work.folder.join("installs"), Sha256::new());
    let shown = || format!("cannot write to {}", root.display());
    fs::create_dir_all(&root).with_context(shown)?;

    let mut list = Vec::new();
    for (number, install) in installs.iter().enumerate() {
        let own = root.join(number.to_string());
        install.manifests.write(&own).with_context(shown)?;
        for (name, content) in install.manifests.files("/")? {
            hasher.update(name);
            hasher.update(Sha256::digest(content));
        }
        list.push(serde_json::json!({
            "tool": install.tool, "root": own.to_string_lossy(), "folder": install.folder, "args": install.args,
            "program": install.program, "env": install.env,
        }));
    }

    let text = serde_json::json!({"root": root.to_string_lossy(), "installs": list}).to_string();
    hasher.update(&text);
    fs::write(root.join("list.json"), text).with_context(shown)?;
    Ok((root.join("list.json"), hasher))
}
