//! Applies the commands of deployments. The tests play the leader, which judges whether a group has arrived.
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::access::{Grants, UserRole};
use minicloud_core::command::{Command, Outcome, Rejection};
use minicloud_core::deployment::{
    Deployment, DeploymentCommand, DeploymentFailure, DeploymentKind, DeploymentSnapshot,
    DeploymentState, STACK_LABEL, Step,
};
use minicloud_core::id::{DeploymentId, FileId, ServiceId};
use minicloud_core::limits::DEPLOYMENTS_KEPT;
use minicloud_core::preview::{PreviewCommand, PreviewUpdate};
use minicloud_core::spec::{FileKind, FileSpec, Payload, ServiceMode, ServiceSpec, UpdateOrder};
use minicloud_core::state::NodeDescription;
use minicloud_core::version::ClusterVersion;
use serde_json::json;

use crate::cluster;
use crate::world::World;

fn spec(key: &str, version: &str) -> ServiceSpec {
    let image = json!({"name": "x", "digest": format!("sha256:{}", "0".repeat(64))});
    let spec = json!({
        "name": format!("shop_{key}"), "mode": "global", "labels": {STACK_LABEL: "shop"},
        "task": {"image": image, "args": [version]},
    });
    let mode = match key {
        "migrate" => ServiceMode::ReplicatedJob {
            total: 1,
            max_concurrent: 0,
        },
        _ => ServiceMode::Replicated { replicas: 1 },
    };
    ServiceSpec {
        mode,
        ..serde_json::from_value(spec).unwrap()
    }
}

/// Each service is a group of its own. A key with a minus is removed.
fn shop(keys: &str, version: &str) -> Deployment {
    let step = |(group, key): (u32, &str)| match key.strip_prefix('-') {
        Some(key) => Step {
            name: format!("shop_{key}"),
            ..Step::default()
        },
        None => Step {
            name: format!("shop_{key}"),
            spec: Some(Arc::new(spec(key, version))),
            group,
            is_awaited: key == "migrate",
            ..Step::default()
        },
    };
    Deployment {
        stack: "shop".to_owned(),
        steps: (0..).zip(keys.split(' ')).map(step).collect(),
        ..Deployment::default()
    }
}

fn edit(row: &mut Deployment, at: usize) -> &mut ServiceSpec {
    Arc::make_mut(row.steps[at].spec.as_mut().unwrap())
}

impl World {
    fn begin(&mut self, mut row: Deployment) -> Outcome {
        row.id = DeploymentId(self.id() * 2 + 1_000_000);
        for step in &mut row.steps {
            step.new_id = ServiceId(self.id());
        }
        self.apply(DeploymentCommand::Begin(Box::new(row)).into())
    }

    fn last(&self) -> Arc<Deployment> {
        Arc::clone(self.state.history_of("shop").last().unwrap())
    }

    fn arrive(&mut self) {
        self.settle();
        self.advance(Duration::from_secs(10));
        self.settle();
        let (id, revision, leftovers) = (self.last().id, self.last().revision, Vec::new());
        self.apply(
            DeploymentCommand::Advance {
                id,
                revision,
                leftovers,
            }
            .into(),
        )
        .unwrap();
    }

    fn fail(&mut self) {
        let (id, revision) = (self.last().id, self.last().revision);
        let failure = DeploymentFailure::of("it crashes".to_owned());
        self.apply(
            DeploymentCommand::Fail {
                id,
                revision,
                failure,
            }
            .into(),
        )
        .unwrap();
    }

    fn finish(&mut self) -> DeploymentState {
        while !self.last().state.has_ended() {
            self.arrive();
        }
        self.last().state
    }

    fn deploy(&mut self, row: Deployment) {
        self.begin(row).unwrap();
        assert_eq!(self.finish(), DeploymentState::Succeeded);
    }

    fn versions(&self) -> String {
        let services = self.state.services_of_stack("shop");
        let mut all = Vec::from_iter(
            services.map(|it| format!("{}={}", &it.spec.name[5..], it.spec.task.args[0])),
        );
        all.sort();
        all.join(" ")
    }
}

#[test]
fn groups_change_in_order_and_return_in_reverse() {
    let mut world = cluster(1, 0);
    world.deploy(shop("db migrate web old", "1"));

    world.begin(shop("db migrate new web -old", "2")).unwrap();
    assert_eq!(world.versions(), "db=2 migrate=1 old=1 web=1");
    let (id, revision) = (world.last().id, world.last().revision);
    assert!(matches!(
        world.begin(shop("db", "3")),
        Err(Rejection::Stale(_))
    ));
    for _ in 0..3 {
        world.arrive();
    }
    assert_eq!(world.versions(), "db=2 migrate=2 new=2 old=1 web=2");

    let late = DeploymentCommand::Advance {
        id,
        revision,
        leftovers: Vec::new(),
    };
    assert!(
        matches!(world.apply(late.into()), Err(Rejection::Stale(_))),
        "an old leader has no say"
    );
    world.fail();
    assert_eq!(world.versions(), "db=2 migrate=2 new=2 old=1 web=1");
    assert_eq!(world.finish(), DeploymentState::TakenBack);
    assert_eq!(
        world.versions(),
        "db=1 migrate=2 old=1 web=1",
        "the old job must not run again"
    );
}

#[test]
fn a_job_that_has_not_run_is_stopped_and_a_second_cancel_ends_the_way_back() {
    let mut world = cluster(1, 0);
    world.deploy(shop("db migrate", "1"));
    world.begin(shop("db migrate", "2")).unwrap();
    world.arrive();

    let cancel = Command::from(DeploymentCommand::Cancel {
        id: world.last().id,
        user: "ci".to_owned(),
    });
    world.apply(cancel.clone()).unwrap();
    world.settle();
    let job = world.state.find_service("shop_migrate").unwrap().id;
    assert!(
        world
            .state
            .tasks_of_service(job)
            .all(|task| !task.is_live())
    );

    world.apply(cancel.clone()).unwrap();
    assert!(world.last().is_partial());
    world.apply(cancel).unwrap_err();
    let back = world.state.rollback_of("shop", None).unwrap();
    assert_eq!(back.returns_to, Some(1));
}

#[test]
fn a_deployment_does_not_succeed_if_somebody_has_changed_a_service() {
    let mut world = cluster(1, 0);
    world.deploy(shop("db web", "1"));
    world.begin(shop("db web", "2")).unwrap();
    world.arrive();

    let db = world.state.find_service("shop_db").unwrap();
    let (id, version, spec) = (db.id, db.version, Box::new(spec("db", "fix")));
    world
        .apply(Command::UpdateService { id, version, spec })
        .unwrap();
    assert_eq!(world.finish(), DeploymentState::Failed);
    assert_eq!(world.versions(), "db=fix web=1");
}

#[test]
fn the_way_back_passes_over_an_unfinished_update_but_not_over_a_rollback() {
    for is_rolled_back in [false, true] {
        let mut world = cluster(1, 0);
        world.deploy(shop("web", "1"));
        world.deploy(shop("web", "2"));

        let web = world.state.find_service("shop_web").unwrap();
        let (id, version, spec) = (web.id, web.version, Box::new(spec("web", "manual")));
        let (command, expected) = match is_rolled_back {
            true => (Command::RollbackService { id, version }, "web=1"),
            false => (Command::UpdateService { id, version, spec }, "web=2"),
        };
        world.apply(command).unwrap();

        world.begin(shop("web", "3")).unwrap();
        world.fail();
        assert_eq!(world.versions(), expected);
    }
}

#[test]
fn a_rollback_is_rejected_if_another_deployment_has_overtaken_it() {
    let mut world = cluster(1, 0);
    world.deploy(shop("web", "1"));
    world.deploy(shop("web", "2"));
    let late = world.state.rollback_of("shop", None).unwrap();

    world.begin(shop("web new", "3")).unwrap();
    world.state.rollback_of("shop", None).unwrap_err();
    world.finish();
    let error = world.begin(late).unwrap_err().to_string();
    assert!(error.contains("was deployed meanwhile"), "{error}");
}

#[test]
fn a_job_waits_for_its_snapshot() {
    let mut world = cluster(1, 0);
    let mut row = shop("db migrate", "1");
    row.snapshots = vec![DeploymentSnapshot {
        volume: "shop_data".to_owned(),
        ..DeploymentSnapshot::default()
    }];
    world.begin(row).unwrap();
    assert_eq!(world.last().awaited_snapshot(), None);
    world.arrive();
    world.arrive();
    assert_eq!(
        (world.last().awaited_snapshot(), world.versions().as_str()),
        (Some("shop_data"), "db=1")
    );

    let (id, revision, name) = (
        world.last().id,
        world.last().revision,
        "shop_data@1".to_owned(),
    );
    world
        .apply(DeploymentCommand::Snapshot { id, revision, name }.into())
        .unwrap();
    assert_eq!(world.versions(), "db=1 migrate=1");
}

#[test]
fn what_the_cluster_would_reject_later_is_rejected_before_any_change() {
    let mut world = cluster(1, 0);
    let with_port = |keys: &str, at: usize| {
        let mut row = shop(keys, "1");
        edit(&mut row, at).ports =
            serde_json::from_value(json!([{"published": 8000, "target": 80}])).unwrap();
        row
    };
    world.deploy(with_port("web", 0));

    let error = world
        .begin(with_port("db page", 1))
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("service shop_page: port 8000/tcp"),
        "{error}"
    );
    assert_eq!(
        (world.versions().as_str(), world.last().number),
        ("web=1", 1)
    );

    // The old service goes first, because the new one needs its port. So it must come back.
    world.begin(with_port("page -web", 0)).unwrap();
    world.arrive();
    assert_eq!(world.versions(), "page=1");
    world.fail();
    assert_eq!(
        (world.finish(), world.versions().as_str()),
        (DeploymentState::TakenBack, "web=1")
    );
}

#[test]
fn a_rollback_runs_no_job_and_reaches_what_the_stack_was_before_its_history() {
    let mut world = cluster(1, 0);
    for key in ["web", "migrate"] {
        let (id, spec) = (ServiceId(world.id()), Box::new(spec(key, "0")));
        world.apply(Command::CreateService { id, spec }).unwrap();
    }
    world.deploy(shop("migrate web new", "1"));
    world.deploy(shop("migrate web", "2"));
    assert_eq!(world.versions(), "migrate=2 new=1 web=2");

    world.deploy(world.state.rollback_of("shop", Some(1)).unwrap());
    assert_eq!(world.versions(), "migrate=2 web=0");
    world.deploy(world.state.rollback_of("shop", Some(2)).unwrap());
    world.deploy(world.state.rollback_of("shop", Some(3)).unwrap());
    assert_eq!(
        world.versions(),
        "migrate=2 new=1 web=2",
        "deployment 3 had left 'new' alone"
    );
}

#[test]
fn the_history_keeps_ten_successes_with_their_files_whatever_fails() {
    let mut world = cluster(1, 0);
    for number in 1..=DEPLOYMENTS_KEPT + 1 {
        let (id, name) = (FileId(world.id()), format!("shop_settings_{number}"));
        let spec = FileSpec {
            kind: FileKind::Config,
            name: name.clone(),
            labels: [(STACK_LABEL.to_owned(), "shop".to_owned())].into(),
            data: Payload::new(&b"x"[..]),
            size_bytes: 1,
            sealed_with: None,
        };
        world.apply(Command::CreateFile { id, spec }).unwrap();

        let mut row = shop("web", "1");
        let reference = json!([{"id": id, "name": name, "target": "/s", "mode": 292}]);
        edit(&mut row, 0).task.configs = serde_json::from_value(reference).unwrap();
        world.deploy(row);
    }
    assert_eq!(
        world.last().removed_files,
        [(FileKind::Config, "shop_settings_1".to_owned())]
    );

    for _ in 0..=DEPLOYMENTS_KEPT {
        world.begin(shop("web", "bad")).unwrap();
        world.fail();
        world.finish();
    }
    assert_eq!(world.state.history_of("shop").len(), 2 * DEPLOYMENTS_KEPT);
    assert_eq!(
        world.state.rollback_of("shop", None).unwrap().returns_to,
        Some(10)
    );
    world.state.rollback_of("shop", Some(1)).unwrap_err();
    world.state.rollback_of("shop", Some(22)).unwrap_err();
    world.deploy(world.state.rollback_of("shop", Some(2)).unwrap());
}

#[test]
fn a_detached_deployment_changes_all_services_at_once_and_blocks_nobody() {
    let mut world = cluster(1, 0);
    let mut row = shop("db web", "1");
    row.kind = DeploymentKind::Detached;
    world.begin(row).unwrap();
    assert_eq!(world.versions(), "db=1 web=1");

    world.deploy(shop("db web", "2"));
    assert_eq!(
        world.state.history_of("shop")[0].state,
        DeploymentState::Replaced
    );
}

#[test]
fn a_deployer_gets_no_more_through_a_deployment_than_directly() {
    let world = cluster(1, 0);
    let check = |stack: &str, row: Deployment| {
        let mut grants = Grants::of(UserRole::Deployer);
        grants.stacks = vec![stack.to_owned()];
        grants.check(
            &world.state,
            &DeploymentCommand::Begin(Box::new(row)).into(),
        )
    };
    check("shop", shop("web", "1")).unwrap();
    check("bank", shop("-web", "1")).unwrap_err();

    let mut row = shop("db web", "1");
    edit(&mut row, 1).ports =
        serde_json::from_value(json!([{"published": 22, "target": 80}])).unwrap();
    assert!(
        check("shop", row)
            .unwrap_err()
            .contains("port 22 is not granted")
    );
}

#[test]
fn the_name_of_a_preview_lets_no_service_of_the_stack_escape_the_grants() {
    let (mut world, mut update) = (cluster(1, 0), PreviewUpdate::default());
    let preview = &mut update.preview;
    (preview.id, preview.origin, preview.name) =
        (world.id().into(), "shop".to_owned(), "1".to_owned());
    (preview.stack, preview.life_ms) = ("shop-1".to_owned(), 86_400_000);
    world
        .apply(PreviewCommand::Deploy(Box::new(update)).into())
        .unwrap();

    let (mut grants, mut with_step) = (Grants::of(UserRole::Deployer), shop("web", "1"));
    grants.stacks = vec!["shop".to_owned()];
    let spec = edit(&mut with_step, 0);
    spec.name = "shop-1_web".to_owned();
    spec.labels
        .insert(STACK_LABEL.to_owned(), "shop-1".to_owned());
    let mut with_scrub = shop("web", "1");
    with_scrub.scrub.clone_from(&with_step.steps);

    for row in [with_step, with_scrub] {
        let checked = grants.check(
            &world.state,
            &DeploymentCommand::Begin(Box::new(row)).into(),
        );
        assert!(checked.unwrap_err().contains("belongs to the preview"));
    }
}

#[test]
fn the_order_that_version_0_5_has_ignored_does_not_come_into_effect() {
    let (mut world, version) = (World::new(), ClusterVersion::V0_5);
    world
        .create_cluster_of_version_0_2("10.0.0.0/8", None)
        .unwrap();
    world
        .apply(Command::RaiseClusterVersion { version })
        .unwrap();
    let description = NodeDescription {
        version: "0.5.0".to_owned(),
        ..NodeDescription::default()
    };
    world.add_nodes(1, None, &description).unwrap();

    for version in ["1", "2"] {
        let mut row = shop("api web", version);
        edit(&mut row, 0).update.order = Some(UpdateOrder::StartFirst);
        let web = edit(&mut row, 1);
        web.update.order = Some(UpdateOrder::StartFirst);
        let mount = json!({"kind": "volume", "source": "data", "target": "/data"});
        web.task.mounts = vec![serde_json::from_value(mount).unwrap()];
        web.task.settings.share_volumes = true;
        world.deploy(row);
    }
    world.upgrade().unwrap();

    let expected = [Some(UpdateOrder::StartFirst), None];
    let rollback = world.state.rollback_of("shop", None).unwrap();
    let specs = rollback.steps.iter().flat_map(|step| &step.spec);
    assert_eq!(
        Vec::from_iter(specs.map(|spec| spec.update.order)),
        expected
    );
    for (name, order) in ["shop_api", "shop_web"].into_iter().zip(expected) {
        let service = world.state.find_service(name).unwrap();
        let previous = service.previous_spec.as_ref().unwrap();
        assert_eq!(
            [service.spec.update.order, previous.update.order],
            [order; 2]
        );
    }
    world.check();
}
