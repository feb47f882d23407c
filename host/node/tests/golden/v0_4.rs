//! The content of the files of version 0.4. In addition to the content of version 0.3, they have the proxies
//! and the rate limit of routes, the renewal information of a certificate, the copies of volumes, users,
//! the audit log, an upgrade, the settings for monitoring and a session of the dashboard.
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::access::{AuditEntry, Session, User, UserAuthority};
use minicloud_core::automation::{
    AutomationCommand, BackupOutcome, BackupPlan, Decision, RunState, RunStep,
};
use minicloud_core::certificate::{CertificateChange, RenewalAnswer, SealedKey};
use minicloud_core::command::{AccessCommand, Change, Command};
use minicloud_core::copies::{
    ContinuousBackup, CopiesChange, CopiesCommand, CopySet, CopyStep, Fill, Filled, Proposal,
    VolumeDefaultsChange,
};
use minicloud_core::id::{FileId, Index, NodeId, ServiceId, TaskId, VolumeId};
use minicloud_core::monitoring::{MonitoringChange, MonitoringCommand, Webhook};
use minicloud_core::spec::{Digest, Payload, RouteClientsChange};
use minicloud_core::state::{ClusterState, Row, Service};
use minicloud_core::time::Timestamp;
use minicloud_core::upgrade::Upgrade;
use minicloud_core::version::ClusterVersion;
use minicloud_node::backup::Contents;
use serde_json::json;

use crate::v0_3;

pub(crate) fn backup(state: ClusterState) -> Contents {
    let mut contents = v0_3::backup(state);
    contents.summary.version = "0.4.0".to_owned();
    contents
}

/// The last command of version 0.3 stays the last one, because the state must not contain it.
pub(crate) fn commands() -> Vec<Command> {
    let mut commands = v0_3::commands();
    let last = commands.pop();
    commands.push(Command::RaiseClusterVersion {
        version: ClusterVersion::V0_4,
    });
    commands.push(Command::UpdateRouteClients(route_clients()));
    for row in rows() {
        if let Row::Certificate(certificate) = row {
            let certificate = Box::new(Arc::unwrap_or_clone(certificate));
            commands.push(CertificateChange::Put(certificate).into());
        }
    }
    commands.extend(copy_commands());
    commands.extend(access_commands());
    commands.push(Command::SetUpgrade(Box::new(upgrade())));
    commands.extend(monitoring_commands().map(Command::from));
    commands.extend(automation_commands());
    commands.extend(last);
    commands
}

pub(crate) fn rows() -> Vec<Row> {
    let mut rows = v0_3::rows();
    for row in &mut rows {
        match row {
            Row::Cluster(cluster) => {
                let cluster = Arc::make_mut(cluster);
                cluster.cluster_version = ClusterVersion::V0_4;
                cluster.https.clients = route_clients().applied_to(Default::default());
                cluster.volume_defaults.copies = 2;
                cluster.user_authority = Some(Arc::new(user_authority()));
                cluster.monitoring = monitoring().applied_to(&Default::default()).into();
                cluster.webhook = Some(Arc::new(webhook()));
                cluster.upgrade = Some(Arc::new(upgrade()));
                cluster.rebalancing = from_json(json!({"is_automatic": true, "delay_ms": 9}));
                cluster.backups = from_json(
                    json!({"plan": backup_plan(), "access": webhook().url, "version": 4, "outcome": backup_outcome()}),
                );
            }
            Row::Service(service) => add_automation(Arc::make_mut(service)),
            Row::Task(task) => {
                let task = Arc::make_mut(task);
                (task.destination, task.stayed) = (Some(NodeId(2)), Some(Index(17)));
            }
            Row::Volume(volume) => {
                let volume = Arc::make_mut(volume);
                volume.copies = copies_change().applied_to(&volume.copies).unwrap();
                volume.copy_set = Some(Arc::new(copy_set()));
                (volume.is_filling, volume.backup) = (true, Some(continuous_backup()));
            }
            Row::Certificate(certificate) => {
                let window = RenewalAnswer::Window {
                    start: Timestamp(10),
                    end: Timestamp(20),
                    retry_after: Some(Duration::from_secs(600)),
                };
                for answer in [window, RenewalAnswer::Outage] {
                    Arc::make_mut(certificate).record_renewal(answer, Timestamp(7), 3);
                }
            }
            _ => {}
        }
    }

    rows.extend([Row::User(Arc::new(user())), Row::Audit(Arc::new(entry()))]);
    rows.push(Row::Session(Arc::new(session())));
    rows
}

fn from_json<T: serde::de::DeserializeOwned>(value: serde_json::Value) -> T {
    serde_json::from_value(value).unwrap()
}

fn add_automation(service: &mut Service) {
    let schedule = json!({"expression": "@daily", "timezone": "UTC", "overlap": "queue", "time_limit_ms": 9, "skips_missed": true});
    let autoscale = json!({"min": 1, "max": 9, "cpu_percent": 70});
    let spec = Arc::make_mut(&mut service.spec);
    spec.automation = from_json(
        json!({"autoscale": autoscale, "schedule": schedule, "update_max_error_ppm": 7, "update_max_latency_ms": 8}),
    );
    spec.task.settings.idle_timeout_ms = Some(900);
    spec.task.settings.instances = Some(from_json(json!("auto")));

    let trigger = json!({"cause": "catch-up", "due_at": 5});
    let run = json!({"number": 3, "trigger": trigger, "template_version": 4, "state": "timed_out", "started_at": 6, "ended_at": 7, "task": "00000000000t", "exit_code": 1});
    service.runs = from_json(
        json!({"revision": 2, "is_paused": true, "next_at": 8, "waiting": trigger, "skipped": 1, "skip_reason": "late", "history": [run]}),
    );
    service.sizing = from_json(json!({"at": 5, "reason": "full", "is_blocked": true}));
    service.approved = Some(Index(4));
}

/// Their service and task do not exist.
fn automation_commands() -> Vec<Command> {
    let (service, task, reason) = (ServiceId(404), TaskId(404), || "reason".to_owned());
    let size = |decision| AutomationCommand::Size {
        service,
        replicas: 2,
        decision,
    };
    let commands = [
        size(Decision::Resize {
            replicas: 3,
            reason: reason(),
        }),
        size(Decision::Blocked(reason())),
        size(Decision::Calm),
        AutomationCommand::Judge {
            service,
            template_version: Index(4),
            failure: Some(reason()),
        },
        AutomationCommand::Run { service },
        AutomationCommand::Pause {
            service,
            is_paused: true,
        },
        AutomationCommand::Move(vec![(task, NodeId(2))]),
        AutomationCommand::Rebalance {
            is_automatic: Some(true),
            delay_ms: Some(9),
        },
        AutomationCommand::ScheduleBackups(Some(Box::new((backup_plan(), webhook().url)))),
        AutomationCommand::BackedUp {
            version: Index(4),
            outcome: backup_outcome(),
        },
    ];

    let next_at = Some(Timestamp(8));
    let steps = [
        RunStep::Expect(next_at),
        RunStep::Due {
            trigger: Default::default(),
            next_at,
        },
        RunStep::Skip {
            reason: reason(),
            next_at,
        },
        RunStep::Start,
        RunStep::End {
            state: RunState::Failed,
            task: Some(task),
            exit_code: Some(1),
        },
    ];
    let change =
        |step| from_json(json!({"service": service, "version": 3, "revision": 2, "step": step}));
    let mut changes = Vec::from(steps.map(change).map(Change::ChangeRuns));
    changes.push(Change::SetDestination {
        task,
        node: Some(NodeId(2)),
    });

    let mut commands = Vec::from(commands.map(Command::Automate));
    commands.push(Command::ApplyPlan { changes });
    commands
}

fn monitoring() -> MonitoringChange {
    let change = json!({"otlp_endpoint": "http://otel:4318", "traces_per_second": 7, "access_log": true, "dashboard_host": "dashboard.example.com"});
    serde_json::from_value(change).unwrap()
}

fn webhook() -> Webhook {
    let mut webhook = Webhook::new(
        "https://chat.example.com".to_owned(),
        continuous_backup().access.clone(),
    );
    let alerts = json!([{"kind": "node_down", "subject": "node", "name": "node2"}]);
    webhook.alerts = serde_json::from_value(alerts).unwrap();
    webhook
}

fn session() -> Session {
    let session = json!({"id": "00000000000s", "user": ["00000000000u", 2], "secret_hash": vec![8; 32], "is_logged_in": true, "expires_at": 9});
    serde_json::from_value(session).unwrap()
}

fn monitoring_commands() -> [MonitoringCommand; 6] {
    let (Session { id, user, .. }, code_hash, token_hash) = (session(), [7; 32], [8; 32]);
    [
        MonitoringCommand::Configure(monitoring()),
        MonitoringCommand::SetWebhook(Some(webhook())),
        MonitoringCommand::SetAlerts(webhook()),
        MonitoringCommand::OfferLogin {
            id,
            user,
            code_hash,
        },
        MonitoringCommand::LogIn {
            code_hash,
            token_hash,
        },
        MonitoringCommand::LogOut(id),
    ]
}

fn user() -> User {
    let grants = json!({"role": "deployer", "stacks": ["shop"], "hosts": ["*.example.com"], "ports": ["80-89"]});
    let token = json!({"secret_hash": vec![5; 32], "expires_at": 9});
    let user = json!({"id": "00000000000u", "name": "ci", "grants": grants, "token": token, "expires_at": 8, "generation": 2, "logins": 1});
    serde_json::from_value(user).unwrap()
}

fn user_authority() -> UserAuthority {
    serde_json::from_value(json!({"certificate": "certificate", "key": "key"})).unwrap()
}

fn entry() -> AuditEntry {
    let entry = json!({"index": 3, "at_ms": 4, "user": "ci", "from": "192.0.2.1", "action": "POST", "object": "/v1/stop", "outcome": "refused", "detail": "no"});
    serde_json::from_value(entry).unwrap()
}

fn upgrade() -> Upgrade {
    let mut upgrade = Upgrade::new(7, Digest([6; 32]), "0.5.0".to_owned(), NodeId(1))
        .failing("crashed".to_owned());
    upgrade.passed.insert(NodeId(2));
    upgrade.step =
        serde_json::from_value(json!({"node": "n404", "restores": "pause", "restarts": true}))
            .unwrap();
    upgrade
}

fn access_commands() -> [Command; 5] {
    let remove = Command::from(AccessCommand::RemoveUser(user().id));
    [
        AccessCommand::CreateAuthority(user_authority()).into(),
        AccessCommand::PutUser(user()).into(),
        AccessCommand::LogIn {
            secret_hash: [5; 32],
        }
        .into(),
        remove.clone(),
        AccessCommand::Audit {
            entry: entry(),
            command: Some(remove),
        }
        .into(),
    ]
}

fn route_clients() -> RouteClientsChange {
    let ranges = |text: &str| Some(text.split(' ').map(|word| word.parse().unwrap()).collect());

    RouteClientsChange {
        trusted_proxies: ranges("192.0.2.0/24 2001:db8::/32"),
        proxy_protocol: ranges("198.51.100.7"),
        rate_limit: Some("600/m".parse().unwrap()),
    }
}

fn copies_change() -> CopiesChange {
    let mut change = CopiesChange::of_copies(3);
    change.min_copies = Some(1);
    change.spread = Some("node.labels.zone".to_owned());
    change
}

fn continuous_backup() -> Arc<ContinuousBackup> {
    let access = SealedKey {
        id: FileId(9),
        data: Payload::new(vec![1, 2, 3]),
        sealed_with: [4; 32],
    };
    ContinuousBackup::new("s3://backups/data".to_owned(), 60_000, access).into()
}

fn copy_set() -> CopySet {
    let mut set = CopySet::new(NodeId(1), 1);
    for step in [
        CopyStep::Add(NodeId(2)),
        CopyStep::Add(NodeId(3)),
        CopyStep::Add(NodeId(4)),
        CopyStep::Admit(NodeId(2)),
        CopyStep::Discard(NodeId(4)),
        CopyStep::MoveTo(Some(NodeId(2))),
        CopyStep::HandOver,
    ] {
        set = set.after(step, 1, Timestamp(9)).unwrap();
    }
    set
}

/// Their volume does not exist, so they do not change the state.
fn copy_commands() -> Vec<Command> {
    use CopyStep::*;
    let (volume, node) = (VolumeId(404), NodeId(2));
    let proposal = |step| Proposal::new(volume, &copy_set(), step);
    let of_leader = [
        Admit(node),
        Evict(node),
        Invalidate(node),
        Renew,
        Resign,
        Release,
    ];
    let of_planner = [
        Add(node),
        Discard(node),
        Promote(node),
        MoveTo(Some(node)),
        HandOver,
        Recover(node),
    ];
    let defaults = VolumeDefaultsChange {
        replace_after_ms: Some(60_000),
        ..VolumeDefaultsChange::default()
    };

    let mut fill = Fill::default();
    (fill.volume, fill.name, fill.node) = (volume, "data@monday".to_owned(), NodeId(404));
    let mut filled = Filled::default();
    (filled.volume, filled.size_bytes) = (volume, Some(1 << 30));
    (filled.replaces, filled.restarts_tasks) = (Some(volume), true);

    let commands = [
        CopiesCommand::Bind { volume, node },
        CopiesCommand::BeginFill(fill),
        CopiesCommand::FinishFill(filled),
        CopiesCommand::SetBackup {
            volume,
            backup: Some(continuous_backup()),
        },
        CopiesCommand::Configure {
            volume,
            change: copies_change(),
        },
        CopiesCommand::SetDefaults(defaults),
        CopiesCommand::Report {
            node,
            proposals: of_leader.map(proposal).into(),
        },
        CopiesCommand::Recover {
            volume,
            version: 7,
            node,
        },
    ];
    let changes = of_planner.map(proposal).map(Change::ChangeCopySet).into();
    let mut commands = Vec::from(commands.map(Command::ChangeCopies));
    commands.push(Command::ApplyPlan { changes });
    commands
}

fn backup_plan() -> BackupPlan {
    from_json(
        json!({"url": "s3://b/p", "schedule": {"expression": "@daily"}, "retention_ms": 90_000, "volumes": ["data"], "all_volumes": true}),
    )
}

fn backup_outcome() -> BackupOutcome {
    from_json(json!({"last": {"url": "s3://b/p/one", "at": 7, "bytes": 8}, "problem": "problem"}))
}
