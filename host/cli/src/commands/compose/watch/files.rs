//! Finds the rules whose files have changed.
//!
//! An event of the kernel only says "look again". What has changed follows from a comparison with the last
//! look, so no change is lost if events are, and a file that is written with the same content is no change.
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use notify::{Event, RecommendedWatcher, RecursiveMode, Watcher};
use sha2::{Digest, Sha256};
use tokio::sync::Notify;
use tokio::time::timeout;

use super::rules::{Changes, Rule};

/// The maximum number of files that one rule of `compose watch` covers.
const WATCHED_FILES_MAX: usize = 100_000;
/// Of a larger file, only the size and the time are compared.
const WATCHED_CONTENT_BYTES_MAX: u64 = 1 << 20;
/// An editor saves a file in several steps. The look waits for a pause of this length.
const WATCH_QUIET_TIME: Duration = Duration::from_millis(10);
/// The number of such waits after which the look happens anyway.
const WATCH_QUIET_WAITS_MAX: usize = 50;
/// The interval of looks without an event, for file systems that send none.
const WATCH_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A file that changes during so many updates in a row is probably written by the build.
const WATCH_RESTLESS_UPDATES: u32 = 3;

pub(super) struct Watched {
    rules: Vec<(Rule, Listing)>,
    /// `None` if the kernel has no room for a watcher.
    watcher: Option<RecommendedWatcher>,
    /// With their inodes, because a folder can be replaced.
    folders: BTreeSet<(PathBuf, u64)>,
    event: Arc<Notify>,
    /// The files that have changed during the last updates, with the number of these updates in a row.
    restless: BTreeMap<PathBuf, u32>,
}

type Listing = BTreeMap<PathBuf, Version>;

#[derive(Clone, Copy, PartialEq, Eq)]
struct Version {
    /// The inode, the size and the time of the last change.
    status: (u64, u64, i64, i64),
    content: Option<[u8; 32]>,
}

impl Watched {
    pub(super) fn new(rules: Vec<Rule>) -> anyhow::Result<Watched> {
        let event = Arc::new(Notify::new());
        let wake = event.clone();
        let watcher = notify::recommended_watcher(move |event: notify::Result<Event>| {
            if !event.is_ok_and(|event| event.kind.is_access()) {
                wake.notify_one();
            }
        });

        let mut watched = Watched {
            rules: Vec::from_iter(rules.into_iter().map(|rule| (rule, Listing::new()))),
            watcher: watcher.ok(),
            folders: BTreeSet::new(),
            event,
            restless: BTreeMap::new(),
        };
        watched.look(&mut Changes::new());

        for (rule, listing) in &watched.rules {
            if listing.len() >= WATCHED_FILES_MAX {
                let path = rule.path.display();
                bail!("{path} has too many files to watch; ignore some in 'develop.watch'");
            }
        }
        Ok(watched)
    }

    /// Waits for a change, and adds what it calls for.
    pub(super) async fn wait_for(&mut self, changes: &mut Changes) {
        let during_update = self.look(changes);
        self.warn_of_loop(during_update);
        if !self.restless.is_empty() {
            return;
        }

        loop {
            timeout(WATCH_POLL_INTERVAL, self.event.notified())
                .await
                .ok();
            for _ in 0..WATCH_QUIET_WAITS_MAX {
                if timeout(WATCH_QUIET_TIME, self.event.notified())
                    .await
                    .is_err()
                {
                    break;
                }
            }
            if !self.look(changes).is_empty() {
                return;
            }
        }
    }

    /// The file is not ignored, because a person who keeps saving it looks the same.
    fn warn_of_loop(&mut self, changed: BTreeSet<PathBuf>) {
        let before = std::mem::take(&mut self.restless);
        for file in changed {
            let updates = before.get(&file).map_or(1, |count| count.saturating_add(1));
            self.restless.insert(file, updates);
        }

        let mut files = self.restless.iter();
        if let Some((file, _)) = files.find(|(_, updates)| **updates == WATCH_RESTLESS_UPDATES) {
            eprintln!(
                "warning: {} changes during each build; if the build writes it, add it to .gitignore or to 'ignore' in 'develop.watch', and start again",
                file.display()
            );
        }
    }

    /// Returns the files that are new, changed or gone.
    fn look(&mut self, changes: &mut Changes) -> BTreeSet<PathBuf> {
        let (mut changed, mut folders) = (BTreeSet::new(), BTreeSet::new());
        for (rule, old) in &mut self.rules {
            let new = list(rule, old, &mut folders);
            let differs = |path: &&PathBuf| match (old.get(*path), new.get(*path)) {
                (Some(old), Some(new)) => {
                    old != new && (old.content.is_none() || old.content != new.content)
                }
                _ => true,
            };

            for path in old.keys().chain(new.keys()).filter(differs) {
                let action = changes.entry(rule.service.clone()).or_default();
                action.rebuild |= rule.action.rebuild;
                action.restart |= rule.action.restart;
                changed.insert(path.clone());
            }
            *old = new;
        }

        // A folder that cannot be watched is still polled.
        if let Some(watcher) = &mut self.watcher {
            for (folder, _) in folders.difference(&self.folders) {
                watcher.watch(folder, RecursiveMode::NonRecursive).ok();
            }
        }
        self.folders = folders;
        changed
    }
}

/// Files can vanish at any time, so errors only leave them out.
fn list(rule: &Rule, old: &Listing, folders: &mut BTreeSet<(PathBuf, u64)>) -> Listing {
    let mut listing = Listing::new();
    let mut add_folder = |folder: &Path| {
        if let Ok(metadata) = fs::metadata(folder) {
            folders.insert((folder.to_owned(), metadata.ino()));
        }
    };

    if !rule.path.is_dir() {
        add_folder(rule.path.parent().unwrap_or(&rule.path));
        listing.extend(version(&rule.path, old).map(|found| (rule.path.clone(), found)));
        return listing;
    }

    let mut waiting = vec![rule.path.clone()];
    while let Some(folder) = waiting.pop().filter(|_| listing.len() < WATCHED_FILES_MAX) {
        add_folder(&folder);
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                waiting.extend(rule.enters(&path).then_some(path));
            } else if rule.covers(&path) {
                listing.extend(version(&path, old).map(|found| (path, found)));
            }
        }
    }
    listing
}

fn version(file: &Path, old: &Listing) -> Option<Version> {
    let found = fs::metadata(file).ok().filter(fs::Metadata::is_file)?;
    let status = (found.ino(), found.len(), found.ctime(), found.ctime_nsec());
    if let Some(old) = old.get(file).filter(|old| old.status == status) {
        return Some(*old);
    }

    let content = (found.len() <= WATCHED_CONTENT_BYTES_MAX).then(|| fs::read(file).ok());
    let content = content.flatten().map(|bytes| Sha256::digest(bytes).into());
    Some(Version { status, content })
}
