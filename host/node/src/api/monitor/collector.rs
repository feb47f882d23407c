//! Asks all nodes for their reports, and keeps the history. Every manager does so, so the graphs survive the loss
//! of one.
use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Node, NodeStatus};
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::disk::{create_dir, write_atomic};
use minicloud_node_monitor::history::Archive;
use minicloud_node_monitor::limits::{HISTORY_SAVE_INTERVAL, LOAD_WINDOW, POLL_INTERVAL};
use minicloud_node_monitor::load::{Load, Reports};
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, warn};

use super::super::Shared;
use super::calculate;
use crate::worker::monitor::{FOLDER, Question};

const HISTORY: &str = "history";

#[derive(Default)]
pub(super) struct Collector {
    /// Held during a poll, so that all who wait share its result.
    polled: tokio::sync::Mutex<Option<(Instant, Arc<Load>)>>,
    reports: Arc<Mutex<Reports>>,
    /// `None` until this node is a manager.
    pub archive: Arc<Mutex<Option<Archive>>>,
}

/// Returns the current load. It asks the nodes if their last answers are older than `age_max`.
pub(super) async fn load(shared: &Shared, state: &ClusterState, age_max: Duration) -> Arc<Load> {
    let collector = &shared.monitoring.collector;
    let mut polled = collector.polled.lock().await;
    if let Some((_, load)) = polled.as_ref().filter(|(at, _)| at.elapsed() < age_max) {
        return load.clone();
    }

    let answers = ask_all(shared, state, &Question::Report).await;
    let reports = collector.reports.clone();
    let load = calculate(move || {
        let mut reports = reports.lock();
        reports.add(answers);
        Arc::new(reports.load(LOAD_WINDOW))
    });
    polled.insert((Instant::now(), load.await)).1.clone()
}

pub(super) fn can_answer(node: &Node) -> bool {
    node.status != NodeStatus::Down && node.cluster_version() >= Some(ClusterVersion::V0_4)
}

/// Returns the answers of the nodes that give one in time.
pub(super) async fn ask_all<T: DeserializeOwned>(
    shared: &Shared,
    state: &ClusterState,
    question: &Question,
) -> BTreeMap<NodeId, T> {
    let ask = async |node: NodeId| {
        let asking = async {
            let mut stream = shared
                .monitoring
                .service
                .ask(&shared.peers, node, question)
                .await?;
            frame::expect(&mut stream).await
        };
        let answer: std::io::Result<T> = timeout(QUERY_TIMEOUT, asking)
            .await
            .unwrap_or_else(|late| Err(late.into()));
        let answer = answer.inspect_err(|error| debug!(%node, %error, "a node has sent no report"));
        Some((node, answer.ok()?))
    };

    let nodes = Vec::from_iter(
        state
            .nodes
            .values()
            .filter(|node| can_answer(node))
            .map(|node| node.id),
    );
    let answers = join_all(nodes.into_iter().map(ask)).await;
    answers.into_iter().flatten().collect()
}

pub(super) async fn run(shared: Arc<Shared>) {
    shared.cluster.filled().await;
    let (collector, path) = (&shared.monitoring.collector, file(&shared));
    let stored = calculate(move || Some(Archive::decode(&std::fs::read(path).ok()?))).await;
    if matches!(stored, Some(None)) {
        warn!("the file with the graphs of the dashboard is damaged; starting with empty graphs");
    }
    *collector.archive.lock() = Some(stored.flatten().unwrap_or_default());

    // A rate needs two reports. With one, the graphs would show a 0.
    load(
        &shared,
        &shared.cluster.filled().await.state(),
        Duration::ZERO,
    )
    .await;
    sleep(Duration::from_secs(1)).await;

    let mut saved = Instant::now();
    loop {
        let state = shared.cluster.filled().await.state();
        let now = shared.clock.now();
        load(&shared, &state, Duration::ZERO).await;

        let (reports, archive) = (collector.reports.clone(), collector.archive.clone());
        calculate(move || {
            let load = reports.lock().load(POLL_INTERVAL - Duration::from_secs(1));
            archive
                .lock()
                .get_or_insert_default()
                .add(&state, &load, now);
        })
        .await;

        if saved.elapsed() >= HISTORY_SAVE_INTERVAL {
            save(&shared).await;
            saved = Instant::now();
        }
        sleep(until_next_step(shared.clock.now().0)).await;
    }
}

/// Each step of the graphs gets its sample shortly after it begins.
fn until_next_step(now_ms: u64) -> Duration {
    let step_ms = POLL_INTERVAL.as_millis() as u64;
    Duration::from_millis(step_ms - now_ms % step_ms + 50)
}

pub(super) async fn save(shared: &Shared) {
    let (archive, path) = (shared.monitoring.collector.archive.clone(), file(shared));
    let (data_dir, has_space) = (
        shared.data_dir.clone(),
        shared.monitoring.reporter().has_space,
    );
    let saving = calculate(move || {
        let bytes = archive.lock().as_ref().map(Archive::encode);
        match bytes.filter(|_| File::open(&data_dir).is_ok_and(|folder| has_space(&folder))) {
            Some(bytes) => {
                create_dir(&data_dir.join(FOLDER)).and_then(|()| write_atomic(&path, &bytes))
            }
            None => Ok(()),
        }
    });
    if let Err(error) = saving.await {
        warn!(%error, "cannot save the graphs of the dashboard");
    }
}

fn file(shared: &Shared) -> PathBuf {
    shared.data_dir.join(FOLDER).join(HISTORY)
}
