//! Starts and removes the nodes of the demo. Each node has a process, and a directory inside that
//! of the demo.
use std::fs::File;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use anyhow::Context;
use minicloud_client::Client;
use minicloud_core::state::{Availability, Role};
use minicloud_daemon::DaemonRequest;
use minicloud_node::node::{Addresses, Start};
use minicloud_node_base::disk::remove_tree;

use super::machine::Place;
use super::{PAGE_PORT, default_folder};
use crate::flags::address;
use crate::local_node::data_dir::{DEMO_MARKER, process_id, process_lives};
use crate::local_node::stop::wait_for_end;
use crate::runtime::block_on;
use crate::terminal::output::warn;
use crate::terminal::shell::shell_word;

/// Marker file in the directory of a demo, so that no other directory is ever removed. It contains
/// the process ID of the command that started the demo. A command locks it while it starts or removes nodes.
const MARKER: &str = DEMO_MARKER;

pub(super) struct DemoNodes {
    folder: PathBuf,
    places: Vec<Place>,
}

impl DemoNodes {
    /// Starts one node at each place. If one of them fails, all are removed.
    pub(super) fn start(folder: &Path, places: &[Place]) -> anyhow::Result<DemoNodes> {
        if is_demo(folder) {
            remove(folder);
        }

        std::fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(folder)
            .with_context(|| format!("cannot create the directory {}", folder.display()))?;
        std::fs::write(folder.join(MARKER), std::process::id().to_string())?;

        let nodes = DemoNodes {
            folder: folder.to_owned(),
            places: places.to_vec(),
        };
        let _lock = lock(folder);
        nodes.start_all().inspect_err(|_| remove_locked(folder))?;
        Ok(nodes)
    }

    fn start_all(&self) -> anyhow::Result<()> {
        let mut token = String::new();
        for (index, place) in self.places.iter().enumerate() {
            let addresses = Addresses {
                listen: place.listen,
                advertise: place.listen,
                ingress: place.listen.ip(),
                dns: address::default_dns(place.listen),
                port_offset: place.port_offset,
            };
            let hostname = Some(node_name(index));
            let start = if index == 0 {
                Start::CreateCluster {
                    addresses,
                    availability: Availability::Active,
                    address_pool: default_pool(),
                    hostname,
                }
            } else {
                Start::Join {
                    addresses,
                    availability: Availability::Active,
                    manager: self.places[0].listen,
                    token: token.clone(),
                    hostname,
                }
            };

            let data_dir = self.node_folder(index);
            std::fs::DirBuilder::new().mode(0o700).create(&data_dir)?;
            let request = DaemonRequest::new(&data_dir, start);
            let warnings = minicloud_daemon::spawn(&request)
                .with_context(|| format!("cannot start {}", node_name(index)))?;
            warn(&warnings);
            crate::local_node::data_dir::register(&data_dir);

            if index == 0 {
                let join_token = block_on(async {
                    let client = Client::connect_data_dir(&data_dir).await?;
                    client.join_token(Role::Manager).await
                })?;
                token = join_token.token;
            }
        }
        Ok(())
    }

    fn node_folder(&self, index: usize) -> PathBuf {
        self.folder.join(node_name(index))
    }

    pub(super) fn first_folder(&self) -> PathBuf {
        self.node_folder(0)
    }

    pub(super) fn count(&self) -> usize {
        self.places.len()
    }

    /// A client of the first node that answers.
    pub(super) async fn client(&self) -> anyhow::Result<Client> {
        let mut last = None;
        for index in 0..self.places.len() {
            match Client::connect_data_dir(&self.node_folder(index)).await {
                Ok(client) => return Ok(client),
                Err(error) => last = Some(error),
            }
        }
        Err(last.map_or_else(|| anyhow::anyhow!("the demo has no nodes"), Into::into))
    }

    /// The addresses of a published port, one for each node.
    pub(super) fn published(&self, port: u16) -> Vec<std::net::SocketAddr> {
        self.places
            .iter()
            .map(|place| place.published(port))
            .collect()
    }

    /// The URL of the web page of DockerCoins.
    pub(super) fn page(&self) -> String {
        self.published(PAGE_PORT)
            .first()
            .map(|address| format!("http://{address}"))
            .unwrap_or_default()
    }

    /// The flag ` --data-dir DIR` for `demo --stop`, or nothing for the default directory.
    pub(super) fn flag(&self) -> String {
        match default_folder() {
            Ok(default) if default == self.folder => String::new(),
            _ => format!(
                " --data-dir {}",
                shell_word(&self.folder.display().to_string())
            ),
        }
    }

    /// Whether the demo that this command started still exists. `demo --stop` removes it, and
    /// after that, its directory can belong to another demo.
    pub(super) fn exist(&self) -> bool {
        let started_by = std::fs::read_to_string(self.folder.join(MARKER));
        started_by.is_ok_and(|pid| pid == std::process::id().to_string())
    }

    /// Leaves the nodes running.
    pub(super) fn keep(self) {}

    /// Returns whether this call has removed the demo. If another command is doing that, it waits for the end.
    pub(super) fn remove(self) -> bool {
        let _lock = lock(&self.folder);
        let exists = self.exist();
        if exists {
            remove_locked(&self.folder);
        }
        exists
    }
}

/// The hostname of a node, which is also the name of its directory.
fn node_name(index: usize) -> String {
    format!("node{}", index + 1)
}

fn default_pool() -> ipnet::Ipv4Net {
    ipnet::Ipv4Net::new_assert(std::net::Ipv4Addr::new(10, 0, 0, 0), 8)
}

/// Whether the directory belongs to a demo.
pub(super) fn is_demo(folder: &Path) -> bool {
    folder.join(MARKER).is_file()
}

pub(super) fn is_empty(folder: &Path) -> bool {
    std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_none())
}

fn node_folders(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries
        .map(|entry| entry.path())
        .filter(|path| path.is_dir())
        .collect()
}

/// Whether any node of a demo in `folder` is running.
pub(super) fn any_lives(folder: &Path) -> bool {
    is_demo(folder) && node_folders(folder).iter().any(|node| process_lives(node))
}

/// Waits for other commands, and locks the marker file. Returns `None` if the demo is gone by then.
fn lock(folder: &Path) -> Option<File> {
    let marker = File::open(folder.join(MARKER)).ok()?;
    // Not every file system has locks.
    let _ = marker.lock();
    (marker.metadata().ok()?.nlink() > 0).then_some(marker)
}

/// Stops all nodes of the demo, and then removes its directory.
pub(super) fn remove(folder: &Path) {
    if let Some(_lock) = lock(folder) {
        remove_locked(folder);
    }
}

fn remove_locked(folder: &Path) {
    for node in node_folders(folder) {
        if let Some(pid) = process_id(&node).filter(|_| process_lives(&node)) {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
        }
    }

    for node in node_folders(folder) {
        if let Some(pid) = process_id(&node).filter(|_| process_lives(&node))
            && wait_for_end(pid, &node).is_err()
        {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
        crate::local_node::data_dir::unregister(&node);
        let _ = remove_tree(&node);
    }

    // The marker file is removed last. After an interrupted removal, `--stop` still finds the demo.
    let _ = remove_tree(folder);
}
