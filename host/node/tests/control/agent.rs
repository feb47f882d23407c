//! Tests one agent with scripted views: how it starts and stops tasks, and how tasks share volumes
//! and components.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::{FileId, Index, NodeId, ServiceId, TaskId, VolumeId};
use minicloud_core::spec::{Digest, FileReference, Image, Mount, MountKind, TaskTemplate};
use minicloud_core::state::Slot;
use minicloud_core::task::{Exit, TaskState};
use minicloud_core::view::{AssignedTask, NodeView};
use minicloud_net::{NoUplink, Switch};
use minicloud_node::testing::{Behaviour, FakeExecutor, FakeFiles, FakeImages, NoLogs, TestClock};
use minicloud_node::worker::agent::{Agent, AgentOptions, RunningTasks, StartedJobs};
use minicloud_node::worker::session::SessionHandle;
use minicloud_node::worker::volumes::{LocalVolumes, Volumes};
use minicloud_node_base::env::Clock;
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

/// An agent without a session. The test acts as the leader.
struct Fixture {
    session: SessionHandle,
    executor: Arc<FakeExecutor>,
    images: Arc<FakeImages>,
    files: Arc<FakeFiles>,
    volumes: Arc<LocalVolumes>,
    running: RunningTasks,
    clock: Arc<dyn Clock>,
    shutdown: CancellationToken,
    agent: JoinHandle<()>,
    tasks: BTreeMap<TaskId, Arc<AssignedTask>>,
    index: u64,
    folder: Arc<TempDir>,
}

fn task(id: u64) -> AssignedTask {
    AssignedTask {
        id: TaskId(id),
        service: ServiceId(1),
        service_name: "web".into(),
        slot: Slot::Replica(id as u32),
        hostname: format!("web-{id}"),
        template: Arc::new(TaskTemplate::new(Image {
            name: "web".into(),
            digest: Digest([0; 32]),
        })),
        desired: TaskState::Running,
        start_at_ms: None,
        start_in_ms: None,
        addresses: BTreeMap::new(),
        volumes: BTreeMap::new(),
        volume_sizes: BTreeMap::new(),
        host_ports: Vec::new(),
        version: Index(0),
    }
}

impl Fixture {
    fn new() -> Fixture {
        Fixture::in_folder(Arc::new(tempfile::tempdir().unwrap()))
    }

    /// Starts an agent with the files that earlier agents have left in the folder.
    fn in_folder(folder: Arc<TempDir>) -> Fixture {
        let session = SessionHandle::detached();
        let executor = FakeExecutor::new();
        let clock = TestClock::new();
        let images = Arc::new(FakeImages::default());
        let files = Arc::new(FakeFiles::default());
        let volumes = Arc::new(LocalVolumes::new(folder.path().join("volumes")));
        let (agent, running) = Agent::new(AgentOptions {
            node: NodeId(1),
            clock: Arc::clone(&clock),
            session: session.clone(),
            executor: executor.clone(),
            images: images.clone(),
            files: files.clone(),
            logs: Arc::new(NoLogs),
            consoles: Default::default(),
            volumes: volumes.clone(),
            started_jobs: StartedJobs::new(folder.path().join("jobs")),
            switch: Switch::new(NodeId(1), Arc::new(NoUplink)),
            on_view: Box::new(|_| {}),
        });

        let shutdown = CancellationToken::new();
        let agent = tokio::spawn(agent.run(shutdown.clone()));

        Fixture {
            session,
            executor,
            images,
            files,
            volumes,
            running,
            clock,
            shutdown,
            agent,
            tasks: BTreeMap::new(),
            index: 0,
            folder,
        }
    }

    /// Adds or replaces a task in the view. Returns the index of the view.
    fn put(&mut self, mut task: AssignedTask) -> Index {
        task.version = Index(self.index + 1);
        self.tasks.insert(task.id, Arc::new(task));
        self.show()
    }

    /// Changes the desired state of a task.
    fn desire(&mut self, id: u64, desired: TaskState) -> Index {
        let task = AssignedTask::clone(&self.tasks[&TaskId(id)]);
        self.put(AssignedTask { desired, ..task })
    }

    fn drop_task(&mut self, id: u64) -> Index {
        self.tasks.remove(&TaskId(id));
        self.show()
    }

    /// Gives the agent a new view with the current tasks.
    fn show(&mut self) -> Index {
        self.index += 1;
        let tasks = self
            .tasks
            .iter()
            .map(|(id, task)| (*id, Arc::clone(task)))
            .collect();
        self.session.show(NodeView {
            index: Index(self.index),
            tasks,
            ..NodeView::default()
        });
        Index(self.index)
    }

    fn state(&self, id: u64) -> Option<TaskState> {
        self.session
            .latest_status(TaskId(id))
            .map(|status| status.state)
    }

    fn message(&self, id: u64) -> String {
        self.session
            .latest_status(TaskId(id))
            .map(|status| status.message)
            .unwrap_or_default()
    }

    /// Waits until a task reaches a state, for up to a minute on tokio's clock.
    async fn reaches(&self, id: u64, state: TaskState) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while self.state(id) != Some(state) {
            assert!(
                Instant::now() < deadline,
                "task {id} is {:?}, not {state}",
                self.session.latest_status(TaskId(id))
            );
            sleep(Duration::from_millis(1)).await;
        }
    }

    fn asked(&self) -> Vec<String> {
        self.executor.asked()
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_stops_after_all_nodes_have_removed_it_from_their_routes() {
    let mut fixture = Fixture::new();
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Running).await;

    let stopped_at = fixture.desire(1, TaskState::Shutdown);
    sleep(Duration::from_millis(300)).await;
    fixture.session.raise_acknowledged(Index(stopped_at.0 - 1));
    sleep(Duration::from_millis(300)).await;
    assert_eq!(fixture.asked(), ["prepare", "start web.1"]);

    fixture.session.raise_acknowledged(stopped_at);
    fixture.reaches(1, TaskState::Shutdown).await;
    assert_eq!(fixture.asked(), ["prepare", "start web.1", "stop web.1"]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_never_acknowledges_delays_a_stop_by_at_most_a_second() {
    let mut fixture = Fixture::new();
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Running).await;

    let began = Instant::now();
    fixture.desire(1, TaskState::Remove);
    fixture.reaches(1, TaskState::Shutdown).await;
    assert!(
        (1_000..1_100).contains(&(began.elapsed().as_millis() as u64)),
        "{:?}",
        began.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_task_drains_no_longer_than_its_grace_period() {
    for (drain, deaf, expected) in [(2, false, 2), (60, false, 10), (0, true, 11)] {
        let mut fixture = Fixture::new();
        fixture.executor.script(
            "web",
            Behaviour {
                drain: Duration::from_secs(drain),
                deaf,
                ..Behaviour::default()
            },
        );

        fixture.put(task(1));
        fixture.reaches(1, TaskState::Running).await;
        fixture.session.raise_acknowledged(Index(9));

        let began = Instant::now();
        fixture.desire(1, TaskState::Shutdown);
        fixture.reaches(1, TaskState::Shutdown).await;
        assert_eq!(
            began.elapsed().as_millis() / 100,
            expected * 10,
            "drain {drain}, deaf {deaf}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_that_leaves_the_view_is_stopped_and_forgotten() {
    let mut fixture = Fixture::new();
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Running).await;

    fixture.drop_task(1);
    sleep(Duration::from_millis(100)).await;
    assert_eq!(fixture.executor.running(), Vec::<String>::new());
    assert_eq!(fixture.state(1), None);
    assert!(fixture.running.usages().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_task_that_returns_to_the_view_while_it_stops_runs_again() {
    let mut fixture = Fixture::new();
    fixture.executor.script(
        "web",
        Behaviour {
            drain: Duration::from_secs(1),
            ..Behaviour::default()
        },
    );
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Running).await;

    fixture.drop_task(1);
    sleep(Duration::from_millis(100)).await;
    fixture.put(task(1));
    sleep(Duration::from_secs(2)).await;

    assert_eq!(
        fixture.asked(),
        ["prepare", "start web.1", "stop web.1", "start web.1"]
    );
    assert_eq!(fixture.state(1), Some(TaskState::Running));
}

#[tokio::test(start_paused = true)]
async fn a_component_is_prepared_once_and_does_not_wait_for_others() {
    let mut fixture = Fixture::new();
    fixture
        .executor
        .script_prepare(Duration::from_millis(100), None);

    for id in 1..=50 {
        let mut task = task(id);
        let template = Arc::make_mut(&mut task.template);
        template.image.digest = Digest([(id % 10) as u8; 32]);
        fixture.put(task);
    }
    for id in 1..=50 {
        fixture.reaches(id, TaskState::Running).await;
    }

    let asked = fixture.asked();
    let prepared = asked.iter().filter(|asked| *asked == "prepare").count();
    assert_eq!(prepared, 10);
    assert_eq!(fixture.executor.preparing_max(), 10);
}

#[tokio::test(start_paused = true)]
async fn the_next_task_repeats_a_failed_preparation() {
    let mut fixture = Fixture::new();
    fixture
        .executor
        .script_prepare(Duration::from_millis(10), Some("not a component"));
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Rejected).await;
    assert_eq!(fixture.message(1), "not a component");

    fixture.executor.script_prepare(Duration::ZERO, None);
    fixture.put(task(2));
    fixture.reaches(2, TaskState::Running).await;

    let mut lost = task(3);
    Arc::make_mut(&mut lost.template).image.digest = Digest([9; 32]);
    fixture.images.lose(Digest([9; 32]));
    fixture.put(lost);
    fixture.reaches(3, TaskState::Rejected).await;
    assert!(
        fixture.message(3).contains("no node has image"),
        "{}",
        fixture.message(3)
    );
}

#[tokio::test(start_paused = true)]
async fn a_failed_start_fails_the_task_and_a_stop_waits_for_the_start() {
    let mut fixture = Fixture::new();
    fixture.executor.script(
        "web",
        Behaviour {
            start_error: Some("no memory".into()),
            ..Behaviour::default()
        },
    );
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Failed).await;
    assert_eq!(fixture.message(1), "no memory");

    fixture.executor.script(
        "web",
        Behaviour {
            start_delay: Duration::from_millis(500),
            ..Behaviour::default()
        },
    );
    fixture.put(task(2));
    fixture.reaches(2, TaskState::Starting).await;

    let began = Instant::now();
    fixture.desire(2, TaskState::Shutdown);
    fixture.reaches(2, TaskState::Shutdown).await;
    assert!(
        (490..600).contains(&(began.elapsed().as_millis() as u64)),
        "{:?}",
        began.elapsed()
    );
    assert!(fixture.executor.running().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_task_that_traps_is_reported_with_its_backtrace() {
    let mut fixture = Fixture::new();
    fixture.put(task(1));
    fixture.reaches(1, TaskState::Running).await;

    fixture.executor.end(
        TaskId(1),
        Exit::Trapped {
            message: "out of bounds".into(),
            backtrace: "at f".into(),
        },
    );
    fixture.reaches(1, TaskState::Failed).await;
    let status = fixture.session.latest_status(TaskId(1)).unwrap();
    assert_eq!(status.message, "out of bounds");
    assert_eq!(status.backtrace, "at f");
}

#[tokio::test(start_paused = true)]
async fn a_task_does_not_start_before_its_start_time() {
    let mut fixture = Fixture::new();
    let mut late = task(1);
    late.start_at_ms = Some(fixture.clock.now().0 + 700);

    let began = Instant::now();
    fixture.put(late);
    fixture.reaches(1, TaskState::Accepted).await;
    fixture.reaches(1, TaskState::Running).await;
    assert!(
        (700..720).contains(&(began.elapsed().as_millis() as u64)),
        "{:?}",
        began.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_volume_has_one_task_at_a_time_and_the_next_one_says_what_it_waits_for() {
    let mut fixture = Fixture::new();
    let mounting = |id| {
        let mut task = task(id);
        let mount = |target: &str| Mount {
            kind: MountKind::Volume,
            source: "data".into(),
            target: target.into(),
            read_only: false,
            size_bytes: None,
            copies: None,
        };
        Arc::make_mut(&mut task.template).mounts = vec![mount("/data"), mount("/again")];
        task.volumes = [("data".to_owned(), VolumeId(5))].into();
        task
    };

    fixture.put(mounting(1));
    fixture.reaches(1, TaskState::Running).await;
    let run = fixture.executor.run_of(TaskId(1)).unwrap();
    assert!(
        run.mounts.len() == 2 && run.mounts[0].host.is_dir() && run.mounts[1].guest == "/again",
        "{run:?}"
    );

    fixture.put(mounting(2));
    fixture.reaches(2, TaskState::Ready).await;
    sleep(Duration::from_secs(5)).await;
    assert_eq!(
        fixture.message(2),
        format!(
            "waiting for volume 'data', which is in use by task {}",
            TaskId(1)
        )
    );

    fixture.desire(1, TaskState::Shutdown);
    fixture.reaches(2, TaskState::Running).await;
    assert_eq!(fixture.volumes.holder(VolumeId(5)), Some(TaskId(2)));

    // A task that stops waiting leaves nothing behind.
    fixture.put(mounting(3));
    fixture.reaches(3, TaskState::Ready).await;
    fixture.desire(3, TaskState::Shutdown);
    fixture.reaches(3, TaskState::Shutdown).await;

    fixture.desire(2, TaskState::Shutdown);
    fixture.reaches(2, TaskState::Shutdown).await;
    assert_eq!(fixture.volumes.holder(VolumeId(5)), None);
}

#[tokio::test(start_paused = true)]
async fn a_task_with_a_missing_volume_is_rejected() {
    let mut fixture = Fixture::new();
    let mut task = task(1);
    Arc::make_mut(&mut task.template).mounts = vec![Mount {
        kind: MountKind::Volume,
        source: "data".into(),
        target: "/data".into(),
        read_only: true,
        size_bytes: None,
        copies: None,
    }];
    fixture.put(task);
    fixture.reaches(1, TaskState::Rejected).await;
    assert_eq!(fixture.message(1), "volume 'data' does not exist");
}

#[tokio::test(start_paused = true)]
async fn a_task_starts_with_its_secrets_or_not_at_all() {
    let mut fixture = Fixture::new();
    let with_secret = |id| {
        let mut task = task(id);
        let (name, target) = ("password".to_owned(), "/run/secrets/password".to_owned());
        Arc::make_mut(&mut task.template).secrets = vec![FileReference {
            id: FileId(5),
            name,
            target,
            mode: 0o400,
        }];
        task
    };

    fixture.put(task(1));
    fixture.put(with_secret(2));
    fixture.reaches(2, TaskState::Running).await;
    assert_eq!(
        fixture.files.asked(),
        [TaskId(2)],
        "a task without files requests none"
    );

    let run = fixture.executor.run_of(TaskId(2)).unwrap();
    let [file] = run.files.as_slice() else {
        panic!("{run:?}")
    };
    assert_eq!(file.target, "/run/secrets/password");
    assert_eq!(file.mode, 0o400);
    assert_eq!(**file.content.bytes(), *b"password");
    assert_eq!(
        format!("{:?}", file.content),
        "(8 bytes)",
        "the content is not shown"
    );

    fixture.files.refuse("secret 'password' no longer exists");
    fixture.put(with_secret(3));
    fixture.reaches(3, TaskState::Rejected).await;
    assert_eq!(fixture.message(3), "secret 'password' no longer exists");
}

#[tokio::test(start_paused = true)]
async fn the_tasks_of_a_node_end_when_the_node_stops() {
    let mut fixture = Fixture::new();
    fixture.executor.script(
        "web",
        Behaviour {
            drain: Duration::from_secs(60),
            ..Behaviour::default()
        },
    );
    for id in 1..=20 {
        fixture.put(task(id));
    }
    fixture.reaches(20, TaskState::Running).await;

    let began = Instant::now();
    fixture.shutdown.cancel();
    (&mut fixture.agent).await.unwrap();
    assert!(fixture.executor.running().is_empty());
    assert!(
        began.elapsed() < Duration::from_secs(4),
        "{:?}",
        began.elapsed()
    );
}

#[tokio::test(start_paused = true)]
async fn a_view_is_acknowledged_when_the_agent_uses_it() {
    let mut fixture = Fixture::new();
    let mut applied = fixture.session.applied();
    let index = fixture.put(task(1));
    applied.wait_for(|applied| *applied == index).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn ten_thousand_tasks_start_and_stop() {
    let mut fixture = Fixture::new();
    for id in 1..=10_000 {
        fixture.index += 1;
        fixture.tasks.insert(TaskId(id), Arc::new(task(id)));
    }
    fixture.show();
    fixture.reaches(10_000, TaskState::Running).await;
    assert_eq!(fixture.running.usages().len(), 10_000);

    fixture.tasks.clear();
    fixture.show();
    sleep(Duration::from_millis(100)).await;
    assert!(fixture.executor.running().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_restarted_agent_starts_the_tasks_of_services_again_but_not_those_of_jobs() {
    let show = |fixture: &mut Fixture| {
        fixture.put(task(1));
        fixture.put(AssignedTask {
            desired: TaskState::Complete,
            ..task(2)
        });
    };
    let mut first = Fixture::new();
    show(&mut first);
    first.reaches(1, TaskState::Running).await;
    first.reaches(2, TaskState::Running).await;
    first.agent.abort();

    let mut second = Fixture::in_folder(first.folder.clone());
    show(&mut second);
    second.reaches(1, TaskState::Running).await;
    second.reaches(2, TaskState::Failed).await;
    assert!(second.executor.run_of(TaskId(2)).is_none());
    assert_eq!(
        second.message(2),
        "the node stopped while the task was running; a task of a job starts only once"
    );

    // The record of a task is kept only as long as the task is in the view.
    let records = second.folder.path().join("jobs");
    let count = || std::fs::read_dir(&records).unwrap().count();
    assert_eq!(count(), 1);
    second.drop_task(2);
    while count() > 0 {
        sleep(Duration::from_millis(1)).await;
    }
}
