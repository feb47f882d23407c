//! Decides which manager a node asks next for the leader. A file stores the managers for the next
//! start.
//!
//! If a manager has named the leader, the leader comes first. Otherwise, the node tries the known
//! managers one after the other. Each node starts with a random one, so that not all nodes ask the
//! same manager. From the second round on, the node also asks one worker in each round,
//! starting with a random one too.
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_node_base::disk::write_atomic;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::warn;

use crate::limits::{
    SESSION_CONNECT_TIMEOUT, SESSION_CONNECT_TIMEOUT_SILENT, SESSION_IDLE_TIMEOUT,
    SESSION_REDIRECTS_MAX,
};

/// A manager. Before the first view, only its address is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Manager {
    #[serde(default)]
    pub node: Option<NodeId>,
    pub address: SocketAddr,
}

/// The known managers, and the order in which to try them.
#[derive(Debug, Default)]
pub(super) struct Managers {
    known: Vec<Manager>,
    /// The other workers in the last view. They know the leader too.
    workers: Vec<Manager>,
    /// The number of rounds since the last session.
    rounds: usize,
    /// Selects the first worker that is asked.
    first_worker: u16,
    queue: VecDeque<Manager>,
    hint: Option<Manager>,
    /// The last manager that failed. Others are tried first.
    avoid: Option<Manager>,
    /// The last manager that has stopped answering in a session, and when that was noticed.
    silent: Option<(SocketAddr, Instant)>,
    redirects: u32,
}

impl Managers {
    pub(super) fn new(known: Vec<Manager>) -> Self {
        let mut managers = Managers::default();
        for manager in known {
            managers.add(manager);
        }
        managers
    }

    pub(super) fn known(&self) -> &[Manager] {
        &self.known
    }

    /// Replaces the nodes with those of a newer view. Returns whether the managers changed. An
    /// empty list of managers is ignored, because a cluster always has a manager.
    pub(super) fn learn(&mut self, mut managers: Vec<Manager>, workers: Vec<Manager>) -> bool {
        self.workers = workers;
        managers.sort();
        if managers.is_empty() || managers == self.known {
            return false;
        }
        self.known = managers;
        self.queue.clear();
        true
    }

    /// Stores the leader that a manager named. Returns false if the node should wait before it
    /// connects to the leader.
    pub(super) fn redirect(&mut self, leader: Manager) -> bool {
        self.redirects += 1;
        self.hint = Some(leader);
        self.redirects <= SESSION_REDIRECTS_MAX
    }

    /// An attempt has ended without a redirect, so the managers do not name each other in a circle.
    /// The node follows the next redirect immediately.
    pub(super) fn end_redirects(&mut self) {
        self.redirects = 0;
    }

    /// There was a session, so the next search starts from the beginning.
    pub(super) fn served(&mut self) {
        self.end_redirects();
        self.rounds = 0;
        self.queue.clear();
    }

    /// Returns the next manager to try. `rotation` selects the first manager of each round.
    pub(super) fn next(&mut self, rotation: u64) -> Option<Manager> {
        if let Some(hint) = self.hint.take() {
            return Some(hint);
        }

        if self.queue.is_empty() {
            self.queue.extend(&self.known);
            let length = self.queue.len().max(1) as u64;
            self.queue.rotate_left((rotation % length) as usize);

            if self.rounds == 0 {
                self.first_worker = (rotation >> 32) as u16;
            }
            // All known managers may have been replaced while this node was offline.
            if self.rounds > 0 && !self.workers.is_empty() {
                let next = (usize::from(self.first_worker) + self.rounds - 1) % self.workers.len();
                self.queue.push_back(self.workers[next]);
            }
            self.rounds += 1;
        }

        // The manager that failed last is only tried after another one.
        if self.queue.len() > 1 && self.avoid.take() == self.queue.front().copied() {
            self.queue.swap(0, 1);
        }
        self.queue.pop_front()
    }

    pub(super) fn is_worker(&self, asked: Manager) -> bool {
        self.workers.contains(&asked)
    }

    /// Whether there is another manager to try in this round.
    pub(super) fn has_next(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Stores that this manager did not provide a session, or that the session ended.
    pub(super) fn failed(&mut self, manager: Manager) {
        self.avoid = Some(manager);
    }

    pub(super) fn fell_silent(&mut self, manager: Manager, now: Instant) {
        self.silent = Some((manager.address, now));
    }

    /// A leader that has just fallen silent is probably being replaced. Until then, the others still name it. It gets
    /// little time, so that the node soon asks them again. The connection continues to open for the next attempt.
    pub(super) fn connect_timeout(&self, manager: Manager, now: Instant) -> Duration {
        let is_silent = self.silent.is_some_and(|(address, since)| {
            address == manager.address && now < since + SESSION_IDLE_TIMEOUT
        });
        if is_silent && self.known.len() > 1 {
            SESSION_CONNECT_TIMEOUT_SILENT
        } else {
            SESSION_CONNECT_TIMEOUT
        }
    }

    fn add(&mut self, manager: Manager) {
        let is_known = self
            .known
            .iter()
            .any(|known| known.address == manager.address);
        if !is_known {
            self.known.push(manager);
            self.known.sort();
        }
    }
}

/// Reads the managers that the node stored earlier. Returns an empty list if the file does not
/// exist. A file that cannot be read is ignored, because the node may know other managers.
pub(crate) fn load(file: &Path) -> Vec<Manager> {
    let read = std::fs::read(file)
        .and_then(|bytes| serde_json::from_slice(&bytes).map_err(io::Error::other));
    match read {
        Ok(managers) => managers,
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(error) => {
            warn!(file = %file.display(), %error, "cannot read the stored managers");
            Vec::new()
        }
    }
}

/// Runs beside the session, so that views do not wait for the disk.
pub(super) async fn keep_stored(file: PathBuf, mut lists: watch::Receiver<Vec<Manager>>) {
    while lists.changed().await.is_ok() {
        let managers = lists.borrow_and_update().clone();
        if let Err(error) = store(&file, &managers).await {
            warn!(%error, file = %file.display(), "cannot store the managers");
        }
    }
}

/// Replaces the file as a whole.
async fn store(file: &Path, managers: &[Manager]) -> io::Result<()> {
    let bytes = serde_json::to_vec(managers).map_err(io::Error::other)?;
    let file = file.to_owned();
    let written =
        minicloud_node_base::env::spawn_blocking(move || write_atomic(&file, &bytes)).await;
    written.map_err(io::Error::other)?.map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manager(port: u16) -> Manager {
        Manager {
            node: Some(NodeId(port.into())),
            address: SocketAddr::from(([127, 0, 0, 1], port)),
        }
    }

    #[test]
    fn every_manager_is_tried_in_turn() {
        let mut managers = Managers::new(vec![manager(1), manager(2), manager(3)]);
        let round: Vec<_> = (0..4).map(|_| managers.next(7).unwrap()).collect();
        assert_eq!(round, [manager(2), manager(3), manager(1), manager(2)]);
    }

    #[test]
    fn the_leader_that_a_manager_named_is_tried_first_but_not_forever() {
        let mut managers = Managers::new(vec![manager(1), manager(2)]);
        for _ in 0..SESSION_REDIRECTS_MAX {
            assert!(managers.redirect(manager(9)));
            assert_eq!(managers.next(0), Some(manager(9)));
        }

        assert!(
            !managers.redirect(manager(9)),
            "a redirect loop between two managers should be slow"
        );

        managers.served();
        assert!(managers.redirect(manager(2)));
    }

    #[test]
    fn a_manager_that_failed_is_not_tried_next_unless_it_is_the_only_one() {
        let mut managers = Managers::new(vec![manager(1), manager(2)]);
        managers.failed(manager(1));
        assert_eq!(managers.next(0), Some(manager(2)));
        assert_eq!(managers.next(0), Some(manager(1)));

        let mut managers = Managers::new(vec![manager(1)]);
        managers.failed(manager(1));
        assert_eq!(managers.next(0), Some(manager(1)));
    }

    #[test]
    fn without_known_managers_there_is_none_to_try() {
        assert_eq!(Managers::new(Vec::new()).next(3), None);

        let mut managers = Managers::new(vec![manager(1)]);
        assert!(!managers.learn(Vec::new(), Vec::new()));
        assert_eq!(managers.next(0), Some(manager(1)));
    }

    #[test]
    fn workers_are_asked_if_no_manager_answers() {
        let mut managers = Managers::default();
        managers.learn(vec![manager(1)], vec![manager(2), manager(3)]);
        let tried: Vec<_> = (0..5).map(|_| managers.next(0).unwrap()).collect();
        let expected = [1, 1, 2, 1, 3].map(manager);
        assert_eq!(tried, expected);

        managers.served();
        let tried = [(); 3].map(|()| managers.next(1 << 32).unwrap());
        assert_eq!(tried, [1, 1, 3].map(manager));
    }

    #[tokio::test]
    async fn the_stored_managers_are_read_again() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("managers.json");
        assert_eq!(load(&file), []);

        store(&file, &[manager(1), manager(2)]).await.unwrap();
        assert_eq!(load(&file), [manager(1), manager(2)]);

        std::fs::write(&file, "garbage").unwrap();
        assert_eq!(load(&file), []);
    }
}
