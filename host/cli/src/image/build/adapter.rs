//! Builds a Python or JavaScript application with its adapter from the folder `adapters`.
//!
//! The script of an adapter leaves a component with the interpreter and the dependencies, and a folder with
//! the user's own files. See `host/decisions/0037-an-image-carries-files.md`.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fmt, fs, io};

use anyhow::{Context, anyhow, bail};
use minicloud_core::image_sections::append_reuse;

use super::cache::Work;
use super::folder::Files;
use super::private::Private;
use super::settings::WIT_VARIABLE;
use super::{folder, tools};

/// The folders of `/app` in which the adapters put what they generate.
const GENERATED: [&str; 2] = [".minicloud/", "__minicloud__/"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    Python,
    JavaScript,
}

pub enum Adapted {
    Image(Vec<u8>),
    /// The project is no server. Its build has written a site to this folder.
    Site(PathBuf),
}

pub fn build(
    language: Language,
    work: &Work,
    args: &BTreeMap<String, String>,
) -> anyhow::Result<Adapted> {
    let adapter = tools::ensure(language, &work.cache)?;
    let (program, script) = match language {
        Language::Python => ("python3", "build.py"),
        Language::JavaScript => ("node", "build.mjs"),
    };

    let mut command = Command::new(program);
    command.arg(adapter.join(script));
    command.arg("--project").arg(&work.project);
    command.arg("--work").arg(&work.folder);
    if language == Language::Python {
        command.arg("--tools").arg(adapter.join("tools"));
    }

    // The folder of a project that has changed its language can still have this file.
    let site = work.folder.join("site");
    fs::remove_file(&site).ok();

    let status = command
        .env(WIT_VARIABLE, adapter.join("definitions"))
        .envs(args)
        .current_dir(&work.project)
        .stdin(Stdio::null())
        .stdout(io::stderr())
        .status()
        .map_err(|error| language.start_error(error))?;
    if !status.success() {
        bail!("cannot build {} ({status})", work.project.display());
    }

    if let Ok(output) = fs::read_to_string(site) {
        return Ok(Adapted::Site(output.trim_end_matches('\n').into()));
    }

    let component = work.folder.join("component.wasm");
    let mut image = fs::read(&component).with_context(|| component.display().to_string())?;
    append_reuse(&mut image);
    folder::append(image, &files(language, work)?).map(Adapted::Image)
}

/// The files that the adapter has chosen, without the private ones.
fn files(language: Language, work: &Work) -> anyhow::Result<Files> {
    let private = Private::of(&work.project)?;
    if language == Language::JavaScript {
        let list = work.folder.join("imported");
        let imported = fs::read_to_string(&list).with_context(|| list.display().to_string())?;
        for path in imported.split_terminator('\0') {
            private.check_imported(Path::new(path))?;
        }
    }

    let chosen = folder::read(&work.folder.join("files"), |_| true)?;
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
        eprintln!("Leaving out {first}{more}, as .dockerignore says");
    }

    private.remove(&mut files, &work.project);
    files.append(&mut generated);
    Ok(files)
}

impl Language {
    /// The name of its adapter.
    pub fn folder(self) -> &'static str {
        match self {
            Language::Python => "python",
            Language::JavaScript => "javascript",
        }
    }

    pub fn requirement(self) -> &'static str {
        match self {
            Language::Python => "Python 3.10 or later with pip",
            Language::JavaScript => "Node.js 20.19 or later with npm",
        }
    }

    pub fn start_error(self, error: io::Error) -> anyhow::Error {
        let requirement = self.requirement();
        match error.kind() {
            io::ErrorKind::NotFound => anyhow!("to build a {self} project, install {requirement}"),
            _ => anyhow!("cannot start {requirement}: {error}"),
        }
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Language::Python => "Python",
            Language::JavaScript => "JavaScript",
        })
    }
}
