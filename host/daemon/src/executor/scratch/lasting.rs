//! The folders of tasks that keep their files when they restart, as the containers of Docker Compose do.
//!
//! A folder belongs to a slot of a service, and to one template. It outlasts its tasks and the process of the node. It
//! is removed when the slot gets a task with another template, or when the service is removed.
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::id::ServiceId;
use minicloud_core::view::{AssignedTask, NodeView};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};

use super::{Removals, remove};

pub(super) struct LastingFolders {
    top: PathBuf,
    removals: Removals,
    /// By their names, `SERVICE-SLOT-TEMPLATE-TASK`. The first task keeps a new folder apart from one that is being removed.
    all: Mutex<BTreeMap<String, Arc<Lasting>>>,
}

/// Once it is obsolete, the folder is removed when its last task has ended.
pub(super) struct Lasting {
    pub folder: PathBuf,
    is_obsolete: AtomicBool,
    removals: Removals,
}

impl LastingFolders {
    pub(super) fn open(top: PathBuf, removals: &Removals) -> LastingFolders {
        let folders = LastingFolders {
            top,
            removals: removals.clone(),
            all: Mutex::default(),
        };
        for entry in std::fs::read_dir(&folders.top)
            .into_iter()
            .flatten()
            .flatten()
        {
            let name = entry.file_name().to_string_lossy().into_owned();
            folders
                .all
                .lock()
                .insert(name.clone(), folders.named(&name));
        }
        folders
    }

    pub(super) async fn take(&self, assigned: &AssignedTask) -> Arc<Lasting> {
        let template =
            serde_json::to_vec(&assigned.template).expect("a template has only text as keys");
        let hash = u64::from_be_bytes(
            *Sha256::digest(template)
                .first_chunk()
                .expect("a hash has 32 bytes"),
        );
        let of_slot = format!("{}-{}-", assigned.service, assigned.slot);
        let own = format!("{of_slot}{hash:016x}-");

        self.remove_those(|name| name.starts_with(&of_slot) && !name.starts_with(&own));
        let lasting = {
            let mut all = self.all.lock();
            let found = all
                .range(own.clone()..)
                .next()
                .filter(|(name, _)| name.starts_with(&own));
            let name =
                found.map_or_else(|| format!("{own}{}", assigned.id), |(name, _)| name.clone());
            all.entry(name.clone())
                .or_insert_with(|| self.named(&name))
                .clone()
        };

        // The engine gives the folders of `tmpfs` numbers as names, and they begin empty.
        let folder = lasting.folder.clone();
        let clear = move || {
            for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
                if entry.file_name().to_string_lossy().parse::<usize>().is_ok() {
                    remove(&entry.path());
                }
            }
        };
        tokio::task::spawn_blocking(clear).await.ok();
        lasting
    }

    pub(super) fn keep_those_of(&self, view: &NodeView) {
        self.remove_those(|name| {
            let service = name
                .split('-')
                .next()
                .and_then(|id| id.parse::<ServiceId>().ok());
            service.is_some_and(|service| !view.routes.services.contains_key(&service))
        });
    }

    fn remove_those(&self, is_obsolete: impl Fn(&str) -> bool) {
        for (_, lasting) in self.all.lock().extract_if(.., |name, _| is_obsolete(name)) {
            lasting.is_obsolete.store(true, Ordering::Relaxed);
        }
    }

    fn named(&self, name: &str) -> Arc<Lasting> {
        Arc::new(Lasting {
            folder: self.top.join(name),
            is_obsolete: AtomicBool::new(false),
            removals: self.removals.clone(),
        })
    }
}

impl Drop for Lasting {
    fn drop(&mut self) {
        if *self.is_obsolete.get_mut() {
            self.removals.push(std::mem::take(&mut self.folder));
        }
    }
}
