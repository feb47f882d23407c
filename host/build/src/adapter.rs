//! Runs an adapter from the folder `adapters`, for the providers of interpreted languages.
//!
//! The script of an adapter leaves a component with the interpreter and the dependencies, and a folder with
//! the user's own files. See `host/decisions/0037-an-image-carries-files.md`.
mod tools;

use std::ffi::OsStr;
use std::process::{Command, Stdio};
use std::{fs, io};

use anyhow::{Context, anyhow, bail};
use minicloud_bundled::Packed;
use serde::de::DeserializeOwned;

use crate::Job;
use crate::cache::Work;
use crate::folder::{self, Files};
use crate::private::Private;
use crate::providers::Tools;
use crate::settings::WIT_VARIABLE;

/// What an adapter has found out, in its work folder.
pub(crate) const REPORT: &str = "report.json";
/// The folders of `/app` in which the adapters put what they generate.
const GENERATED: [&str; 2] = [".minicloud/", "__minicloud__/"];

pub(crate) struct Adapter {
    pub language: &'static str,
    /// Its name in `adapters`.
    pub folder: &'static str,
    pub requirement: &'static str,
    pub interpreter: &'static str,
    pub script: &'static str,
    /// The command that installs its tools, without their install scripts.
    pub install: &'static str,
    /// A script that fails if the installation is incomplete.
    pub check: Option<&'static str>,
    pub libraries: &'static [Library],
}

/// A guest that is written to the folder of an adapter.
pub(crate) struct Library {
    pub file: &'static str,
    pub packed: fn() -> anyhow::Result<Packed>,
}

impl Adapter {
    pub(crate) fn run(
        &self,
        tools: &Tools,
        work: &Work,
        job: &Job,
        options: &[&OsStr],
    ) -> anyhow::Result<()> {
        let mut command = Command::new(self.interpreter);
        command.arg(tools.folder.join(self.script));
        command.arg("--project").arg(&work.project);
        command.arg("--work").arg(&work.folder).args(options);

        let status = command
            .env(WIT_VARIABLE, tools.folder.join("definitions"))
            .envs(&job.args)
            .current_dir(&work.project)
            .stdin(Stdio::null())
            .stdout(io::stderr())
            .status()
            .map_err(|error| self.start_error(error))?;
        if !status.success() {
            bail!("cannot build {} ({status})", work.project.display());
        }
        Ok(())
    }

    fn start_error(&self, error: io::Error) -> anyhow::Error {
        let (language, requirement) = (self.language, self.requirement);
        match error.kind() {
            io::ErrorKind::NotFound => {
                anyhow!("to build a {language} project, install {requirement}")
            }
            _ => anyhow!("cannot start {requirement}: {error}"),
        }
    }
}

pub(crate) fn read_report<T: DeserializeOwned>(work: &Work, name: &str) -> anyhow::Result<T> {
    let path = work.folder.join(name);
    let shown = || path.display().to_string();
    serde_json::from_slice(&fs::read(&path).with_context(shown)?).with_context(shown)
}

/// The files that the adapter has chosen, without the private ones.
pub(crate) fn files(work: &Work, private: &Private, job: &Job) -> anyhow::Result<Files> {
    let chosen = folder::read(&work.folder.join("files"), job, |_| true)?;
    let (mut generated, mut files): (Files, Files) = chosen
        .into_iter()
        .partition(|(name, _)| GENERATED.iter().any(|folder| name.starts_with(folder)));

    let mut ignored = Vec::new();
    files.retain(|name, _| {
        let path = work.project.join(name);
        let real = path.canonicalize().unwrap_or_else(|_| path.clone());
        let is_ignored = [path, real]
            .iter()
            .any(|path| private.dockerignore.ignores(private.relative(path)));
        ignored.extend(is_ignored.then(|| name.clone()));
        !is_ignored
    });
    // Docker may have generated such a folder as `public` during its build.
    if let [first, others @ ..] = &ignored[..] {
        let more = match others.len() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        job.terminal
            .line(&format!("Leaving out {first}{more}, as .dockerignore says"));
    }

    private.remove(&mut files, &work.project, job);
    files.append(&mut generated);
    Ok(files)
}
