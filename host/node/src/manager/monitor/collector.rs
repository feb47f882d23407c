//! Asks all nodes for their reports, and keeps the history. Every manager does so, so the graphs survive the loss
//! of one.
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::state::ClusterState;
use minicloud_node_base::disk::{create_dir, write_atomic};
use minicloud_node_monitor::history::Archive;
use minicloud_node_monitor::limits::{HISTORY_SAVE_INTERVAL, LOAD_WINDOW, POLL_INTERVAL};
use minicloud_node_monitor::load::{Load, Reports};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::{FOLDER, Monitor, Question, calculate};

const HISTORY: &str = "history";

#[derive(Default)]
pub(crate) struct Collector {
    /// Held during a poll, so that all who wait share its result.
    polled: tokio::sync::Mutex<Option<(Instant, Arc<Load>)>>,
    reports: Arc<Mutex<Reports>>,
    /// `None` until this node is a manager.
    pub archive: Arc<Mutex<Option<Archive>>>,
}

/// Returns the current load. It asks the nodes if their last answers are older than `age_max`.
pub(super) async fn load(monitor: &Monitor, state: &ClusterState, age_max: Duration) -> Arc<Load> {
    let collector = &monitor.collector;
    let mut polled = collector.polled.lock().await;
    if let Some((_, load)) = polled.as_ref().filter(|(at, _)| at.elapsed() < age_max) {
        return load.clone();
    }

    let answers = monitor.asker.ask_all(state, &Question::Report).await;
    let reports = collector.reports.clone();
    let load = calculate(move || {
        let mut reports = reports.lock();
        reports.add(answers);
        Arc::new(reports.load(LOAD_WINDOW))
    });
    polled.insert((Instant::now(), load.await)).1.clone()
}

pub(super) async fn run(monitor: Arc<Monitor>) {
    monitor.cluster.filled().await;
    let (collector, path) = (&monitor.collector, file(&monitor));
    let stored = calculate(move || Some(Archive::decode(&std::fs::read(path).ok()?))).await;
    if matches!(stored, Some(None)) {
        warn!("the file with the graphs of the dashboard is damaged; starting with empty graphs");
    }
    *collector.archive.lock() = Some(stored.flatten().unwrap_or_default());

    // A rate needs two reports. With one, the graphs would show a 0.
    load(
        &monitor,
        &monitor.cluster.filled().await.state(),
        Duration::ZERO,
    )
    .await;
    sleep(Duration::from_secs(1)).await;

    let mut saved = Instant::now();
    loop {
        let state = monitor.cluster.filled().await.state();
        let now = monitor.clock.now();
        load(&monitor, &state, Duration::ZERO).await;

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
            save(&monitor).await;
            saved = Instant::now();
        }
        sleep(until_next_step(monitor.clock.now().0)).await;
    }
}

/// Each step of the graphs gets its sample shortly after it begins.
fn until_next_step(now_ms: u64) -> Duration {
    let step_ms = POLL_INTERVAL.as_millis() as u64;
    Duration::from_millis(step_ms - now_ms % step_ms + 50)
}

pub(super) async fn save(monitor: &Monitor) {
    let (archive, path) = (monitor.collector.archive.clone(), file(monitor));
    let (data_dir, has_space) = (monitor.data_dir.clone(), monitor.has_space);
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

fn file(monitor: &Monitor) -> PathBuf {
    monitor.data_dir.join(FOLDER).join(HISTORY)
}
