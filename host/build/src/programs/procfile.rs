//! Chooses the command of an image without a Dockerfile. The name of each line of a `Procfile` becomes a command too.
use std::path::Path;

use anyhow::{Context as _, bail};
use minicloud_core::image_sections::FILES_FOLDER;
use minicloud_node_base::text_file;
use minicloud_shell::{Process, path};

use super::rehearsal::rehearse;
use super::sandbox::Files;
use super::start::Start;
use crate::dockerfile::Context;
use crate::{Findings, Plan};

/// The command of a Procfile reads its port from a variable, and runs behind a proxy.
const VARIABLES: [(&str, &str); 2] = [("PORT", "80"), ("FORWARDED_ALLOW_IPS", "*")];

/// What the line `web` means for the command that the build has found.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Web {
    /// The settings of the project name another application.
    Ignored,
    /// It replaces that command.
    Command,
}

/// Adds the findings about the command that the service runs. `is_added` says whether the image has a file.
pub(crate) fn choose_command(
    plan: &mut Plan,
    mut process: Process,
    web: Web,
    is_added: impl Fn(&str) -> bool,
) -> anyhow::Result<Process> {
    read(&plan.folder, &mut process, &mut plan.findings)?;

    let start = plan.options.start.as_ref();
    let has_command = start.is_some_and(Start::has_command);
    let line = process.lines.get("web").filter(|_| web != Web::Ignored);
    if line.is_none() && !has_command {
        return Ok(process);
    }

    let mut files = Files::default();
    for (name, entry) in Context::read(&plan.real_folder()?)?.tree.below("/") {
        if is_added(name) {
            (files.tree).insert(&path::resolve(FILES_FOLDER, name), entry.clone())?;
        }
    }
    if let Some(line) = line {
        process.command = Process::shell_form(line);
    }

    let tried = rehearse(&process, files, start).findings;
    plan.findings.extend(&tried);
    Ok(process)
}

pub(crate) fn read(
    folder: &Path,
    process: &mut Process,
    findings: &mut Findings,
) -> anyhow::Result<()> {
    let path = folder.join("Procfile");
    if !path.is_file() {
        return Ok(());
    }

    let text = text_file::read(&path).with_context(|| path.display().to_string())?;
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        match line.split_once(':') {
            _ if line.is_empty() || line.starts_with('#') => {}
            Some((name, command)) => {
                process
                    .lines
                    .insert(name.trim().to_owned(), command.trim().to_owned());
            }
            None => bail!("Procfile:{number}: invalid line: use NAME: COMMAND"),
        }
    }

    for name in process.lines.keys().filter(|name| *name != "web") {
        findings.list(
            "these lines of the Procfile run only as the command of a service, or of 'compose run'",
            name,
        );
    }
    (process.env).extend(VARIABLES.map(|(name, value)| (name.to_owned(), value.to_owned())));
    Ok(())
}
