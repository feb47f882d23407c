//! The leader's loop for the decisions that need measurements: the replicas of services that autoscale, and the
//! verdicts on watched updates. It asks the nodes only while there are such services.
//!
//! `minicloud_core::automation` and `minicloud_node_monitor::answers` decide. The commands carry what they assume, so
//! a late one of an earlier leader does no harm.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::automation::{AutomationCommand, Decision};
use minicloud_core::command::Command;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::limits::AUTOSCALE_WINDOW;
use minicloud_core::plan::Autoscaler;
use minicloud_core::spec::ServiceMode;
use minicloud_core::state::{ClusterState, Service};
use minicloud_net::monitor::Counts;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_monitor::answers::{Trial, Verdict};
use minicloud_node_monitor::diagnosis::Situation;
use minicloud_node_monitor::limits::STEERING_INTERVAL;
use minicloud_node_monitor::load::Reports;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use tokio::time::{Instant, sleep};
use tracing::{debug, info};

use super::{Monitor, Question, calculate};

/// A round is followed by a pause of this many times its length, so that a large cluster is asked less often.
const PAUSE_FACTOR: u32 = 4;
/// The reason why a service cannot grow changes at most this often in the state.
const BLOCKED_EVENT_INTERVAL: Duration = Duration::from_secs(10);

/// What this manager has learned in its term as the leader.
#[derive(Default)]
struct Memory {
    term: u64,
    reports: Reports,
    autoscalers: BTreeMap<ServiceId, Autoscaler>,
    trials: BTreeMap<ServiceId, Trial>,
}

pub(super) async fn run(monitor: Arc<Monitor>) {
    let (start, mut memory) = (Instant::now(), Memory::default());
    loop {
        let cluster = monitor.cluster.filled().await;
        let (mut changes, mut elections) = (cluster.changes(), cluster.leadership());
        let leadership = *elections.borrow_and_update();
        changes.mark_unchanged();

        let state = cluster.state();
        let has_work = || {
            state
                .services
                .values()
                .any(|row| autoscales(row) || row.has_watched_update())
        };
        if !leadership.leading || !has_work() {
            memory = Memory::default();
            tokio::select! {
                _ = changes.changed() => {}
                _ = elections.changed() => {}
            }
            sleep(STEERING_INTERVAL).await;
            continue;
        }

        if memory.term != leadership.term {
            memory = Memory {
                term: leadership.term,
                ..Memory::default()
            };
        }
        let began = Instant::now();
        let mut commands = judge(&monitor, &state, start, &mut memory).await;
        commands.extend(size(&monitor, &cluster, start, &mut memory).await);
        let pause = (PAUSE_FACTOR * began.elapsed()).clamp(STEERING_INTERVAL, QUERY_TIMEOUT);

        for command in commands {
            info!(?command, "steering a service");
            if let Err(error) = cluster.propose(Command::Automate(command)).await {
                debug!(%error, "the decision was not applied");
            }
        }
        sleep(pause).await;
    }
}

fn autoscales(service: &Service) -> bool {
    service.spec.automation.autoscale.is_some() && !service.removing && replicas(service) > 0
}

fn replicas(service: &Service) -> u32 {
    match service.spec.mode {
        ServiceMode::Replicated { replicas } => replicas,
        _ => 0,
    }
}

async fn judge(
    monitor: &Monitor,
    state: &ClusterState,
    start: Instant,
    memory: &mut Memory,
) -> Vec<AutomationCommand> {
    let watched = Vec::from_iter(
        state
            .services
            .values()
            .filter(|service| service.has_watched_update()),
    );
    let updates = BTreeMap::from_iter(
        watched
            .iter()
            .map(|service| (service.id, service.template_version)),
    );
    memory.trials.retain(|id, _| updates.contains_key(id));
    if updates.is_empty() {
        return Vec::new();
    }

    let reported = monitor
        .asker
        .ask_all::<BTreeMap<TaskId, Counts>>(state, &Question::Answers(updates))
        .await;
    let reported = reported.into_values().flatten().collect();
    let verdicts = watched.into_iter().filter_map(|service| {
        let trial = memory.trials.entry(service.id).or_default();
        Some(AutomationCommand::Judge {
            service: service.id,
            template_version: service.template_version,
            failure: match trial.judge(start.elapsed(), state, service, &reported)? {
                Verdict::Fail(failure) => Some(failure),
                _ => None,
            },
        })
    });
    verdicts.collect()
}

async fn size(
    monitor: &Monitor,
    cluster: &Cluster,
    start: Instant,
    memory: &mut Memory,
) -> Vec<AutomationCommand> {
    let state = cluster.state();
    memory.autoscalers.retain(|id, _| {
        state
            .services
            .get(id)
            .is_some_and(|service| autoscales(service))
    });
    if !state.services.values().any(|service| autoscales(service)) {
        return Vec::new();
    }

    let reports = monitor.asker.ask_all(&state, &Question::Report).await;
    let (state, now, mut own) = (cluster.state(), monitor.clock.now(), std::mem::take(memory));
    let (own, commands) = calculate(move || {
        own.reports.add(reports);
        let load = Arc::new(own.reports.load(AUTOSCALE_WINDOW));
        let situation = Situation {
            state,
            now,
            load,
            ..Situation::default()
        };

        let services = situation
            .state
            .services
            .values()
            .filter(|service| autoscales(service));
        let commands = Vec::from_iter(
            services.filter_map(|service| own.decide(start.elapsed(), &situation, service)),
        );
        (own, commands)
    })
    .await;
    *memory = own;
    commands
}

impl Memory {
    /// Leaves out a decision that the state already has.
    fn decide(
        &mut self,
        now: Duration,
        situation: &Situation,
        service: &Service,
    ) -> Option<AutomationCommand> {
        let autoscaler = self.autoscalers.entry(service.id).or_default();
        let decision = autoscaler.decide(now, &service.spec, &situation.sample(service))?;

        let blocked = service.sizing.as_ref().filter(|sizing| sizing.is_blocked);
        let is_new = match (&decision, blocked) {
            (Decision::Blocked(reason), Some(known)) => {
                *reason != known.reason
                    && situation.now.distance(known.at) >= BLOCKED_EVENT_INTERVAL
            }
            (Decision::Calm, known) => known.is_some(),
            _ => true,
        };
        is_new.then(|| AutomationCommand::Size {
            service: service.id,
            replicas: replicas(service),
            decision,
        })
    }
}
