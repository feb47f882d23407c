//! A ready component, a core module, or their text.
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use super::{Project, Provider, Tools};
use crate::settings::{SETTINGS_FILE, Settings};
use crate::{Job, Output, Plan};

const STEP: &str = "use the file; convert text or a core module to a component";

pub(super) struct Component;

impl Provider for Component {
    fn name(&self) -> &'static str {
        "WebAssembly"
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        Ok(match &ready_files(&project.folder)?[..] {
            [name] => Some(Plan::new(&Component, project, name, &[STEP])),
            _ => None,
        })
    }

    fn build(&self, plan: &mut Plan, _: &Tools, _: &Job) -> anyhow::Result<Output> {
        Ok(Output::File(plan.folder.join(&plan.sign)))
    }
}

/// A file that the user has named gets no settings from its folder.
pub(super) fn of_file(path: &Path) -> Plan {
    let project = Project {
        folder: path.parent().unwrap_or(path).to_owned(),
        settings: Settings::default(),
        options: Default::default(),
    };
    let name = path.file_name().unwrap_or_default();
    Plan::new(&Component, &project, name, &[STEP])
}

pub(super) fn check_not_several(folder: &Path) -> anyhow::Result<()> {
    let files = ready_files(folder)?;
    if files.len() > 1 {
        let names = Vec::from_iter(files.iter().map(|name| name.to_string_lossy())).join(", ");
        bail!(
            "several components in {}: use the path of one of them ({names}), or add a {SETTINGS_FILE}",
            folder.display()
        );
    }
    Ok(())
}

/// The names of the `.wasm` and `.wat` files in a directory.
fn ready_files(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let shown = || folder.display().to_string();
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).with_context(shown)? {
        let name = PathBuf::from(entry.with_context(shown)?.file_name());
        let is_component = name
            .extension()
            .is_some_and(|extension| extension == "wasm" || extension == "wat");
        if is_component && folder.join(&name).is_file() {
            found.push(name);
        }
    }
    found.sort();
    Ok(found)
}
