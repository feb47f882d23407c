//! Finds what is wrong in the cluster, and explains it in sentences. `minicloud why`, the dashboard and the
//! webhook all show these results.
//!
//! Each kind of object has a module, with a function for its problems and one that describes it. A problem
//! says what is wrong and what to do. Everything here is a pure function of a [`Situation`].
mod backup;
mod calls;
pub(crate) mod copies;
mod deployment;
mod locks;
mod lost_data;
mod node;
mod ports;
mod refusals;
mod route;
mod scaling;
mod service;
mod space;
mod task;
mod unsaved;
mod volume;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use minicloud_client::types::{Explanation, Problem, Severity};
use minicloud_core::command::Rejection;
use minicloud_core::id::{NodeId, ServiceId};
use minicloud_core::monitoring::Alert;
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;

use crate::load::Load;
use crate::text::span;

/// What a manager knows at one moment.
#[derive(Default)]
pub struct Situation {
    pub state: ClusterState,
    pub now: Timestamp,
    pub load: Arc<Load>,
    /// Without a quorum, the managers that do not answer.
    pub missing_managers: Vec<NodeId>,
    /// The number of tasks that each service should run.
    pub desired: BTreeMap<ServiceId, u32>,
    /// Why a host has no valid certificate.
    pub uncertified: BTreeMap<String, String>,
    /// Why the last message to the webhook has failed.
    pub webhook_problem: Option<String>,
}

/// The kinds of problems. Causes come before their effects. Those up to `BackupFailing` need a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Kind {
    NoQuorum,
    NodeDown,
    DiskFailed,
    DiskFull,
    LacksCopies,
    CopySetAside,
    NoSpace,
    Crashing,
    LacksTasks,
    JobFailed,
    UpdatePaused,
    DeploymentIncomplete,
    PortClosed,
    Certificate,
    BackupFailing,
    CertificatePending,
    DrainBlocked,
    Lock,
    Errors,
    Bottleneck,
    Memory,
    UnsavedData,
    Refused,
    Export,
    StackConflict,
}

/// A problem of some object.
struct Finding {
    kind: Kind,
    severity: Severity,
    summary: String,
    advice: String,
}

impl Situation {
    /// Returns all problems, the worst first.
    pub fn problems(&self) -> Vec<Problem> {
        let mut all = Vec::new();
        let mut add = |subject: &'static str, name: &str, findings: Vec<Finding>| {
            all.extend(
                findings
                    .into_iter()
                    .map(|finding| (subject, name.to_owned(), finding)),
            );
        };

        add("cluster", "", self.of_cluster());
        for node in self.state.nodes.values() {
            add("node", &node.hostname, self.of_node(node));
        }
        for volume in self.state.volumes.values() {
            add("volume", &volume.spec.name, self.of_volume(volume));
        }
        for service in self.state.services.values() {
            add("service", &service.spec.name, self.of_service(service));
        }
        for row in self.state.deployments() {
            add("stack", &row.stack, Vec::from_iter(self.of_deployment(row)));
        }
        for host in self.state.route_hosts() {
            add("route", host, self.of_host(host));
        }

        all.sort_by_cached_key(|(_, name, finding)| {
            (Reverse(finding.severity), finding.kind, name.clone())
        });
        all.into_iter()
            .map(|(subject, name, finding)| finding.about(subject, name))
            .collect()
    }

    /// Whether a problem could continue unseen, because only a node that does not answer would report it.
    pub fn may_hide(&self, alert: &Alert) -> bool {
        let mut silent = self
            .state
            .nodes
            .values()
            .filter(|node| self.is_silent(node));
        match (alert.kind.parse(), alert.subject.as_str()) {
            (Ok(Kind::DiskFull | Kind::PortClosed), "node") => {
                silent.any(|node| node.hostname == alert.name)
            }
            (Ok(Kind::PortClosed), "service") => {
                silent.next().is_some() && self.state.find_service(&alert.name).is_ok()
            }
            (Ok(Kind::BackupFailing), _) | (Ok(Kind::NoSpace), "volume") => {
                let holder = self
                    .state
                    .volume_named(&alert.name)
                    .and_then(|volume| volume.node);
                silent.any(|node| Some(node.id) == holder)
            }
            _ => false,
        }
    }

    /// Explains each object with this name. A service and its volume often share one.
    pub fn explain(&self, name: &str) -> Result<Vec<Explanation>, Rejection> {
        let state = &self.state;
        let found = [
            state
                .find_service(name)
                .map(|row| self.explain_service(row)),
            state.find_task(name).map(|row| self.explain_task(row)),
            state.find_node(name).map(|row| self.explain_node(row)),
            state.find_volume(name).map(|row| self.explain_volume(row)),
        ];

        let ambiguous = found.iter().find_map(|found| match found {
            Err(rejection @ Rejection::Conflict(_)) => Some(rejection.clone()),
            _ => None,
        });
        let mut explanations = Vec::from_iter(
            found
                .into_iter()
                .flatten()
                .chain(self.explain_route(name))
                .chain(self.explain_stack(name)),
        );

        // A short name is also the start of some ids.
        if explanations.iter().any(|explained| explained.name == name) {
            explanations.retain(|explained| explained.name == name);
        }
        if explanations.is_empty() {
            return Err(ambiguous.unwrap_or_else(|| {
                Rejection::NotFound(format!(
                    "no such service, task, node, volume or route: {:.100}; without a name, 'minicloud why' lists all problems",
                    name.escape_debug().to_string()
                ))
            }));
        }
        Ok(explanations)
    }

    /// Appends the findings to the sentences that describe an object.
    fn explanation(
        &self,
        subject: &str,
        name: &str,
        mut sentences: Vec<String>,
        mut findings: Vec<Finding>,
    ) -> Explanation {
        findings.sort_by_key(|finding| (Reverse(finding.severity), finding.kind));
        let (mut advice, mut severity) = (Vec::new(), Severity::Ok);
        if let Some(quorum) = self.quorum() {
            sentences.insert(
                0,
                format!("{} The following can be outdated.", quorum.summary),
            );
            (advice, severity) = (vec![quorum.advice], quorum.severity);
        }

        for finding in findings {
            severity = severity.max(finding.severity);
            if !sentences.contains(&finding.summary) {
                sentences.push(finding.summary);
            }
            if !advice.contains(&finding.advice) {
                advice.push(finding.advice);
            }
        }

        Explanation {
            subject: subject.to_owned(),
            name: name.to_owned(),
            severity,
            sentences,
            advice,
            ..Explanation::default()
        }
    }

    /// For example `3 minutes`.
    fn since(&self, time: Timestamp) -> String {
        span(self.now.since(time))
    }
}

impl Finding {
    fn problem(kind: Kind, summary: String, advice: String) -> Finding {
        Finding {
            kind,
            severity: Severity::Problem,
            summary,
            advice,
        }
    }

    fn warning(kind: Kind, summary: String, advice: String) -> Finding {
        Finding {
            kind,
            severity: Severity::Warning,
            summary,
            advice,
        }
    }

    fn about(self, subject: &str, name: String) -> Problem {
        Problem {
            severity: self.severity,
            kind: self.kind.to_string(),
            subject: subject.to_owned(),
            name,
            summary: self.summary,
            advice: self.advice,
        }
    }
}
