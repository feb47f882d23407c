//! Managers whose disks report little or no space.
use std::future::Future;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use minicloud_core::state::Role;
use minicloud_node_base::disk::FileError;
use minicloud_node_base::disk::room::Room;
use minicloud_node_base::env::{Disk, Env, Writer};
use redb::{Builder, Database, DatabaseError};

use crate::harness::{Folders, Node, create_volume, has_volume, leader, wait_for};

/// A real disk that reports the space that a test sets.
struct ReportingDisk {
    disk: Arc<dyn Disk>,
    room: Mutex<Room>,
}

impl ReportingDisk {
    /// Also returns an environment with this disk.
    fn new() -> (Arc<ReportingDisk>, Env) {
        let mut env = Env::real();
        let disk = Arc::new(ReportingDisk {
            disk: env.disk.clone(),
            room: Mutex::new(Room::Enough),
        });
        env.disk = disk.clone();
        (disk, env)
    }

    fn report(&self, room: Room) {
        *self.room.lock().unwrap() = room;
    }
}

impl Disk for ReportingDisk {
    fn open(&self, path: &Path, builder: &mut Builder) -> Result<Database, DatabaseError> {
        self.disk.open(path, builder)
    }

    fn remove_dir(&self, path: &Path) -> Result<(), FileError> {
        self.disk.remove_dir(path)
    }

    fn spawn_writer(&self, name: &str, writer: Writer) -> io::Result<()> {
        self.disk.spawn_writer(name, writer)
    }

    fn room(&self) -> Room {
        *self.room.lock().unwrap()
    }

    fn stop_waiting(&self) {
        self.disk.stop_waiting();
    }

    fn before_commit(&self) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        self.disk.before_commit()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_manager_with_a_full_disk_answers_reads() {
    let folders = Folders::new();
    let (disk, env) = ReportingDisk::new();
    let node = Node::found_in(&env, folders.path("first")).await;
    let cluster = node.cluster();
    cluster.propose(create_volume(7)).await.unwrap();

    disk.report(Room::None);
    wait_for("the manager does not lead", async || !node.leads()).await;

    assert!(has_volume(&cluster.read().await.unwrap(), 7));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_space_prefers_a_manager_with_little_space() {
    let folders = Folders::new();
    let mut disks = Vec::new();
    let mut nodes: Vec<Node> = Vec::new();
    for name in ["first", "second", "third"] {
        let (disk, env) = ReportingDisk::new();
        disks.push(disk);

        let folder = folders.path(name);
        let node = match nodes.first() {
            None => Node::found_in(&env, folder).await,
            Some(first) => {
                let token = first.token(Role::Manager).await;
                let joined = Node::join_in(&env, folder, token, &[first.address()]).await;
                let node = joined.unwrap();
                node.member.enlist().await.unwrap();
                node
            }
        };
        nodes.push(node);
    }

    for disk in &disks {
        disk.report(Room::Little);
    }
    let full = leader(&nodes).await;
    disks[full].report(Room::None);
    wait_for("another manager leads", async || {
        let new = nodes.iter().position(Node::leads);
        new.is_some_and(|new| new != full)
    })
    .await;
}
