//! The metrics that managers have in addition. All managers report the same values, except those of Raft.
use std::collections::BTreeMap;

use minicloud_client::types::Severity;
use minicloud_core::state::NodeStatus;

use super::{Metrics, SERVICE, label};
use crate::diagnosis::Situation;
use crate::diagnosis::copies::available;

#[derive(Clone, Copy, Debug, Default)]
pub struct Raft {
    pub term: u64,
    pub voters: usize,
    pub has_leader: bool,
    pub is_leader: bool,
}

impl Metrics {
    pub fn add_cluster(&mut self, situation: &Situation, raft: Raft) {
        let state = &situation.state;
        self.number(
            "raft_term",
            "The current term of Raft. It rises with each election.",
            raft.term as f64,
        );
        self.number(
            "raft_applied_entries_total",
            "Entries of the log that this manager has applied.",
            state.index.0 as f64,
        );
        self.number("raft_voters", "Managers that vote.", raft.voters as f64);
        self.number(
            "raft_has_leader",
            "1 if this manager knows a leader.",
            raft.has_leader.into(),
        );
        self.number(
            "raft_is_leader",
            "1 if this manager is the leader.",
            raft.is_leader.into(),
        );

        let nodes = state.nodes.values().map(|node| {
            let labels = [
                label("node", &node.hostname),
                label("id", node.id),
                label("role", node.role),
            ];
            (labels.concat(), (node.status != NodeStatus::Down).into())
        });
        self.numbers("cluster_node_up", "0 if the node is down.", nodes);

        let problems = situation.problems();
        let problems = [Severity::Warning, Severity::Problem].map(|severity| {
            let found = problems
                .iter()
                .filter(|problem| problem.severity == severity);
            (label("severity", severity), found.count() as f64)
        });
        self.numbers(
            "cluster_problems",
            "Problems that 'minicloud why' lists.",
            problems,
        );

        self.add_replicas(situation);
        self.add_volumes(situation);
        self.add_certificates(situation);
    }

    fn add_replicas(&mut self, Situation { state, desired, .. }: &Situation) {
        let services = state.services.values();
        let services = services.filter(|service| !service.removing && !service.spec.mode.is_job());
        let (wanted, running): (Vec<_>, Vec<_>) = services
            .map(|service| {
                let running = state
                    .tasks_of_service(service.id)
                    .filter(|task| state.serves(task));
                let (labels, wanted) =
                    (label(SERVICE, &service.spec.name), desired.get(&service.id));
                (
                    (labels.clone(), f64::from(*wanted.unwrap_or(&0))),
                    (labels, running.count() as f64),
                )
            })
            .unzip();

        self.numbers(
            "service_replicas_desired",
            "Tasks that the service should run in the cluster.",
            wanted,
        );
        self.numbers(
            "service_replicas_running",
            "Tasks that the service runs in the cluster.",
            running,
        );
    }

    fn add_volumes(&mut self, Situation { state, load, .. }: &Situation) {
        let [mut wanted, mut in_sync, mut saved, mut failing]: [Vec<_>; 4] = Default::default();
        let (mut used, mut limits) = (Vec::new(), Vec::new());
        for volume in state
            .volumes
            .values()
            .filter(|volume| !volume.removing && volume.as_snapshot().is_none())
        {
            let (Some(node), labels) = (volume.node, label("volume", &volume.spec.name)) else {
                continue;
            };
            wanted.push((labels.clone(), f64::from(volume.copies.copies)));
            in_sync.push((labels.clone(), available(state, volume).len() as f64));
            used.extend(
                load.used_bytes(volume)
                    .map(|bytes| (labels.clone(), bytes as f64)),
            );
            limits.extend(
                volume
                    .size_bytes
                    .map(|bytes| (labels.clone(), bytes as f64)),
            );

            let report = load
                .nodes
                .get(&node)
                .and_then(|node| node.report.volumes.get(&volume.id));
            if let Some(backup) = report.and_then(|report| report.backup.as_ref()) {
                saved.extend(
                    backup
                        .saved_at_ms
                        .map(|at| (labels.clone(), at.0 as f64 / 1e3)),
                );
                failing.push((labels, backup.problem.is_some().into()));
            }
        }
        self.numbers("volume_used_bytes", "Space that the volume uses.", used);
        self.numbers("volume_size_bytes", "The size limit of the volume.", limits);
        self.numbers(
            "volume_copies_desired",
            "Copies that the volume should have.",
            wanted,
        );
        self.numbers(
            "volume_copies_in_sync",
            "Copies that are in sync, on nodes that are not down.",
            in_sync,
        );
        self.numbers(
            "volume_backup_time_seconds",
            "The bucket has all changes until this time, since 1970.",
            saved,
        );
        self.numbers(
            "volume_backup_failing",
            "1 if the continuous backup fails.",
            failing,
        );
    }

    fn add_certificates(&mut self, Situation { state, .. }: &Situation) {
        let hosts = state.route_hosts();
        let (mut expiry, mut failing) = (BTreeMap::new(), BTreeMap::new());
        for row in state.certificates.values() {
            if row.source.is_automatic() && !hosts.contains(row.name.as_str()) {
                continue;
            }
            let labels = [label("certificate", &row.name), label("source", row.source)].concat();
            expiry.extend(
                row.issued
                    .as_ref()
                    .map(|issued| (labels.clone(), issued.not_after.0 as f64 / 1e3)),
            );
            failing.insert(labels, row.failure.is_some().into());
        }

        self.numbers(
            "certificate_expiry_time_seconds",
            "When the certificate expires, since 1970.",
            expiry,
        );
        self.numbers(
            "certificate_failing",
            "1 if the last order or renewal has failed.",
            failing,
        );
    }
}
