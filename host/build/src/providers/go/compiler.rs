//! Turns one program into a component, with the user's Go and the program in `adapters/go/build`.
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, bail, ensure};
use serde::Deserialize;

use crate::adapter::Adapter;
use crate::cache::Work;
use crate::dockerfile::go::Compilation;
use crate::dockerfile::go::packages::OLDEST;
use crate::programs::tree::on_disk;
use crate::providers::Tools;
use crate::{Findings, Job, Options, componentize};

pub(super) const ADAPTER: Adapter = Adapter {
    language: "Go",
    folder: "go",
    requirement: "Go 1.26 or 1.27",
    interpreter: "go",
    script: "builder",
    install: "go build -buildvcs=false -mod=mod -o builder ./build",
    check: None,
    libraries: &[],
};
/// The newest release with which the overlay was tested.
const NEWEST: &str = "1.27";

#[derive(Deserialize)]
struct Report {
    #[serde(default)]
    obstacles: Vec<String>,
    #[serde(default)]
    notes: Vec<String>,
}

pub(crate) fn tools(job: &Job) -> anyhow::Result<Tools> {
    let asked = command("go", &["env", "GOVERSION"], "/".as_ref(), "/".as_ref()).output();
    let version = match asked {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("to build a Go project, install {}", ADAPTER.requirement)
        }
        other => String::from_utf8_lossy(&other.context("cannot start Go")?.stdout).into_owned(),
    };

    let (version, release) = (version.trim(), release_of(&version));
    ensure!(
        release >= release_of(OLDEST),
        "this machine has {version}, to which minicloud cannot add a network: install {}",
        ADAPTER.requirement
    );
    if release > release_of(NEWEST) {
        job.warn(&format!(
            "minicloud is tested with {}, and not with {version}",
            ADAPTER.requirement
        ));
    }
    ADAPTER.ensure_tools(job)
}

/// Prepares a command that runs Go in a folder of a stage, which is at `root`.
pub(crate) fn command(
    program: impl AsRef<OsStr>,
    args: &[impl AsRef<OsStr>],
    folder: &Path,
    root: &Path,
) -> Command {
    let mut inside = folder.ancestors().take_while(|it| it.starts_with(root));
    let workspace = inside.find_map(|it| Some(it.join("go.work")).filter(|it| it.is_file()));

    let mut command = Command::new(program);
    command.args(args).current_dir(folder).env("PWD", folder);
    command.env("GOWORK", workspace.unwrap_or("off".into()));
    // A release that Go downloads lies in its cache of modules, for which it accepts no overlay.
    command.env("GOTOOLCHAIN", "local").env("GO111MODULE", "on");
    command
}

pub(super) fn compile(
    compilation: &Compilation,
    options: &Options,
    tools: &Tools,
    work: &Work,
    job: &Job,
) -> anyhow::Result<Vec<u8>> {
    let Compilation {
        target,
        build,
        tree,
    } = compilation;
    job.terminal.line(&format!("Compiling {}", target.name));

    let (root, scratch) = (work.folder.join("stage"), work.folder.join("scratch"));
    let (folder, output) = (on_disk(&root, &build.folder), scratch.join("program.wasm"));
    let request = serde_json::json!({
        "adapter": tools.folder, "work": scratch, "folder": folder, "output": output,
        "package": target.package, "is_test": build.is_test(), "tags": build.tags, "flags": build.flags,
        "has_cgo": build.has_cgo, "skip": options.skip,
    });
    let prepare = || {
        fs::remove_dir_all(&scratch).ok();
        fs::create_dir_all(&scratch)?;
        tree.write(&root)?;
        fs::write(scratch.join("request.json"), request.to_string())?;
        File::open(scratch.join("request.json"))
    };
    let input = prepare().with_context(|| format!("cannot write to {}", work.folder.display()))?;

    let mut builder = command(tools.folder.join(ADAPTER.script), &[""; 0], &folder, &root);
    builder.envs(&build.variables);
    let ran = builder.stdin(input).stderr(Stdio::inherit()).output();
    let ran = ran.context("cannot start the build for Go")?;
    let report: Report = serde_json::from_slice(&ran.stdout)
        .with_context(|| format!("cannot compile {} ({})", target.name, ran.status))?;

    let mut findings = Findings::default();
    report.obstacles.iter().for_each(|it| findings.obstacle(it));
    report.notes.iter().for_each(|note| job.note(note));
    findings.check()?;

    let read = |path: &Path| fs::read(path).with_context(|| path.display().to_string());
    let (module, wit) = (read(&output)?, read(&tools.folder.join("wit/program.wit"))?);
    let converting = componentize::for_world(&module, &wit, &job.data_dir);
    tokio::runtime::Handle::current().block_on(converting)
}

/// Returns 26 for `go1.26.3`, and 0 for a text without such a number.
fn release_of(version: &str) -> u32 {
    let rest = version.split_once("1.").map_or("", |it| it.1);
    let digits = rest.split(|c: char| !c.is_ascii_digit()).next();
    digits.and_then(|it| it.parse().ok()).unwrap_or(0)
}
