//! Writes an adapter to the cache, and installs the tools that it pins, without their install scripts.
use std::fs;
use std::io::{self, BufRead, BufReader, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, bail};
use indicatif::{ProgressBar, ProgressStyle};
use minicloud_daemon::write_wit_deps;
use sha2::{Digest, Sha256};

use super::adapter::Language;
use super::cache::{hex, lock};
use crate::embedded;
use crate::terminal::output::escaped;

/// It exists when the installation is complete.
const INSTALLED: &str = ".installed";
/// So many of the last lines of a failed installation are shown.
const INSTALL_LINES_SHOWN: usize = 15;

/// Returns the folder of the adapter.
pub fn ensure(language: Language, cache: &Path) -> anyhow::Result<PathBuf> {
    let source = format!("adapters/{}", language.folder());
    let mut hasher = Sha256::new_with_prefix(env!("CARGO_PKG_VERSION"));
    for (path, content) in embedded::files(&source) {
        hasher.update(path);
        hasher.update(Sha256::digest(content));
    }

    let name = format!("{}-{}", language.folder(), hex(&hasher.finalize()[..8]));
    let folder = cache.join("tools").join(name);
    let _lock = lock(&folder)?;
    if folder.join(INSTALLED).exists() {
        return Ok(folder);
    }

    let cannot_write = || format!("cannot write to {}", folder.display());
    write(&source, &folder).with_context(cannot_write)?;
    install(language, &folder)?;
    fs::write(folder.join(INSTALLED), "").with_context(cannot_write)?;
    Ok(folder)
}

fn write(source: &str, folder: &Path) -> io::Result<()> {
    for (path, content) in embedded::files(source) {
        let path = folder.join(path);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, content)?;
    }
    write_wit_deps(&folder.join("definitions"))
}

fn install(language: Language, folder: &Path) -> anyhow::Result<()> {
    let (program, arguments) = match language {
        Language::Python => (
            "python3",
            "-m pip install --only-binary :all: --disable-pip-version-check --upgrade --target tools -r tools.txt",
        ),
        Language::JavaScript => (
            "npm",
            "ci --ignore-scripts --omit=dev --no-audit --no-fund --loglevel http",
        ),
    };

    let (output, writer) = io::pipe().context("cannot create a pipe")?;
    let mut child = Command::new(program)
        .args(arguments.split(' '))
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(writer.try_clone().context("cannot create a pipe")?)
        .stderr(writer)
        .spawn()
        .map_err(|error| language.start_error(error))?;

    let bar = progress(language);
    let mut lines = Vec::new();
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = escaped(String::from_utf8_lossy(&line).trim());
        bar.set_message(line.clone());
        lines.push(line);
    }
    let status = child.wait().context(program)?;
    bar.finish_and_clear();

    // npm only warns of a file that it cannot write.
    let mentions = |text| lines.iter().any(|line| line.contains(text));
    let is_complete = status.success() && !mentions("TAR_ENTRY_ERROR");
    if !is_complete && (mentions("ENOSPC") || mentions("[Errno 28]")) {
        bail!(
            "cannot install the build tools for {language}: the disk is full; free some space, or set MINICLOUD_CACHE_DIR to a folder on another disk"
        );
    }
    if !is_complete || !has_native_parts(language, folder) {
        let first = lines.len().saturating_sub(INSTALL_LINES_SHOWN);
        eprintln!("{}", lines[first..].join("\n"));
        bail!(
            "cannot install the build tools for {language}; this needs {}, and access to its package registry",
            language.requirement()
        );
    }
    Ok(())
}

/// To npm, the packages for each platform are optional, so it passes over one whose download fails.
fn has_native_parts(language: Language, folder: &Path) -> bool {
    let mut check = Command::new("node");
    check.arg(folder.join("check-tools.mjs"));
    language != Language::JavaScript || check.output().is_ok_and(|ran| ran.status.success())
}

/// Neither pip nor npm says how much is left, so the bar moves with the time, beside their latest line.
fn progress(language: Language) -> ProgressBar {
    eprintln!("Installing the build tools for {language}, once");
    if !io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }

    let style = ProgressStyle::with_template("[{spinner}] {elapsed} {wide_msg}");
    let frames = ["==>   ", " ==>  ", "  ==> ", "   ==>", "======"];
    let style = style.expect("the template is valid").tick_strings(&frames);
    let bar = ProgressBar::new_spinner().with_style(style);
    bar.enable_steady_tick(Duration::from_millis(150));
    bar
}
