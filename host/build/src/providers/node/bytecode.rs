//! Lets the engine of an image compile its modules, so that a task starts without parsing them.
use anyhow::{Context, ensure};
use minicloud_core::image_sections::SUPPORT_FOLDER;
use minicloud_shell::Process;

use crate::cache::Work;
use crate::folder::{self, Files};
use crate::{Job, programs};

/// The list of the modules. As the argument of `node`, it runs `adapters/javascript/node/precompile.ts`.
const LIST: &str = "precompile.json";
const OUTPUT: &str = ".bytecode";

/// No code of the project runs.
pub(super) fn add(
    files: &mut Files,
    process: &Process,
    work: &Work,
    job: &Job,
) -> anyhow::Result<()> {
    let list = format!("{SUPPORT_FOLDER}/{LIST}");
    let mut step = Process {
        command: vec!["node".to_owned(), format!("/.image/{list}")],
        folder: "/".to_owned(),
        ..Process::default()
    };
    (step.programs, step.package) = (process.programs.clone(), process.package.clone());
    let image = programs::image(minicloud_bundled::node(), files.clone(), &step)?;

    let scratch = tempfile::tempdir_in(work.folder.join("steps"));
    let scratch = scratch.context("cannot create a folder for the bytecode")?;
    let terminal = job.terminal;
    let log = move |_, line: &[u8]| terminal.line(&String::from_utf8_lossy(line));
    let running = minicloud_bundled::run_step(image, scratch.path(), &job.data_dir, log);
    let (code, root) = tokio::runtime::Handle::current().block_on(running)?;
    ensure!(code == 0, "cannot compile the modules to bytecode");

    files.remove(&list);
    for (name, content) in folder::read(&root.join(OUTPUT), job, |_| true)? {
        files.insert(format!("{SUPPORT_FOLDER}/bytecode/{name}"), content);
    }
    Ok(())
}
