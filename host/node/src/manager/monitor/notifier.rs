//! Tells the webhook about problems, and when they are over.
//!
//! The leader does this, and stores in the state what the webhook knows. A message can therefore be repeated if the
//! leader fails between the two steps, but it is not lost. Without a quorum there is no leader, so the remaining
//! manager with the lowest id reports that one problem, and remembers that in a file.
use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Context;
use http::HeaderMap;
use minicloud_client::types::Problem;
use minicloud_core::monitoring::{Alert, MonitoringCommand, Webhook};
use minicloud_core::state::ClusterState;
use minicloud_node_base::disk::{create_dir, write_atomic};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_monitor::alerts::{Notice, Pending, is_about_quorum};
use minicloud_node_monitor::limits::{ALERT_CHECK_INTERVAL, ALERT_RETRY_DELAY, POLL_INTERVAL};
use minicloud_node_monitor::post::{Poster, parse_url};
use minicloud_node_monitor::webhook::send;
use tokio::time::sleep;
use tracing::warn;

use super::{FOLDER, Monitor, calculate, situation};
use crate::manager::seal::open_sealed;

const QUORUM_FILE: &str = "quorum-alert";

/// What this manager knows about one webhook.
struct Notifier {
    webhook: Arc<Webhook>,
    /// The problems that the leader reports, with the term in which this manager began to do so.
    as_leader: Option<(u64, Alerts)>,
    about_quorum: Alerts,
}

#[derive(Default)]
struct Alerts {
    known: BTreeSet<Alert>,
    pending: Pending,
}

pub(super) async fn run(monitor: Arc<Monitor>) {
    let mut current: Option<Notifier> = None;
    loop {
        sleep(ALERT_CHECK_INTERVAL).await;
        let cluster = monitor.cluster.filled().await;
        let webhook = cluster.state().webhook().cloned();
        if current.as_ref().map(|notifier| &notifier.webhook.url)
            != webhook.as_ref().map(|webhook| &webhook.url)
        {
            current = webhook.map(|webhook| Notifier {
                webhook,
                as_leader: None,
                about_quorum: Alerts {
                    known: read_quorum_alert(&monitor).unwrap_or_default(),
                    pending: Pending::default(),
                },
            });
            *monitor.webhook_problem.lock() = None;
        }
        let Some(notifier) = &mut current else {
            continue;
        };

        let problem = notifier
            .check(&monitor, &cluster)
            .await
            .err()
            .map(|error| format!("{error:#}"));
        monitor.webhook_problem.lock().clone_from(&problem);
        if let Some(problem) = problem {
            warn!(problem, "cannot notify the webhook");
            sleep(ALERT_RETRY_DELAY).await;
        }
    }
}

/// A broken branch must not wake anybody, or use up the number of open alerts.
fn is_about_preview(state: &ClusterState, problem: &Problem) -> bool {
    let name = &problem.name;
    match problem.subject.as_str() {
        "service" | "volume" => state.preview_of(name).is_some(),
        "stack" => state.preview_named(name).is_some(),
        "route" => state.preview_at(name).is_some(),
        _ => false,
    }
}

impl Notifier {
    async fn check(&mut self, monitor: &Monitor, cluster: &Cluster) -> anyhow::Result<()> {
        let situation = Arc::new(situation::current(monitor, cluster, POLL_INTERVAL).await);
        let (now, missing) = (situation.now, situation.missing_managers.clone());
        let first = cluster
            .voters()
            .into_iter()
            .filter(|id| !missing.contains(id))
            .min();
        let leadership = *cluster.leadership().borrow();
        let problems = match leadership.leading || !missing.is_empty() {
            true => {
                let situation = situation.clone();
                calculate(move || situation.problems()).await
            }
            false => Vec::new(),
        };
        let (mut quorum, others): (Vec<_>, _) = problems
            .into_iter()
            .filter(|problem| !is_about_preview(&situation.state, problem))
            .partition(|problem| is_about_quorum(&problem.kind));

        quorum.retain(|_| {
            first == Some(monitor.peers.local().node()) || !self.about_quorum.known.is_empty()
        });
        let due = self
            .about_quorum
            .pending
            .due(quorum, &self.about_quorum.known, |_| false, now);
        let changes = !due.is_empty();
        self.about_quorum
            .post(monitor, cluster, &self.webhook, due)
            .await?;
        if changes {
            save_quorum_alert(monitor, &self.about_quorum.known).await;
        }

        self.as_leader
            .take_if(|(term, _)| !leadership.leading || *term != leadership.term);
        if !leadership.leading || !missing.is_empty() {
            return Ok(());
        }

        let Ok(stored) = cluster
            .read()
            .await
            .map(|state| state.webhook().map(|webhook| webhook.alerts.clone()))
        else {
            return Ok(());
        };
        let stored = stored.unwrap_or_default();
        let fresh = || {
            (
                leadership.term,
                Alerts {
                    known: stored.clone(),
                    pending: Pending::default(),
                },
            )
        };
        let (_, alerts) = self.as_leader.get_or_insert_with(fresh);
        let due = alerts.pending.due(
            others,
            &alerts.known,
            |alert| situation.may_hide(alert),
            now,
        );
        let posted = alerts.post(monitor, cluster, &self.webhook, due).await;

        // With a full disk this fails, and the next check tries again.
        if alerts.known != stored {
            let mut webhook = Webhook::clone(&self.webhook);
            webhook.alerts.clone_from(&alerts.known);
            drop(
                cluster
                    .propose(MonitoringCommand::SetAlerts(webhook).into())
                    .await,
            );
        }
        posted
    }
}

impl Alerts {
    async fn post(
        &mut self,
        monitor: &Monitor,
        cluster: &Cluster,
        webhook: &Webhook,
        due: Vec<Notice>,
    ) -> anyhow::Result<()> {
        if due.is_empty() {
            return Ok(());
        }

        let url = open_sealed(
            &monitor.peers,
            &monitor.seal_keys,
            &cluster.state(),
            &webhook.url,
        )
        .await
        .context("cannot decrypt the URL")?;
        let url =
            parse_url("--notify", &String::from_utf8_lossy(&url)).map_err(anyhow::Error::msg)?;
        let poster = Poster::new(&url, HeaderMap::new())
            .await
            .map_err(anyhow::Error::msg)?;

        for notice in due {
            let body = notice.body(
                &monitor.peers.local().cluster().to_string(),
                monitor.clock.now(),
            );
            let posted = send(&poster, &url, body).await;
            posted.map_err(|failure| anyhow::Error::msg(failure.reason))?;
            self.pending.delivered(notice, &mut self.known);
        }
        Ok(())
    }
}

fn read_quorum_alert(monitor: &Monitor) -> Option<BTreeSet<Alert>> {
    let bytes = std::fs::read(monitor.data_dir.join(FOLDER).join(QUORUM_FILE)).ok()?;
    serde_json::from_slice(&bytes).ok()
}

async fn save_quorum_alert(monitor: &Monitor, known: &BTreeSet<Alert>) {
    let (folder, known) = (monitor.data_dir.join(FOLDER), known.clone());
    let saving = calculate(move || {
        let bytes = serde_json::to_vec(&known).expect("texts can be encoded");
        create_dir(&folder).and_then(|()| write_atomic(&folder.join(QUORUM_FILE), &bytes))
    });
    if let Err(error) = saving.await {
        warn!(%error, "cannot save what the webhook knows about the quorum");
    }
}
