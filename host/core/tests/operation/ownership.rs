//! Stacks whose names overlap: `shop` with the deployer `shop-ci`, and `shop_api` with `api-ci`.
use minicloud_core::access::{AuditEntry, Grants, ObjectKind, User, UserRole};
use minicloud_core::command::{AccessCommand, Command};
use minicloud_core::copies::{CopiesCommand, Fill, Filled, Undelete, replacement_name};
use minicloud_core::id::{FileId, NetworkId, ServiceId, UserId, VolumeId};
use minicloud_core::spec::{FileKind, FileSpec, Labels, Payload, ServiceSpec, VolumeSpec};
use minicloud_core::state::{ClusterState, NodeDescription, Object, Row};
use minicloud_core::version::ClusterVersion;
use serde_json::json;

use crate::world::World;

const ADMIN: &str = "(local)";
const SHOP: &str = "shop-ci";
const API: &str = "api-ci";
const LABEL: &str = "com.docker.stack.namespace";

struct Team(World);

/// An empty stack means no label.
fn labels(stack: &str) -> Labels {
    let label = (!stack.is_empty()).then(|| (LABEL.to_owned(), stack.to_owned()));
    label.into_iter().collect()
}

fn spec(name: &str, stack: &str, volumes: &[&str]) -> Box<ServiceSpec> {
    let image = json!({"name": name, "digest": format!("sha256:{}", "0".repeat(64))});
    let mount = |source: &&str| json!({"source": source, "target": format!("/{}", source.len())});
    let task = json!({"image": image, "mounts": Vec::from_iter(volumes.iter().map(mount))});
    let spec = json!({"name": name, "mode": "global", "task": task, "labels": labels(stack)});
    serde_json::from_value(spec).unwrap()
}

impl Team {
    fn new() -> Team {
        let mut team = Team(crate::cluster(1, 0));
        team.grant(SHOP, &["shop"]);
        team
    }

    fn of_version_0_4() -> Team {
        let (mut world, version) = (World::new(), ClusterVersion::V0_4);
        world
            .create_cluster_of_version_0_2("10.0.0.0/8", None)
            .unwrap();
        world
            .apply(Command::RaiseClusterVersion { version })
            .unwrap();
        let description = NodeDescription {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ..NodeDescription::default()
        };
        world.add_nodes(1, None, &description).unwrap();

        let mut team = Team(world);
        team.grant(SHOP, &["shop"]);
        team
    }

    fn grant(&mut self, name: &str, stacks: &[&str]) {
        let mut user = User::default();
        (user.id, user.name) = (UserId(self.0.id()), name.to_owned());
        user.grants = Grants::of(UserRole::Deployer);
        user.grants.stacks = stacks.iter().map(ToString::to_string).collect();
        self.run(ADMIN, AccessCommand::PutUser(user).into())
            .unwrap();
    }

    /// Checks and applies a command as the API does.
    fn run(&mut self, user: &str, command: Command) -> Result<(), String> {
        if user != ADMIN {
            let grants = &self.0.state.find_user(user).unwrap().grants;
            grants.check(&self.0.state, &command)?;
        }

        let mut entry = AuditEntry::of(&self.0.state, &command);
        entry.user = user.to_owned();
        let command = Some(command);
        let outcome = self.0.apply(AccessCommand::Audit { entry, command }.into());
        outcome.map(drop).map_err(|error| error.to_string())
    }

    fn service(&mut self, user: &str, spec: Box<ServiceSpec>) -> Result<(), String> {
        let command = match self.0.state.find_service(&spec.name).cloned() {
            Ok(old) => Command::UpdateService {
                id: old.id,
                version: old.version,
                spec,
            },
            Err(_) => Command::CreateService {
                id: ServiceId(self.0.id()),
                spec,
            },
        };
        self.run(user, command)
    }

    fn volume(&mut self, user: &str, name: &str, stack: &str) -> Result<(), String> {
        let spec = VolumeSpec {
            name: name.to_owned(),
            labels: labels(stack),
            node: None,
        };
        let id = VolumeId(self.0.id());
        self.run(user, Command::CreateVolume { id, spec })
    }

    fn config(&mut self, user: &str, name: &str, stack: &str) -> Result<FileId, String> {
        let spec = FileSpec {
            kind: FileKind::Config,
            name: name.to_owned(),
            labels: labels(stack),
            data: Payload::new(&b"x"[..]),
            size_bytes: 1,
            sealed_with: None,
        };
        let id = FileId(self.0.id());
        self.run(user, Command::CreateFile { id, spec })
            .map(|()| id)
    }

    fn fill(&mut self, user: &str, name: &str, replaces: Option<VolumeId>) -> Result<(), String> {
        let (mut fill, mut filled) = (Fill::default(), Filled::default());
        (fill.volume, fill.name) = (VolumeId(self.0.id()), name.to_owned());
        fill.node = *self.0.state.nodes.keys().next().unwrap();
        (filled.volume, filled.replaces) = (fill.volume, replaces);
        self.run(user, Command::ChangeCopies(CopiesCommand::BeginFill(fill)))?;
        self.run(
            user,
            Command::ChangeCopies(CopiesCommand::FinishFill(filled)),
        )
    }

    fn assign(&mut self, stack: &str, kind: ObjectKind, name: &str) -> Result<(), String> {
        let (stack, names) = (stack.to_owned(), vec![name.to_owned()]);
        self.run(ADMIN, AccessCommand::Assign { stack, kind, names }.into())
    }

    fn volume_id(&self, name: &str) -> VolumeId {
        self.0.state.volume_named(name).unwrap().id
    }

    /// The deployers of the service, volume or config with this name.
    fn owners(&self, name: &str) -> String {
        let state = &self.0.state;
        let service = state
            .find_service(name)
            .ok()
            .map(|row| Object::service(row));
        let volume = state.volume_named(name).map(|row| Object::volume(row));
        let config = state.file_named(FileKind::Config, name);
        self.owners_of(
            service
                .or(volume)
                .or(config.map(|row| Object::file(row)))
                .unwrap(),
        )
    }

    fn owners_of(&self, object: Object) -> String {
        let users = self.0.state.users.values();
        let owners = users.filter(|user| user.grants.owns_object(&self.0.state, object));
        Vec::from_iter(owners.map(|user| user.name.as_str())).join(" ")
    }

    fn conflicts(&self) -> Vec<String> {
        let conflicts = self.0.state.stack_conflicts().into_iter();
        conflicts
            .map(|it| format!("{} {}: {}", it.kind, it.name, it.users.join(" ")))
            .collect()
    }

    fn is_running(&mut self, service: &str) -> bool {
        self.0.settle();
        let state = &self.0.state;
        let mut tasks = state.tasks_of_service(state.find_service(service).unwrap().id);
        tasks.any(|task| task.is_live() && task.node.is_some())
    }
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T, String>, reason: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(reason), "{error}");
}

#[test]
fn a_stack_that_is_granted_later_gets_nothing_of_an_earlier_one() {
    let mut team = Team::new();
    team.volume(SHOP, "shop_api_data", "shop").unwrap();
    let config = team.config(SHOP, "shop_api_key", "").unwrap();
    team.service(
        SHOP,
        spec("shop_api_db", "shop", &["shop_api_data", "shop_api_log"]),
    )
    .unwrap();
    team.0.settle();
    team.grant(API, &["shop_api"]);

    for name in [
        "shop_api_data",
        "shop_api_key",
        "shop_api_db",
        "shop_api_log",
    ] {
        assert_eq!(team.owners(name), SHOP, "{name}");
    }
    let foreign = "is not in your stacks: it belongs to stack 'shop'";
    assert_refused(
        team.service(API, spec("shop_api_db", "shop_api", &[])),
        foreign,
    );
    assert_refused(
        team.service(API, spec("shop_api_web", "", &["shop_api_data"])),
        foreign,
    );
    assert_refused(team.run(API, Command::RemoveFile { id: config }), foreign);
    assert_refused(team.fill(API, "shop_api_data@s", None), foreign);
    assert_eq!(team.conflicts().len(), 5);

    // Both continue to work. Only a label puts a new object among the names of the longer stack.
    team.config(SHOP, "shop_api_key_2", "shop").unwrap();
    assert_refused(
        team.config(SHOP, "shop_api_new", ""),
        "are for stack 'shop_api'",
    );
    assert_refused(
        team.config(SHOP, "shop_api_new", "shop_api"),
        "are for stack 'shop_api'",
    );
    team.service(API, spec("shop_api_web", "", &[])).unwrap();
    assert_eq!(team.owners("shop_api_web"), API);

    team.assign("shop_api", ObjectKind::Config, "shop_api_key")
        .unwrap();
    assert_eq!(
        (team.owners("shop_api_key").as_str(), team.conflicts().len()),
        (API, 4)
    );
    assert_refused(
        team.assign("shop_api", ObjectKind::Service, "shop_api_db"),
        "has the label",
    );
    assert_refused(
        team.run(API, AccessCommand::AcceptOwners.into()),
        "administrator",
    );
    team.run(ADMIN, AccessCommand::AcceptOwners.into()).unwrap();
    assert_eq!(
        (team.owners("shop_api_db").as_str(), team.conflicts().len()),
        (SHOP, 0)
    );
}

#[test]
fn the_objects_of_an_administrator_go_to_the_stack_of_their_label_or_name() {
    let mut team = Team::new();
    team.service(ADMIN, spec("shop_2_web", "shop_2", &[]))
        .unwrap();
    for (name, stack) in [
        ("shop_2_a", ""),
        ("shop_a", ""),
        ("a", "shop"),
        ("bank_a", ""),
    ] {
        team.volume(ADMIN, name, stack).unwrap();
    }
    team.grant("bank-ci", &["bank"]);

    let owners = ["shop_2_web", "shop_2_a", "shop_a", "a", "bank_a"].map(|name| team.owners(name));
    assert_eq!(owners, ["", "", SHOP, SHOP, "bank-ci"]);
    assert_refused(
        team.volume(SHOP, "shop_b", "shop_2"),
        "label of stack 'shop_2'",
    );
    assert_eq!(team.conflicts(), [""; 0]);
}

#[test]
fn only_a_deployer_of_both_stacks_moves_an_object_with_its_label() {
    let mut team = Team::new();
    team.grant(API, &["shop_api"]);
    team.grant("both", &["shop", "shop_api"]);
    team.service(SHOP, spec("shop_api_db", "shop", &[]))
        .unwrap();

    team.service(SHOP, spec("shop_api_db", "", &[])).unwrap();
    assert_eq!(team.owners("shop_api_db"), "shop-ci both");
    assert_refused(
        team.service(SHOP, spec("shop_api_db", "shop_api", &[])),
        "label of stack",
    );
    team.service("both", spec("shop_api_db", "shop_api", &[]))
        .unwrap();
    assert_eq!(team.owners("shop_api_db"), "api-ci both");
}

#[test]
fn a_mount_does_not_reach_a_volume_that_another_stack_creates_later() {
    let mut team = Team::new();
    team.grant(API, &["shop_api"]);
    let mut by_label = spec("shop_b", "", &["shop_{{.Service.Labels.x}}"]);
    by_label.labels.insert("x".into(), "api_data".into());
    team.service(SHOP, by_label).unwrap();
    team.service(SHOP, spec("shop_a", "shop", &["shop_api_data"]))
        .unwrap();
    assert_refused(
        team.service(SHOP, spec("shop_c", "", &["shop_api_data"])),
        "are for stack",
    );

    team.volume(API, "shop_api_data", "").unwrap();
    assert!(!team.is_running("shop_a") && !team.is_running("shop_b"));
    let reasons = format!("{:?}", team.0.state.tasks);
    assert!(
        reasons.contains("belongs to stack 'shop_api', not to 'shop'"),
        "{reasons}"
    );

    // Confirming the owner does not open the volume, but giving it away does.
    team.assign("shop_api", ObjectKind::Volume, "shop_api_data")
        .unwrap();
    assert!(!team.is_running("shop_a"));
    team.assign("shop", ObjectKind::Volume, "shop_api_data")
        .unwrap();
    assert!(team.is_running("shop_a"));
}

#[test]
fn a_volume_that_a_task_creates_belongs_to_the_stack_of_the_task() {
    let mut team = Team::new();
    team.grant(API, &["shop_api"]);
    let mounts = ["{{.Service.Name}}-{{.Node.Hostname}}", "shop_api_log"];
    team.service(SHOP, spec("shop_api_db", "shop", &mounts))
        .unwrap();
    team.service(API, spec("shop_api_web", "", &["shop_api_cache"]))
        .unwrap();

    assert!(team.is_running("shop_api_db") && team.is_running("shop_api_web"));
    let owners =
        ["shop_api_db-host1", "shop_api_log", "shop_api_cache"].map(|name| team.owners(name));
    assert_eq!(owners, [SHOP, SHOP, API]);
}

#[test]
fn an_administrator_does_not_deploy_onto_what_a_shorter_stack_has_prepared() {
    let mut team = Team::new();
    team.volume(SHOP, "shop_api_data", "").unwrap();
    let name = "registry.example/shop_api_web".to_owned();
    team.run(SHOP, AccessCommand::ClaimImage { name }.into())
        .unwrap();

    let on_volume = spec("shop_api_db", "shop_api", &["shop_api_data"]);
    let advice = "'minicloud user assign shop_api volume shop_api_data'";
    assert_refused(team.service(ADMIN, on_volume.clone()), advice);
    assert_refused(
        team.service(ADMIN, spec("shop_api_web", "shop_api", &[])),
        "image 'shop_api_web'",
    );

    team.assign("shop_api", ObjectKind::Volume, "shop_api_data")
        .unwrap();
    team.service(ADMIN, on_volume).unwrap();
    team.grant(API, &["shop_api"]);
    assert_eq!(team.owners_of(Object::image("shop_api_web:v2")), SHOP);
}

#[test]
fn a_new_deployer_does_not_stop_a_service_that_shares_a_volume() {
    let mut team = Team(crate::cluster(1, 0));
    team.volume(ADMIN, "shop_api_data", "shop_api").unwrap();
    team.service(ADMIN, spec("shop_backup", "shop", &["shop_api_data"]))
        .unwrap();
    team.grant(SHOP, &["shop"]);

    assert!(team.is_running("shop_backup"));
    assert_eq!(team.owners("shop_api_data"), "");
}

#[test]
fn snapshots_and_removed_volumes_stay_in_their_stack() {
    let mut team = Team::new();
    team.fill(SHOP, "shop_api_data", None).unwrap();
    team.grant(API, &["shop_api"]);
    team.fill(SHOP, "shop_api_data@s", None).unwrap();
    let old = team.volume_id("shop_api_data");
    team.fill(SHOP, &replacement_name("shop_api_data"), Some(old))
        .unwrap();
    assert_eq!(team.owners("shop_api_data"), SHOP);

    let volume = team.volume_id("shop_api_data");
    team.run(
        SHOP,
        Command::ChangeCopies(CopiesCommand::Delete { volume }),
    )
    .unwrap();
    team.volume(API, "shop_api_data", "").unwrap();
    assert_eq!(
        [team.owners("shop_api_data"), team.owners("shop_api_data@s")],
        [API, SHOP]
    );

    let undelete = |name: &str| {
        let mut undelete = Undelete::default();
        (undelete.volume, undelete.name, undelete.replaces) = (volume, name.to_owned(), true);
        Command::ChangeCopies(CopiesCommand::Undelete(undelete))
    };
    assert_refused(
        team.run(API, undelete("shop_api_old")),
        "belongs to stack 'shop'",
    );
    assert_refused(
        team.run(SHOP, undelete("shop_api_data")),
        "belongs to stack 'shop_api'",
    );
    team.run(SHOP, undelete("shop_api_old")).unwrap();
    assert_eq!(team.owners("shop_api_old"), SHOP);
}

#[test]
fn a_copy_stays_in_the_stack_of_its_source_unless_its_name_moves_it() {
    let mut team = Team::new();
    team.volume(SHOP, "shop_api_data", "").unwrap();
    team.volume(SHOP, "shop_seed", "").unwrap();
    team.grant(API, &["shop_api"]);

    for (user, source, name, owner) in [
        (ADMIN, "shop_api_data", "shop_api_a", SHOP),
        (SHOP, "shop_api_data", "shop_api_b", SHOP),
        (ADMIN, "shop_seed", "shop_api_c", API),
    ] {
        let mut fill = Fill::default();
        (fill.volume, fill.name) = (VolumeId(team.0.id()), name.to_owned());
        fill.node = *team.0.state.nodes.keys().next().unwrap();
        fill.source = Some(team.volume_id(source));
        team.run(user, Command::ChangeCopies(CopiesCommand::BeginFill(fill)))
            .unwrap();
        assert_eq!(team.owners(name), owner, "{name}");
    }
}

#[test]
fn the_image_of_a_removed_stack_goes_to_no_other() {
    let mut team = Team::new();
    team.service(ADMIN, spec("shop_2_web", "shop_2", &[]))
        .unwrap();
    let id = team.0.state.find_service("shop_2_web").unwrap().id;
    team.run(ADMIN, Command::RemoveService { id }).unwrap();
    team.0.settle();

    assert!(team.0.state.services.is_empty());
    assert_refused(
        team.volume(SHOP, "shop_2_data", "shop_2"),
        "label of stack 'shop_2'",
    );
    assert_eq!(team.owners_of(Object::image("shop_2_web")), "");
}

#[test]
fn a_deployer_has_a_stack_that_it_has_founded_until_that_is_empty_or_granted() {
    let mut team = Team::new();
    let id = NetworkId(team.0.id());
    let network = json!({"name": "shop_2_net", "labels": labels("shop_2")});
    let create = Command::CreateNetwork {
        id,
        spec: serde_json::from_value(network).unwrap(),
    };
    team.run(SHOP, create).unwrap();
    assert_eq!(team.0.state.founder_of("shop_2"), Some("shop"));
    team.run(SHOP, Command::RemoveNetwork { id }).unwrap();
    team.volume(ADMIN, "shop_2_data", "shop_2").unwrap();
    assert_eq!(team.owners("shop_2_data"), "");

    team.assign("shop", ObjectKind::Stack, "shop_2").unwrap();
    assert_eq!(team.owners("shop_2_data"), SHOP);
    team.assign("shop_2", ObjectKind::Stack, "shop_2").unwrap();
    assert_eq!(team.owners("shop_2_data"), "");

    team.volume(SHOP, "shop_api_data", "shop_api").unwrap();
    team.grant(API, &["shop_api"]);
    assert_eq!(team.owners("shop_api_data"), API);
    assert_eq!(team.conflicts(), ["volume shop_api_data: shop-ci"]);
}

#[test]
fn the_upgrade_keeps_what_no_other_stack_contests() {
    let mut team = Team::of_version_0_4();
    team.service(SHOP, spec("shop_www", "", &[])).unwrap();
    team.service(SHOP, spec("shop_api_db", "shop", &["shop_api_data"]))
        .unwrap();
    team.service(
        SHOP,
        spec("shop_staging_web", "shop_staging", &["shop_staging_data"]),
    )
    .unwrap();
    team.config(SHOP, "shop_api_key", "").unwrap();
    team.config(ADMIN, "shop_api_unknown", "").unwrap();
    team.config(ADMIN, "prod_key", "shop").unwrap();
    team.service(ADMIN, spec("shop_2_web", "shop_2", &[]))
        .unwrap();
    team.0.settle();
    team.grant(API, &["shop_api"]);
    team.service(API, spec("shop_api_web", "", &["shop_api_cache"]))
        .unwrap();
    team.service(ADMIN, spec("shop_backup", "shop", &["shop_api_cache"]))
        .unwrap();
    team.0.settle();

    let is_record = |(_, row): (_, Row)| matches!(row, Row::Ownership(_));
    assert!(!team.0.state.rows().any(is_record));
    let wide = spec("shop_a", "shop", &["shop_{{.Service.Labels.x}}"]);
    assert_refused(team.service(SHOP, wide), "can be one of stack 'shop_api'");

    // A cluster at version 0.4 decides as the upgrade will.
    for _ in 0..2 {
        for (name, owners) in [
            ("shop_www", SHOP),
            ("shop_api_db", SHOP),
            ("shop_api_data", SHOP),
            ("shop_api_key", SHOP),
            ("shop_staging_web", SHOP),
            ("shop_staging_data", SHOP),
            ("shop_api_web", API),
            ("shop_api_cache", ""),
            ("shop_api_unknown", ""),
            ("shop_2_web", ""),
            ("prod_key", ""),
        ] {
            assert_eq!(team.owners(name), owners, "{name}");
        }
        assert_eq!(team.owners_of(Object::image("shop_api_db")), SHOP);
        assert_eq!(
            team.conflicts(),
            [
                "service shop_2_web: shop-ci",
                "image shop_2_web: shop-ci",
                "volume shop_api_cache: api-ci shop-ci",
                "volume shop_api_data: api-ci",
                "service shop_api_db: api-ci",
                "image shop_api_db: api-ci",
                "config shop_api_key: api-ci",
                "config shop_api_unknown: api-ci shop-ci",
                "service shop_api_web: shop-ci",
                "image shop_api_web: shop-ci",
            ]
        );
        team.0.upgrade().unwrap();
    }

    let mut loaded = ClusterState::default();
    team.0.state.rows().for_each(|(_, row)| loaded.put_row(row));
    loaded.set_index(team.0.state.index);
    assert_eq!(loaded, team.0.state);

    // A new task gets the volume that two stacks have shared.
    let mut restarted = spec("shop_backup", "shop", &["shop_api_cache"]);
    restarted.task.force_update = 1;
    team.service(ADMIN, restarted).unwrap();
    assert!(team.is_running("shop_backup"));
    team.volume(SHOP, "shop_staging_new", "shop_staging")
        .unwrap();
}
