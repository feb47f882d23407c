//! Operators deploy a stack, roll it back and cancel, through any manager and at any moment. Some versions cannot run.
//!
//! All services of a deployment have the same version, so a stack between two versions is easy to see.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use minicloud_core::deployment::{
    Deployment, DeploymentCommand, DeploymentKind, DeploymentSnapshot, DeploymentState,
    STACK_LABEL, Step,
};
use minicloud_core::id::{DeploymentId, ServiceId, TaskId};
use minicloud_core::spec::{ServiceMode, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_core::task::Exit;
use minicloud_node::manager::deployments::{DeploymentChores, drive_deployments};
use minicloud_node::testing::{Behaviour, FakeExecutor};
use minicloud_node_consensus::cluster::ClusterSlot;
use rand::{Rng, RngExt};
use tokio::time::sleep;

use super::super::trace::note;
use super::{SERVICE, World};

const STACK: &str = "shop";
const JOB: &str = "shop_migrate";
const BROKEN: &str = "shop_broken";

/// What the operators have seen.
#[derive(Default)]
pub(super) struct Deployments {
    ended: BTreeMap<DeploymentId, (u64, DeploymentState)>,
    acknowledged: Arc<Mutex<BTreeSet<DeploymentId>>>,
    /// The ids of all deployments that any manager has shown.
    seen: BTreeSet<DeploymentId>,
}

#[derive(Clone, Copy, PartialEq)]
enum Flaw {
    Crashes,
    FindsNoNode,
}

struct SlowChores;

#[async_trait]
impl DeploymentChores for SlowChores {
    async fn snapshot(&self, deployment: &Deployment, volume: &str) -> Result<String, String> {
        sleep(Duration::from_millis(400)).await;
        Ok(format!("{volume}@{}", deployment.number))
    }

    async fn last_lines(&self, _: TaskId) -> Vec<String> {
        sleep(Duration::from_millis(200)).await;
        Vec::new()
    }
}

/// Does what the API of a node does.
pub(crate) async fn carry_out_deployments(slot: ClusterSlot) {
    loop {
        let cluster = slot.filled().await;
        tokio::select! {
            biased;
            () = cluster.ended() => {}
            () = drive_deployments(cluster.clone(), Arc::new(SlowChores)) => {}
        }
        sleep(Duration::from_millis(100)).await;
    }
}

pub(super) fn script_tasks(executor: &FakeExecutor) {
    let ending = |exit| Behaviour {
        exit: Some((Duration::from_millis(200), exit)),
        ..Behaviour::default()
    };
    executor.script(JOB, ending(Exit::Completed));
    executor.script(BROKEN, ending(Exit::Failed { code: 1 }));
}

impl World {
    pub(crate) fn deploy(&mut self) {
        self.check_deployments();
        let clusters = self.clusters();
        let Some(via) = clusters
            .get(self.random.random_range(0..clusters.len().max(1)))
            .cloned()
        else {
            return;
        };
        let state = via.state();
        if !state.services.contains_key(&SERVICE) {
            return;
        }

        let running = state.running_deployment(STACK).map(|row| row.id);
        let row = match (self.random.random_range(0..12), running) {
            (0, Some(id)) => {
                note("an operator cancels the deployment");
                let cancel = DeploymentCommand::Cancel {
                    id,
                    user: "the operator".to_owned(),
                };
                self.requests
                    .spawn(async move { drop(via.propose(cancel.into()).await) });
                return;
            }
            (0..=2, _) => state.rollback_of(STACK, None).ok(),
            (3, _) => Some(self.version(&state, Some(Flaw::Crashes))),
            (4, _) => Some(self.version(&state, Some(Flaw::FindsNoNode))),
            _ => Some(self.version(&state, None)),
        };
        let Some(row) = row.map(|row| self.with_ids(row)) else {
            return;
        };

        note(format!(
            "an operator begins the {} {}",
            row.kind.command(),
            row.id
        ));
        let (id, acknowledged) = (row.id, self.deployments.acknowledged.clone());
        self.requests.spawn(async move {
            if via
                .propose(DeploymentCommand::Begin(Box::new(row)).into())
                .await
                .is_ok()
            {
                acknowledged.lock().unwrap().insert(id);
            }
        });
    }

    fn version(&mut self, state: &ClusterState, flaw: Option<Flaw>) -> Deployment {
        let version = self.random.next_u32().to_string();
        let has_extra = self.random.random_bool(0.5);
        let mut names = vec![("shop_db", 0), (JOB, 1), ("shop_web", 2)];
        names.extend(has_extra.then_some(("shop_extra", 2)));
        names.extend((flaw == Some(Flaw::Crashes)).then_some((BROKEN, 2)));

        let mut steps = Vec::new();
        for (name, group) in names {
            let mut spec = ServiceSpec::clone(&state.services[&SERVICE].spec);
            spec.name = name.to_owned();
            spec.labels.insert(STACK_LABEL.to_owned(), STACK.to_owned());
            spec.task.args = vec![version.clone()];
            if name != JOB {
                (spec.update.monitor_ms, spec.rollback.monitor_ms) = (300, 300);
            }
            spec.mode = match name {
                JOB => ServiceMode::ReplicatedJob {
                    total: 1,
                    max_concurrent: 0,
                },
                _ => ServiceMode::Replicated { replicas: 1 },
            };
            if name == "shop_web" && flaw == Some(Flaw::FindsNoNode) {
                spec.task.constraints = vec!["node.hostname==none".parse().unwrap()];
            }
            steps.push(Step {
                name: spec.name.clone(),
                spec: Some(Arc::new(spec)),
                group,
                is_awaited: name == JOB,
                ..Step::default()
            });
        }
        for name in ["shop_extra", BROKEN] {
            if steps.iter().all(|step| step.name != name) {
                steps.push(Step {
                    name: name.to_owned(),
                    ..Step::default()
                });
            }
        }

        let snapshots = vec![DeploymentSnapshot {
            volume: "shop_data".to_owned(),
            ..DeploymentSnapshot::default()
        }];
        Deployment {
            stack: STACK.to_owned(),
            steps,
            snapshots,
            timeout_ms: Some(4_000),
            ..Deployment::default()
        }
    }

    fn with_ids(&mut self, mut row: Deployment) -> Deployment {
        row.id = DeploymentId(self.random.next_u64() >> 8);
        for step in &mut row.steps {
            step.new_id = ServiceId(self.random.next_u64() >> 8);
        }
        row
    }

    fn check_deployments(&mut self) {
        for state in self.clusters().iter().map(|cluster| cluster.state()) {
            let history = state.history_of(STACK);
            let unfinished = history.iter().filter(|row| !row.state.has_ended());
            assert!(
                unfinished
                    .map(|row| row.number)
                    .all(|number| number == history.last().unwrap().number)
            );

            for row in &history {
                self.deployments.seen.insert(row.id);
                if row.state.has_ended() {
                    let known = self.deployments.ended.entry(row.id).or_insert_with(|| {
                        note(format!(
                            "deployment {} has the result '{}'",
                            row.number, row.state
                        ));
                        (row.number, row.state)
                    });
                    assert_eq!(*known, (row.number, row.state), "a result has changed");
                }
                let job = row
                    .steps
                    .iter()
                    .find(|step| step.name == JOB && step.spec.is_some());
                assert!(
                    job.is_none() || row.kind != DeploymentKind::Rollback,
                    "a rollback runs the job"
                );
                let has_snapshot = row.snapshots.iter().all(|snapshot| snapshot.name.is_some());
                assert!(
                    has_snapshot || job.is_none_or(|job| job.action.is_none()),
                    "the job runs without a snapshot"
                );
            }
            check_version(&state);
        }
    }

    /// Without faults, no deployment was lost, and the next one succeeds without any manual step.
    pub(crate) async fn check_deployments_at_rest(&mut self) {
        self.check_deployments();
        let acknowledged = self.deployments.acknowledged.lock().unwrap().clone();
        assert!(
            acknowledged.is_subset(&self.deployments.seen),
            "a deployment is lost"
        );

        let (manager, state) = self.any_manager().await.unwrap();
        let mut row = self.version(&state, None);
        row.timeout_ms = None;
        let row = self.with_ids(row);
        let id = row.id;
        manager
            .propose(DeploymentCommand::Begin(Box::new(row)).into())
            .await
            .unwrap();
        self.wait_until_settled().await;
        self.check_deployments();

        let state = manager.read().await.unwrap();
        let row = state.deployment(id).unwrap();
        assert_eq!(row.state, DeploymentState::Succeeded, "{:?}", row.failure);
        for step in row
            .steps
            .iter()
            .filter(|step| step.spec.is_some() && !step.ends())
        {
            let running = state
                .tasks_of_service(step.service)
                .filter(|task| task.is_running());
            let versions = Vec::from_iter(running.map(|task| &state.template(task).args));
            assert_eq!(versions, [&step.spec.as_ref().unwrap().task.args]);
        }
    }
}

/// Between deployments, the stack is exactly the last one that succeeded, unless the history says otherwise.
fn check_version(state: &ClusterState) {
    let mut history = state.history_of(STACK).into_iter();
    let wanted = match history.rfind(|row| row.state != DeploymentState::TakenBack) {
        Some(row) if row.state != DeploymentState::Succeeded => return,
        last => last.into_iter().flat_map(|row| row.needed_specs()),
    };

    let versions = |specs: Vec<&ServiceSpec>| {
        let specs = specs.into_iter().filter(|spec| spec.name != JOB);
        BTreeSet::from_iter(specs.map(|spec| (spec.name.clone(), spec.task.args.clone())))
    };
    let current = state.services_of_stack(STACK).map(|service| &*service.spec);
    assert_eq!(versions(current.collect()), versions(wanted.collect()));
}

pub(super) fn check_ended(state: &ClusterState) -> Result<(), String> {
    match state.running_deployment(STACK) {
        Some(row) => Err(format!(
            "deployment {} is {} in group {}",
            row.number, row.state, row.group
        )),
        None => Ok(()),
    }
}
