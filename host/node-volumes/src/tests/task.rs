//! The task of the simulation, and the model of the file system that it must find.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use minicloud_core::copies::DiskFault;
use minicloud_mount::Recorder;
use tokio::time::{sleep, timeout};

use super::authority;
use super::disk::{Platter, SimFolder};
use super::world::{Process, TICK, VOLUME, World};
use crate::Hold;
use crate::disk::Disk;
use crate::record::{FileId, Kind, Place, Record};
use crate::tree::{LastLink, Step, Tree};

const PATHS: [&str; 8] = ["a", "b", "c", "d", "a/x", "a/y", "b/x", "b/y"];

/// The volume at one instant.
#[derive(Clone, Default)]
struct Model {
    /// Each path with the index of its content, or `None` for a folder.
    entries: BTreeMap<String, Option<usize>>,
    contents: Vec<Arc<Vec<u8>>>,
}

/// Each path with the first name and the content of its file.
type Listing = BTreeMap<String, Option<(String, Vec<u8>)>>;

pub(crate) struct History {
    /// The volume after each change.
    instants: Vec<Model>,
    /// No task may find an earlier instant than this.
    promised: usize,
    /// The number of the latest task.
    tasks: u64,
    /// The epoch of that task.
    pub epoch: u64,
    pub syncs: u64,
}

impl Default for History {
    fn default() -> History {
        History {
            instants: vec![Model::default()],
            promised: 0,
            tasks: 0,
            epoch: 0,
            syncs: 0,
        }
    }
}

impl History {
    pub(crate) fn promise_all(&mut self) {
        self.promised = self.instants.len() - 1;
    }

    /// Lets the next task find an older volume, and returns whether a folder has the promised changes.
    pub(crate) fn break_promise(&mut self) -> impl Fn(&Platter, &SimFolder) -> bool + use<> {
        let promised = &self.instants[std::mem::take(&mut self.promised)..];
        let listings = Vec::from_iter(promised.iter().map(Model::listing));
        move |platter, folder| listings.contains(&list_folder(platter, folder))
    }
}

/// Starts a task whenever the node is asked to.
pub(super) async fn run(world: Arc<World>, process: Process) {
    loop {
        sleep(TICK).await;
        let is_asked =
            world.roles().is_led_by(process.node) && world.reaches(process.node, authority::NODE);
        if !is_asked || !process.has_view.load(Ordering::Relaxed) {
            continue;
        }

        let Ok(hold) = timeout(5 * TICK, process.copies.hold(VOLUME)).await else {
            continue;
        };
        tokio::select! {
            biased;
            () = hold.lost() => {}
            () = use_volume(&world, &process, &hold) => {}
        }
    }
}

async fn use_volume(world: &World, process: &Process, hold: &Hold) {
    resume(world, process, hold).await;
    let task = begin(world, process);
    world.history.lock().epoch = hold.lead.epoch();

    while !hold.lead.read(|protocol| protocol.roles().is_handing_over) {
        sleep(world.millis(0..60)).await;
        resume(world, process, hold).await;
        if world.history.lock().tasks != task {
            return world.fail(format!(
                "{} runs after its successor has started",
                process.node
            ));
        }

        if world.is_task_idle.load(Ordering::Relaxed) {
            continue;
        }
        if !process.disk.has_space() {
            hold.report(DiskFault::Full);
        } else if world.random(0..5) > 0 {
            change(world, process, hold);
        } else {
            sync(world, process, hold, task).await;
        }
    }
}

async fn resume(world: &World, process: &Process, hold: &Hold) {
    while let Some(resumed) = hold.suspension() {
        resumed.await;
    }
    if process.disk.platter.lock().calls_left == Some(0) {
        world.note(format!("{} is off", process.node));
        std::future::pending().await
    }
}

/// Checks the volume that a new task finds, and returns the number of the task.
fn begin(world: &World, process: &Process) -> u64 {
    let platter = process.disk.platter.lock();
    let found = list_folder(&platter, &platter.folder.clone().unwrap_or_default());
    drop(platter);
    let mut history = world.history.lock();
    let instant = history
        .instants
        .iter()
        .rposition(|model| model.listing() == found);
    world.note(format!(
        "a task starts on {} at instant {instant:?}",
        process.node
    ));

    match instant.filter(|instant| *instant >= history.promised) {
        Some(instant) => history.instants.truncate(instant + 1),
        None => world.fail(format!("instant {} was promised", history.promised)),
    }
    history.tasks += 1;
    history.tasks
}

async fn sync(world: &World, process: &Process, hold: &Hold, task: u64) {
    process.disk.platter.lock().sync_folder();
    if let Some(copies) = hold.sync() {
        copies.await;
    }

    let mut history = world.history.lock();
    if history.tasks != task {
        return world.fail(format!(
            "two tasks complete an fsync, one on {}",
            process.node
        ));
    }
    history.promise_all();
    history.syncs += 1;
}

fn change(world: &World, process: &Process, hold: &Hold) {
    // The recorder of a real task notices this too, because the file has no name.
    if process.disk.platter.lock().folder.is_none() {
        hold.lead.patrol().unwrap_err();
        return;
    }

    let (mut history, mut changes) = (world.history.lock(), hold.lead.changes.write());
    let tree = process
        .disk
        .platter
        .lock()
        .folder
        .as_ref()
        .unwrap()
        .tree
        .clone();
    let last_id = changes
        .as_ref()
        .map_or(tree.last_id(), |folder| folder.last_id);

    let mut model = history.instants[history.instants.len() - 1].clone();
    let Some(record) = model.change(world, &tree, FileId(last_id.0 + 1)) else {
        return;
    };
    if let (Record::Write { id, .. } | Record::SetLength { id, .. }, Some(folder)) =
        (&record, &*changes)
        && hold.lead.check_file(folder, *id).is_err()
    {
        return;
    }

    history.instants.push(model);
    let mut platter = process.disk.platter.lock();
    platter.apply(&record);
    if let Some(folder) = changes.as_mut() {
        folder.tree.apply(&record).unwrap();
        folder.inodes = platter.folder.as_ref().unwrap().inodes();
        folder.last_id = folder.last_id.max(folder.tree.last_id());
        hold.lead.append(folder, &[record]);
    }
}

impl Model {
    /// Makes a random change if it is valid, and returns its record for the tree.
    fn change(&mut self, world: &World, tree: &Tree, new: FileId) -> Option<Record> {
        let [path, other] = [(); 2].map(|()| PATHS[world.random(0..8) as usize]);
        let place = |path: &str| tree.resolve(crate::record::ROOT, path.as_bytes(), LastLink::Keep);
        let (at, to): (Place, _) = (place(path)?, place(other));
        let Some(entry) = self.entries.get(path).copied() else {
            let is_folder = path.len() == 1 && world.random(0..2) == 0;
            self.entries
                .insert(path.to_owned(), (!is_folder).then_some(self.contents.len()));
            self.contents.push(Arc::default());
            let kind = if is_folder { Kind::Folder } else { Kind::File };
            return Some(Record::Create {
                at,
                id: new,
                kind,
                mode: 0o644,
            });
        };

        let (id, size) = (tree.at(&at)?, world.random(0..9_000) as usize);
        let is_inside = |name: &String| name.starts_with(&format!("{path}/"));
        let target = self.entries.get(other).copied();
        match (world.random(0..10), entry) {
            (0, _) if !self.entries.keys().any(is_inside) => {
                self.entries.remove(path);
                Some(Record::Remove { at })
            }
            (1, None) if target.is_none() && other.len() == 1 => {
                let rename = |(name, entry): (String, _)| match name == path || is_inside(&name) {
                    true => (name.replacen(path, other, 1), entry),
                    false => (name, entry),
                };
                self.entries = std::mem::take(&mut self.entries)
                    .into_iter()
                    .map(rename)
                    .collect();
                Some(Record::Rename { from: at, to: to? })
            }
            (_, None) => None,
            (1, _) if target != Some(None) && target != Some(entry) => {
                self.entries.remove(path);
                self.entries.insert(other.to_owned(), entry);
                Some(Record::Rename { from: at, to: to? })
            }
            (2, _) if target.is_none() => {
                self.entries.insert(other.to_owned(), entry);
                Some(Record::Link { at: to?, id })
            }
            (3, Some(index)) => {
                resize(Arc::make_mut(&mut self.contents[index]), size);
                Some(Record::SetLength {
                    id,
                    length: size as u64,
                })
            }
            (_, Some(index)) => {
                let bytes = vec![world.random(1..256) as u8; world.random(1..1_500) as usize];
                let (content, end) = (Arc::make_mut(&mut self.contents[index]), size + bytes.len());
                resize(content, content.len().max(end));
                content[size..end].copy_from_slice(&bytes);
                Some(Record::Write {
                    id,
                    offset: size as u64,
                    bytes: bytes.into(),
                })
            }
        }
    }

    fn listing(&self) -> Listing {
        listing(self.entries.clone(), |index| self.contents[index].to_vec())
    }
}

fn resize(content: &mut Vec<u8>, length: usize) {
    content.truncate(length);
    content.extend_from_slice(&vec![0; length - content.len()]);
}

fn list_folder(platter: &Platter, folder: &SimFolder) -> Listing {
    let (mut entries, mut paths) = (BTreeMap::new(), BTreeMap::<FileId, String>::new());
    for step in folder.tree.walk() {
        if let Step::Entry { at, id, node } = step {
            let parent = paths.get(&at.folder).map_or("", String::as_str);
            let path = format!("{parent}{}", String::from_utf8_lossy(&at.name));
            paths.insert(id, format!("{path}/"));
            entries.insert(path, (node.kind == Kind::File).then(|| folder.files[&id]));
        }
    }
    listing(entries, |number| platter.inodes[number].bytes.clone())
}

fn listing(
    entries: BTreeMap<String, Option<usize>>,
    content: impl Fn(usize) -> Vec<u8>,
) -> Listing {
    let mut first_names = BTreeMap::new();
    let describe = |(path, file): (String, Option<usize>)| {
        let first_name = |file| first_names.entry(file).or_insert(path.clone()).clone();
        let file = file.map(first_name).zip(file.map(&content));
        (path, file)
    };
    entries.into_iter().map(describe).collect()
}
