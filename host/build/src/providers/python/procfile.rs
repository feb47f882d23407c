//! Reads a `Procfile`. The name of each line becomes a command of the image.
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_node_base::text_file;
use minicloud_shell::Process;

use crate::Findings;

/// The command of a Procfile reads its port from a variable, and runs behind a proxy.
const VARIABLES: [(&str, &str); 2] = [("PORT", "80"), ("FORWARDED_ALLOW_IPS", "*")];

pub fn read(folder: &Path, process: &mut Process, findings: &mut Findings) -> anyhow::Result<()> {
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
