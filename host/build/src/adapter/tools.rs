//! Writes an adapter to the cache, and installs the tools that it pins, without their install scripts.
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, anyhow, bail};
use minicloud_bundled::write_wit_deps;
use sha2::{Digest, Sha256};

use super::Adapter;
use crate::cache::{hex, lock};
use crate::providers::Tools;
use crate::{Job, embedded};

/// It exists when the installation is complete.
const INSTALLED: &str = ".installed";
/// So many of the last lines of a failed installation are shown.
const INSTALL_LINES_SHOWN: usize = 15;

impl Adapter {
    /// The tools are in the folder of the adapter.
    pub(crate) fn ensure_tools(&self, job: &Job) -> anyhow::Result<Tools> {
        let source = format!("adapters/{}", self.folder);
        let mut hasher = Sha256::new_with_prefix(env!("CARGO_PKG_VERSION"));
        for (path, content) in embedded::files(&source) {
            hasher.update(path);
            hasher.update(Sha256::digest(content));
        }
        for library in self.libraries {
            hasher.update((library.packed)()?.digest().0);
        }

        let name = format!("{}-{}", self.folder, hex(&hasher.finalize()[..8]));
        let folder = job.cache()?.join("tools").join(name);
        let _lock = lock(&folder, job)?;
        if !folder.join(INSTALLED).exists() {
            let cannot_write = |error: io::Error| match error.kind() {
                io::ErrorKind::StorageFull => full_disk(self.language),
                _ => anyhow!(error).context(format!("cannot write to {}", folder.display())),
            };
            write(&source, &folder).map_err(cannot_write)?;
            for library in self.libraries {
                let content = (library.packed)()?.unpack();
                fs::write(folder.join(library.file), content).map_err(cannot_write)?;
            }
            install(self, &folder, job)?;
            fs::write(folder.join(INSTALLED), "").map_err(cannot_write)?;
        }
        Ok(Tools {
            folder,
            ..Tools::default()
        })
    }
}

fn write(source: &str, folder: &Path) -> io::Result<()> {
    for (path, content) in embedded::files(source) {
        let path = folder.join(path);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, content)?;
    }
    write_wit_deps(&folder.join("definitions"))
}

fn install(adapter: &Adapter, folder: &Path, job: &Job) -> anyhow::Result<()> {
    let (language, mut words) = (adapter.language, adapter.install.split(' '));
    let program = words.next().unwrap_or_default();

    let (output, writer) = io::pipe().context("cannot create a pipe")?;
    let mut child = Command::new(program)
        .args(words)
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(writer.try_clone().context("cannot create a pipe")?)
        .stderr(writer)
        .spawn()
        .map_err(|error| adapter.start_error(error))?;

    job.terminal
        .line(&format!("Installing the build tools for {language}, once"));
    let show = job.terminal.status();
    let mut lines = Vec::new();
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line).trim().to_owned();
        show(&line);
        lines.push(line);
    }
    let status = child.wait().context(program)?;
    drop(show);

    // npm only warns of a file that it cannot write.
    let mentions = |text| lines.iter().any(|line| line.contains(text));
    let is_complete = status.success() && !mentions("TAR_ENTRY_ERROR");
    if !is_complete && (mentions("ENOSPC") || mentions("[Errno 28]")) {
        return Err(full_disk(language));
    }
    if !is_complete || !passes_check(adapter, folder) {
        let first = lines.len().saturating_sub(INSTALL_LINES_SHOWN);
        job.terminal.line(&lines[first..].join("\n"));
        bail!(
            "cannot install the build tools for {language}; this needs {}, and access to its package registry",
            adapter.requirement
        );
    }
    Ok(())
}

fn full_disk(language: &str) -> anyhow::Error {
    anyhow!(
        "cannot install the build tools for {language}: the disk is full; free some space, or set MINICLOUD_CACHE_DIR to a folder on another disk"
    )
}

fn passes_check(adapter: &Adapter, folder: &Path) -> bool {
    adapter.check.is_none_or(|script| {
        let mut check = Command::new(adapter.interpreter);
        check
            .arg(folder.join(script))
            .output()
            .is_ok_and(|ran| ran.status.success())
    })
}
