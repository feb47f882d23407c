//! Gathers the metrics of this node, and runs the exporter and the access log as the settings of the cluster say.
use std::future::pending;
use std::sync::Arc;

use minicloud_core::monitoring::MonitoringSettings;
use minicloud_core::time::Timestamp;
use minicloud_node_monitor::access_log;
use minicloud_node_monitor::limits::POLL_INTERVAL;
use minicloud_node_monitor::metrics::{Metrics, Raft};

use super::super::Shared;
use crate::manager::monitor::{FOLDER, calculate, situation};

pub(super) async fn run(shared: Arc<Shared>) {
    let mut view = shared.session.view();
    loop {
        let settings = view.borrow_and_update().routes.monitoring.clone();
        let changed = async {
            view.wait_for(|view| view.routes.monitoring != settings)
                .await
                .is_ok()
        };
        tokio::select! {
            () = follow(&shared, &settings) => {}
            has_changed = changed => if !has_changed { return },
        }
    }
}

/// Never returns.
async fn follow(shared: &Shared, settings: &MonitoringSettings) {
    let reporter = shared.monitoring.reporter();
    let exporting = reporter
        .exporter
        .run(settings, &shared.switch, &shared.hostname, || {
            metrics(shared)
        });
    let logging = async {
        if settings.access_log {
            let (folder, dropped) = (shared.data_dir.join(FOLDER), &reporter.exporter.dropped);
            access_log::run(&shared.switch, folder, reporter.has_space, dropped).await;
        }
    };
    tokio::join!(exporting, logging, pending::<()>());
}

/// Also returns the time at which the counters began.
pub(super) async fn metrics(shared: &Shared) -> (Metrics, Timestamp) {
    let mut of_cluster = None;
    if let Some(cluster) = shared.cluster.get() {
        let situation =
            situation::current(&shared.monitoring.monitor, &cluster, 2 * POLL_INTERVAL).await;
        let leadership = *cluster.leadership().borrow();
        let raft = Raft {
            term: leadership.term,
            voters: cluster.voters().len(),
            has_leader: leadership.leader.is_some() && situation.missing_managers.is_empty(),
            is_leader: leadership.leading,
        };
        of_cluster = Some((situation, raft));
    }

    let (reporter, hostname) = (
        shared.monitoring.reporter().clone(),
        shared.hostname.clone(),
    );
    let report = reporter.report().await;
    calculate(move || {
        let mut metrics = Metrics::default();
        metrics.add_node(
            &hostname,
            &report,
            &reporter.switch.routes(),
            &reporter.tasks(),
        );
        if let Some((situation, raft)) = of_cluster {
            metrics.add_cluster(&situation, raft);
        }
        (metrics.finish(), report.started_at)
    })
    .await
}
