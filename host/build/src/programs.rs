//! Images with programs: their files, and the shell that runs in them before they exist.
//!
//! `tree` has the files, `sandbox` lets the shell work on them, and `rehearsal` tries the command of a service.
//! `procfile` has the commands of a project without a Dockerfile.
pub(crate) mod procfile;
pub(crate) mod rehearsal;
pub(crate) mod sandbox;
mod servers;
pub(crate) mod size;
pub(crate) mod start;
pub(crate) mod tree;

use anyhow::anyhow;
use minicloud_core::image_sections::{MODES_FILE, SHELL_FILE, append_reuse, append_root};
use minicloud_shell::Process;

use crate::folder::Files;

/// `files` are below the root, and include what the adapter has generated.
pub(crate) fn image(
    mut interpreter: Vec<u8>,
    mut files: Files,
    process: &Process,
) -> anyhow::Result<Vec<u8>> {
    files.insert(SHELL_FILE.to_owned(), minicloud_bundled::shell());
    files.insert(Process::FILE.to_owned(), process.encode());
    if !process.modes.is_empty() {
        let entries = process
            .modes
            .iter()
            .map(|(path, mode)| format!("{mode:o} {path}\0"));
        files.insert(MODES_FILE.to_owned(), String::from_iter(entries).into());
    }

    append_reuse(&mut interpreter);
    append_root(&mut interpreter, &files).map_err(|reason| anyhow!("invalid image: {reason}"))?;
    size::check(interpreter.len(), &files)?;
    Ok(interpreter)
}
