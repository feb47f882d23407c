//! Services that sleep, autoscale, run on a schedule, move and are judged, and what must hold for them.
//!
//! The simulation has no measurements, so it makes up the decisions that would follow from them. The clocks of its
//! machines differ, so each change of the leader is a jump of the clock too.
use std::time::Duration;

use minicloud_core::automation::{AutomationCommand, Decision, RunCause, RunState};
use minicloud_core::command::Command;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::plan::moves;
use minicloud_core::spec::{AutomationChange, ServiceMode, ServiceSpec};
use minicloud_core::state::{ClusterState, Service};
use minicloud_core::task::Exit;
use minicloud_core::time::Timestamp;
use minicloud_net::Switch;
use minicloud_node::testing::{Behaviour, FakeExecutor};
use rand::RngExt;
use serde_json::json;
use tokio::io::AsyncReadExt;
use tokio::time::{sleep, timeout};

use super::super::trace::note;
use super::{SERVICE, World};

const JOB: ServiceId = ServiceId(2);
pub(super) const SLEEPY: ServiceId = ServiceId(3);
const JUDGED: ServiceId = ServiceId(4);
const PORT: u16 = 80;
const IDLE_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) fn script_tasks(executor: &FakeExecutor) {
    let exit = Some((Duration::from_millis(1_500), Exit::Completed));
    executor.script(
        "job",
        Behaviour {
            exit,
            ..Behaviour::default()
        },
    );

    let (start_delay, drain) = (Duration::from_millis(30), Duration::from_millis(100));
    executor.script(
        "sleepy",
        Behaviour {
            port: Some(PORT),
            start_delay,
            drain,
            ..Behaviour::default()
        },
    );
}

impl World {
    pub(crate) async fn automate(&mut self) {
        let manager = self.cluster(0).unwrap();
        let web = manager.read().await.unwrap().services[&SERVICE]
            .spec
            .clone();
        let overlap = ["skip", "queue", "replace"][self.random.random_range(0..3)];
        let job = ServiceMode::ReplicatedJob {
            total: 1,
            max_concurrent: 0,
        };

        for (id, name, mode, change) in [
            (
                JOB,
                "job",
                job,
                json!({"schedule": "*/2 * * * * *", "overlap": overlap, "time_limit_ms": 4_000}),
            ),
            (SLEEPY, "sleepy", web.mode, json!({})),
            (
                JUDGED,
                "judged",
                web.mode,
                json!({"autoscale": "2:6", "update_max_error_rate": "1%"}),
            ),
        ] {
            let mut spec = ServiceSpec {
                name: name.into(),
                mode,
                ..ServiceSpec::clone(&web)
            };
            serde_json::from_value::<AutomationChange>(change)
                .unwrap()
                .apply(&mut spec.automation)
                .unwrap();
            spec.task.settings.idle_timeout_ms =
                (id == SLEEPY).then_some(IDLE_TIMEOUT.as_millis() as u64);
            manager
                .propose(Command::CreateService {
                    id,
                    spec: Box::new(spec),
                })
                .await
                .unwrap();
        }

        let (is_automatic, delay_ms) = (Some(self.random.random_bool(0.5)), Some(2_000));
        let rebalance = AutomationCommand::Rebalance {
            is_automatic,
            delay_ms,
        };
        manager.propose(Command::Automate(rebalance)).await.unwrap();
    }

    /// Proposes a random decision through a random manager, whose state can be old.
    pub(crate) fn steer(&mut self) {
        self.check_automation();
        self.visit_sleepers();

        let clusters = self.clusters();
        let Some(via) = clusters
            .get(self.random.random_range(0..clusters.len().max(1)))
            .cloned()
        else {
            return;
        };
        let state = via.state();
        let Some(judged) = state.services.get(&JUDGED) else {
            return;
        };

        let command = match self.random.random_range(0..9) {
            0 => Command::Automate(AutomationCommand::Run { service: JOB }),
            1 => Command::Automate(AutomationCommand::Pause {
                service: JOB,
                is_paused: self.random.random_bool(0.4),
            }),
            2 => {
                let moves = moves(&state, Timestamp::default()).into_iter();
                Command::Automate(AutomationCommand::Move(
                    moves.map(|one| (one.task, one.to)).collect(),
                ))
            }
            3..=4 => resize(judged, self.random.random_range(1..9)),
            5..=6 => {
                let mut spec = Box::new(ServiceSpec::clone(&judged.spec));
                spec.task.force_update += 1;
                Command::UpdateService {
                    id: JUDGED,
                    version: judged.version,
                    spec,
                }
            }
            _ => judge(
                judged,
                self.random
                    .random_bool(0.5)
                    .then(|| "requests fail".to_owned()),
            ),
        };
        note(format!(
            "an operator proposes {:.80}",
            format!("{command:?}")
        ));
        self.requests
            .spawn(async move { drop(via.propose(command).await) });
    }

    /// Wakes tasks at any moment, even while they fall asleep. Faults can end these connections.
    fn visit_sleepers(&mut self) {
        for (switch, task) in self.sleepers() {
            let delay = Duration::from_millis(self.random.random_range(0..1_000));
            tokio::spawn(async move {
                sleep(delay).await;
                visit(&switch, task).await
            });
        }
    }

    fn sleepers(&self) -> Vec<(Switch, TaskId)> {
        let state = self
            .clusters()
            .iter()
            .map(|cluster| cluster.state())
            .max_by_key(|state| state.index);
        let (state, mut sleepers) = (state.unwrap_or_default(), Vec::new());
        for machine in self.machines.iter().filter(|machine| machine.has_node()) {
            let tasks = state
                .tasks_of_node(machine.node())
                .filter(|task| task.service == SLEEPY && task.is_running());
            sleepers.extend(
                tasks.filter_map(|task| Some((machine.running.as_ref()?.switch.clone(), task.id))),
            );
        }
        sleepers
    }

    /// No due time starts two runs, runs do not overlap, and the replicas stay within their bounds.
    fn check_automation(&mut self) {
        for state in self.clusters().iter().map(|cluster| cluster.state()) {
            let (Some(job), Some(judged)) = (state.services.get(&JOB), state.services.get(&JUDGED))
            else {
                continue;
            };
            assert!(matches!(
                judged.spec.mode,
                ServiceMode::Replicated { replicas: 2..=6 }
            ));

            for run in &job.runs.history {
                let known = *self.runs.entry(run.number).or_insert(run.trigger);
                assert_eq!(known, run.trigger, "run {}", run.number);
            }
            let live = Vec::from_iter(state.tasks_of_service(JOB).filter(|task| task.is_live()));
            // The plan that ends a run may not know its task. The next plan stops it.
            let last = job.runs.history.last().map(|run| run.template_version);
            assert!(
                live.len() <= 1 && live.iter().all(|task| Some(task.template_version) == last),
                "{live:?}"
            );
        }

        let due = self
            .runs
            .values()
            .filter(|trigger| trigger.cause != RunCause::Manual);
        assert!(
            due.map(|trigger| trigger.due_at).is_sorted_by(|a, b| a < b),
            "{:?}",
            self.runs
        );
    }

    /// Ends what would keep the cluster busy. Returns what is still in progress.
    pub(super) async fn calm_down(&self, state: &ClusterState) -> Result<(), String> {
        let (Some(job), Some(judged)) = (state.services.get(&JOB), state.services.get(&JUDGED))
        else {
            return Ok(());
        };
        let pause = Command::Automate(AutomationCommand::Pause {
            service: JOB,
            is_paused: true,
        });
        let commands = [
            (!job.runs.is_paused).then_some(pause),
            judged.awaits_approval().then(|| judge(judged, None)),
        ];
        for command in commands.into_iter().flatten() {
            let (manager, _) = self
                .any_manager()
                .await
                .map_err(|error| error.to_string())?;
            drop(manager.propose(command).await);
        }

        let has_all = |id| {
            let running = state
                .tasks_of_service(id)
                .filter(|task| task.is_running())
                .count() as u32;
            state.services[&id].spec.mode == ServiceMode::Replicated { replicas: running }
        };
        let last_change = state.nodes.values().map(|node| node.version).max();
        let mut live = state.tasks.values().filter(|task| task.is_live());
        let has_given_up = live.any(|task| task.stayed > last_change);
        let is_unbalanced = state.rebalancing().is_automatic
            && !has_given_up
            && !moves(state, Timestamp::default()).is_empty();
        let problems = [
            (
                !job.runs.is_paused || job.runs.current().is_some() || job.runs.waiting.is_some(),
                "the job runs",
            ),
            (
                judged
                    .update
                    .as_ref()
                    .is_some_and(|update| update.state.is_under_way()),
                "the update continues",
            ),
            (
                is_unbalanced || state.tasks.values().any(|task| task.destination.is_some()),
                "tasks move",
            ),
            (!has_all(SLEEPY) || !has_all(JUDGED), "tasks are missing"),
        ];
        problems
            .iter()
            .find(|(holds, _)| *holds)
            .map_or(Ok(()), |(_, problem)| Err((*problem).to_owned()))
    }

    /// Without faults, a run completes, and each sleeping task answers at any moment and then sleeps again.
    pub(crate) async fn check_automation_at_rest(&mut self) {
        let (manager, state) = self.any_manager().await.unwrap();
        manager
            .propose(Command::Automate(AutomationCommand::Run { service: JOB }))
            .await
            .unwrap();
        self.wait_until_settled().await;
        self.check_automation();
        let last = manager.read().await.unwrap().services[&JOB]
            .runs
            .history
            .last()
            .cloned()
            .unwrap();
        assert_eq!(
            (last.number, last.state),
            (state.services[&JOB].runs.next_number(), RunState::Complete)
        );

        for (switch, task) in self.sleepers() {
            for _ in 0..3 {
                assert!(visit(&switch, task).await, "task {task} does not answer");
                sleep(IDLE_TIMEOUT + Duration::from_millis(self.random.random_range(0..150))).await;
            }
            sleep(IDLE_TIMEOUT).await;

            let mut executors = self
                .machines
                .iter()
                .filter_map(|machine| machine.running.as_ref());
            assert!(
                executors.all(|node| !node.executor.running_ids().contains(&task)),
                "task {task} is awake"
            );
        }
    }
}

async fn visit(switch: &Switch, task: TaskId) -> bool {
    let greeting = async {
        let connection = switch
            .connect_host_port(([192, 0, 2, 1], 9).into(), task, PORT, None)
            .await;
        connection.ok()?.read_u8().await.ok()
    };
    timeout(Duration::from_secs(1), greeting).await == Ok(Some(1))
}

fn resize(service: &Service, wanted: u32) -> Command {
    let ServiceMode::Replicated { replicas } = service.spec.mode else {
        unreachable!()
    };
    let decision = Decision::Resize {
        replicas: wanted,
        reason: "requests wait".to_owned(),
    };
    Command::Automate(AutomationCommand::Size {
        service: service.id,
        replicas,
        decision,
    })
}

fn judge(service: &Service, failure: Option<String>) -> Command {
    let template_version = service.template_version;
    Command::Automate(AutomationCommand::Judge {
        service: service.id,
        template_version,
        failure,
    })
}
