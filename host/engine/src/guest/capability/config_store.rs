//! `wasi:config/store`: the configs of a task as text, for components that do not read them as
//! files.
//!
//! The key of a config is its path without the leading slash. If the config has no target, that is
//! its name.
//!
//! Secrets are available only as files. A component that reads all settings, and may log them, does
//! not receive any secret.
use std::collections::BTreeMap;

use wasmtime::component::{ComponentType, Linker, LinkerInstance, Lower};

use crate::guest::store::GuestState;
use crate::spec::{GuestFile, GuestFileKind};

/// The names that the interface has had. Its functions are the same, but the linker treats no draft as
/// compatible with another version.
const INTERFACES: &[&str] = &[
    "wasi:config/store@0.2.0-rc.1",
    "wasi:config/store@0.2.0-draft",
    "wasi:config/store@0.2.0-draft-2024-09-27",
    "wasi:config/runtime@0.2.0-draft",
];

/// The configs of a task by key. `None` stands for a config that is not text.
pub(crate) type Settings = BTreeMap<String, Option<String>>;

#[derive(ComponentType, Lower)]
#[component(variant)]
enum Error {
    #[component(name = "upstream")]
    #[expect(
        dead_code,
        reason = "the interface defines it, but reading a config never fails in this way"
    )]
    Upstream(String),
    #[component(name = "io")]
    Io(String),
}

/// Returns the configs among the files of a task.
pub(crate) fn settings(files: &[GuestFile]) -> Settings {
    let mut settings = Settings::new();
    for file in files {
        if file.kind == GuestFileKind::Config {
            let key = file.path.trim_start_matches('/').to_owned();
            let text = String::from_utf8(file.content.to_vec()).ok();
            settings.insert(key, text);
        }
    }
    settings
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    for interface in INTERFACES {
        add_functions(linker.instance(interface)?)?;
    }
    Ok(())
}

fn add_functions(mut store: LinkerInstance<GuestState>) -> wasmtime::Result<()> {
    store.func_wrap("get", |store, (key,): (String,)| {
        let value = match store.data().settings().get(&key) {
            None => Ok(None),
            Some(Some(text)) => Ok(Some(text.clone())),
            Some(None) => Err(Error::Io(format!(
                "config '{key}' is not text: read it as the file /{key}"
            ))),
        };
        Ok((value,))
    })?;

    store.func_wrap("get-all", |store, (): ()| {
        let mut texts = Vec::new();
        for (key, text) in store.data().settings() {
            if let Some(text) = text {
                texts.push((key.clone(), text.clone()));
            }
        }
        Ok((Ok::<Vec<(String, String)>, Error>(texts),))
    })
}
