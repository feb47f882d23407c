//! The components in memory. Each is loaded once, even if several callers ask for it at the same time.
//!
//! An image with additions has two entries: its own, and one for its code, which other images share.
use std::collections::HashMap;
use std::sync::Arc;

use minicloud_core::spec::Digest;
use parking_lot::Mutex;
use tokio::sync::{OnceCell, oneshot};

use super::image::{self, Code, Further, Image};
use super::loader::{EngineStats, Loader};
use crate::error::EngineError;
use crate::guest::component::{Additions, Component};
use crate::limits::{COMPONENTS_LOADED_MAX, IMAGES_UNUSED_LOADED_MAX, LOADER_STACK_BYTES};
use crate::spec::ComponentSource;

pub(crate) struct Components {
    loader: Loader,
    loaded: Mutex<Loaded>,
}

#[derive(Default)]
struct Loaded {
    entries: HashMap<Digest, Entry>,
    /// The number of look-ups so far.
    uses: u64,
}

#[derive(Default)]
struct Entry {
    /// The value of `Loaded::uses` at the last look-up of this component.
    last_use: u64,
    cell: Arc<OnceCell<Component>>,
}

/// What the first look at an image yields.
enum Opened {
    Plain(Component),
    Extended(Code, Additions, Option<Box<Further>>),
}

impl Components {
    pub(crate) fn new(loader: Loader) -> Arc<Components> {
        let loaded = Mutex::default();
        Arc::new(Components { loader, loaded })
    }

    pub(crate) fn stats(&self) -> EngineStats {
        self.loader.stats()
    }

    pub(crate) async fn load(
        self: &Arc<Self>,
        digest: Digest,
        source: ComponentSource,
    ) -> Result<Component, EngineError> {
        let cell = self.loaded.lock().cell(digest);
        let load = async || match self.open(digest, source).await? {
            Opened::Plain(component) => Ok(component),
            Opened::Extended(code, mut additions, further) => {
                if let Some(Further { shell, programs }) = further.map(|it| *it) {
                    additions.shell = Some(self.load_code(shell).await?);
                    for (name, code) in programs {
                        additions.programs.insert(name, self.load_code(code).await?);
                    }
                }
                Ok(self.load_code(code).await?.extended(digest, additions))
            }
        };
        cell.get_or_try_init(load).await.cloned()
    }

    /// Makes sure that the cache has all code of an image.
    pub(crate) async fn compile(
        self: &Arc<Self>,
        digest: Digest,
        source: ComponentSource,
    ) -> Result<(), EngineError> {
        let mut codes = Vec::new();
        if let Opened::Extended(code, _, further) = self.open(digest, source).await? {
            codes.push(code);
            if let Some(Further { shell, programs }) = further.map(|it| *it) {
                codes.push(shell);
                codes.extend(programs.into_values());
            }
        }

        self.on_own_thread(move |loader, check_wanted| {
            for code in codes.iter().filter(|code| !loader.is_cached(code.digest)) {
                loader.load(code.digest, || check_wanted().map(|()| code.bytes()))?;
                loader.check_cached(code.digest)?;
            }
            match codes.is_empty() {
                true => loader.check_cached(digest),
                false => Ok(()),
            }
        })
        .await
    }

    /// Reads the source only if the cache has no code for its digest.
    async fn open(
        self: &Arc<Self>,
        digest: Digest,
        source: ComponentSource,
    ) -> Result<Opened, EngineError> {
        self.on_own_thread(move |loader, check_wanted| {
            if loader.is_cached(digest) {
                let read = || check_wanted().and_then(|()| image::read(digest, &source));
                let component = loader.load(digest, || Ok(read()?.to_vec()))?;
                return Ok(Opened::Plain(component));
            }

            check_wanted()?;
            match Image::open(digest, &source)? {
                Image::Extended(code, added, more) => Ok(Opened::Extended(code, added, more)),
                Image::Plain(bytes) => {
                    let read = || check_wanted().map(|()| bytes.to_vec());
                    loader.load(digest, read).map(Opened::Plain)
                }
            }
        })
        .await
    }

    async fn load_code(self: &Arc<Self>, code: Code) -> Result<Component, EngineError> {
        let cell = self.loaded.lock().cell(code.digest);
        let load = || {
            self.on_own_thread(move |loader, check_wanted| {
                loader.load(code.digest, || check_wanted().map(|()| code.bytes()))
            })
        };
        cell.get_or_try_init(load).await.cloned()
    }

    /// Loading can wait for minutes, so it does not use the threads that guests need for their files.
    /// The second argument of `work` fails when the caller has left.
    async fn on_own_thread<T, F>(self: &Arc<Self>, work: F) -> Result<T, EngineError>
    where
        T: Send + 'static,
        F: FnOnce(&Loader, &dyn Fn() -> Result<(), EngineError>) -> Result<T, EngineError>,
        F: Send + 'static,
    {
        let failed = |error: &dyn std::error::Error| EngineError::Setup {
            reason: format!("the thread that loads the component failed: {error}"),
        };

        let components = self.clone();
        let (sender, loaded) = oneshot::channel();
        std::thread::Builder::new()
            .name("loader".into())
            .stack_size(LOADER_STACK_BYTES)
            .spawn(move || {
                let check_wanted = || match sender.is_closed() {
                    true => Err(EngineError::Closed),
                    false => Ok(()),
                };
                let loaded = work(&components.loader, &check_wanted);
                drop(components);
                sender.send(loaded).ok();
            })
            .map_err(|error| failed(&error))?;
        loaded.await.map_err(|error| failed(&error))?
    }
}

impl Loaded {
    /// Returns the cell of a component. A new one displaces those that were not used for the longest time.
    fn cell(&mut self, digest: Digest) -> Arc<OnceCell<Component>> {
        if !self.entries.contains_key(&digest) {
            // These keep the file of their image on the disk, even after it was removed.
            let is_unused = |entry: &Entry| {
                entry
                    .cell
                    .get()
                    .is_some_and(Component::has_unused_additions)
            };
            self.keep_newest(IMAGES_UNUSED_LOADED_MAX, is_unused);
            self.keep_newest(COMPONENTS_LOADED_MAX - 1, |_| true);
        }

        self.uses += 1;
        let entry = self.entries.entry(digest).or_default();
        entry.last_use = self.uses;
        entry.cell.clone()
    }

    fn keep_newest(&mut self, count: usize, is_counted: impl Fn(&Entry) -> bool) {
        let counted = self.entries.iter().filter(|(_, entry)| is_counted(entry));
        let mut by_age: Vec<_> = counted
            .map(|(digest, entry)| (entry.last_use, *digest))
            .collect();
        by_age.sort_unstable();

        for (_, digest) in by_age.iter().rev().skip(count) {
            self.entries.remove(digest);
        }
    }
}
