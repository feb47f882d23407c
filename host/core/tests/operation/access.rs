use minicloud_core::access::{AuditEntry, AuditOutcome, Grants, PendingLogin, User, UserRole};
use minicloud_core::command::{AccessCommand, Command};
use minicloud_core::id::{ServiceId, UserId};
use minicloud_core::limits::AUDIT_REFUSALS_MAX;
use minicloud_core::spec::ServiceSpec;
use minicloud_core::time::Timestamp;
use serde_json::{Value, json};

use crate::cluster;

fn deployer() -> Grants {
    let mut grants = Grants::of(UserRole::Deployer);
    grants.stacks = vec!["shop".into()];
    grants.hosts = vec!["Shop.example.com".into(), "*.apps.example.com".into()];
    grants.ports = vec!["8000-8009".parse().unwrap()];
    grants.normalised().unwrap()
}

/// A service `shop_web`, with this value at this path of its JSON.
fn spec(path: &str, value: Value) -> Box<ServiceSpec> {
    let image = json!({"name": "x", "digest": format!("sha256:{}", "0".repeat(64))});
    let mut spec = json!({
        "name": "shop_web", "mode": "global", "task": {"image": image},
        "labels": {"own": "shop_data", "other": "bank_data"},
    });
    *path.split('.').fold(&mut spec, |part, key| &mut part[key]) = value;
    serde_json::from_value(spec).unwrap()
}

#[test]
fn a_service_of_a_deployer_reaches_only_what_is_granted() {
    let mut world = cluster(1, 0);
    let mut bank = spec("routes", json!(["bank.apps.example.com"]));
    bank.name = "bank_web".into();
    world
        .apply(Command::CreateService {
            id: ServiceId(1),
            spec: bank,
        })
        .unwrap();

    let mount = |source: &str| {
        (
            "task.mounts",
            json!([{"source": source, "target": "/data"}]),
        )
    };
    let route = |route: &str| ("routes", json!([route]));
    let port = |port: u16| ("ports", json!([{"published": port, "target": 80}]));
    let egress = |rule: &str| ("task.egress", json!({"rules": [rule]}));
    let secret =
        |name: &str| json!({"id": "000000000001", "name": name, "target": "/s", "mode": 292});
    let check = |(path, value): &(&str, Value)| {
        deployer().check_spec(&world.state, &spec(path, value.clone()))
    };

    for allowed in [
        mount("shop_data"),
        mount("{{.Service.Name}}-{{.Task.Slot}}"),
        mount("shop_{{.Service.Labels.other}}"),
        route("shop.example.com/api"),
        route("new.apps.example.com"),
        port(8009),
        egress("public"),
        egress("203.0.113.9:5432"),
        ("task.secrets", json!([secret("shop_key")])),
    ] {
        assert_eq!(check(&allowed), Ok(()), "{allowed:?}");
    }

    for refused in [
        ("name", json!("shop")),
        ("name", json!("shopping_web")),
        ("labels", json!({"com.docker.stack.namespace": "bank"})),
        mount("bank_data"),
        mount("{{.Service.Labels.other}}"),
        mount("{{.Service.Labels.own}}"),
        mount(r#"{{"bank"}}_data"#),
        mount("{{.Node.Hostname}}_data"),
        (
            "task.mounts",
            json!([{"kind": "bind", "source": "/etc", "target": "/etc"}]),
        ),
        route("example.com"),
        route("*.example.com"),
        route("a.b.apps.example.com"),
        route("bank.apps.example.com/login"),
        port(8010),
        port(0),
        egress("10.1.2.3"),
        egress("0.0.0.0/0"),
        egress("169.254.0.0/16"),
        ("task.secrets", json!([secret("bank_key")])),
        (
            "task.keyvalue",
            json!([{"spec": "a=redis://x,password-secret=bank_key", "password": secret("bank_key")}]),
        ),
    ] {
        assert!(check(&refused).is_err(), "{refused:?}");
    }

    let renamed = Command::UpdateService {
        id: ServiceId(1),
        version: world.state.index,
        spec: spec("name", json!("shop_web")),
    };
    assert!(deployer().check(&world.state, &renamed).is_err());
}

#[test]
fn a_granted_wildcard_takes_no_requests_from_another_stack() {
    // The routes of the other stack, an existing one of the user, the new one, and whether it is allowed.
    for (foreign, own, new, is_allowed) in [
        (&["*"][..], None, "login", false),
        (&["*"], None, "*/api", false),
        (&["*"], Some("login"), "login/api", true),
        (&["bank/api"], None, "*", false),
        (&["bank/api", "bank"], None, "*", true),
        (&["bank"], Some("bank/shop"), "bank/login", false),
        (&[], None, "*", true),
    ] {
        let with_routes = |routes: &[&str]| {
            let complete = routes.iter().map(|route| {
                let (label, path) = route.split_once('/').unwrap_or((route, ""));
                format!("{label}.apps.example.com/{path}")
            });
            spec("routes", json!(Vec::from_iter(complete)))
        };

        let mut world = cluster(1, 0);
        for (id, name, routes) in [(1, "bank_web", foreign), (2, "shop_old", own.as_slice())] {
            let (id, mut spec) = (ServiceId(id), with_routes(routes));
            spec.name = name.into();
            world.apply(Command::CreateService { id, spec }).unwrap();
        }
        let checked = deployer().check_spec(&world.state, &with_routes(&[new]));
        assert_eq!(
            checked.is_ok(),
            is_allowed,
            "{foreign:?} {new}: {checked:?}"
        );
    }
}

#[test]
fn a_granted_host_takes_no_path_from_another_stack() {
    for (foreign, new, is_allowed) in [
        ("/bank", "/bank", false),
        ("/bank", "/bank/login", false),
        ("", "", false),
        ("/bank", "/banking", true),
        ("/bank", "", true),
        ("", "/shop", true),
    ] {
        let with_path = |path: &str| spec("routes", json!([format!("shop.example.com{path}")]));
        let (mut world, id, mut spec) = (cluster(1, 0), ServiceId(1), with_path(foreign));
        spec.name = "bank_web".into();
        world.apply(Command::CreateService { id, spec }).unwrap();

        let checked = deployer().check_spec(&world.state, &with_path(new));
        assert_eq!(checked.is_ok(), is_allowed, "{foreign} {new}: {checked:?}");
    }
}

#[test]
fn a_rollback_cannot_bring_back_what_is_not_granted() {
    let (mut world, id) = (cluster(1, 0), ServiceId(1));
    let old = spec(
        "task.mounts",
        json!([{"kind": "bind", "source": "/etc", "target": "/etc"}]),
    );
    let version = world
        .apply(Command::CreateService { id, spec: old })
        .unwrap()
        .index;

    let update = Command::UpdateService {
        id,
        version,
        spec: spec("task.mounts", json!([])),
    };
    deployer().check(&world.state, &update).unwrap();
    let version = world.apply(update).unwrap().index;
    let refusal = deployer().check(&world.state, &Command::RollbackService { id, version });
    assert!(refusal.unwrap_err().contains("mount /etc"));
}

#[test]
fn a_token_works_once_and_only_in_time() {
    let mut world = cluster(1, 0);
    for (id, expires_at) in [(1, Timestamp(u64::MAX)), (2, Timestamp(0))] {
        let (mut user, mut token) = (User::default(), PendingLogin::default());
        (token.secret_hash, token.expires_at) = ([id; 32], expires_at);
        (user.id, user.name, user.token) = (UserId(id.into()), format!("u{id}"), Some(token));
        world.apply(AccessCommand::PutUser(user).into()).unwrap();
    }

    let mut log_in = |id| {
        world
            .apply(
                AccessCommand::LogIn {
                    secret_hash: [id; 32],
                }
                .into(),
            )
            .is_ok()
    };
    assert_eq!(
        [log_in(1), log_in(1), log_in(2), log_in(3)],
        [true, false, false, false]
    );
}

#[test]
fn refusals_do_not_displace_changes_and_a_rejected_command_leaves_no_entry() {
    let mut world = cluster(1, 0);
    let audited = |command: Option<Command>| {
        let entry = AuditEntry {
            outcome: command
                .as_ref()
                .map_or(AuditOutcome::Refused, |_| AuditOutcome::Allowed),
            ..AuditEntry::default()
        };
        Command::from(AccessCommand::Audit { entry, command })
    };

    let create = Command::CreateService {
        id: ServiceId(1),
        spec: spec("name", json!("web")),
    };
    world.apply(audited(Some(create.clone()))).unwrap();
    world.apply(audited(Some(create))).unwrap_err();
    for _ in 0..AUDIT_REFUSALS_MAX + 5 {
        world.apply(audited(None)).unwrap();
    }

    let entries = Vec::from_iter(world.state.audit_entries());
    assert_eq!(entries.len(), AUDIT_REFUSALS_MAX + 1);
    assert_eq!(entries[0].outcome, AuditOutcome::Allowed);
    assert_eq!(entries[AUDIT_REFUSALS_MAX].index, world.state.index);
    assert_eq!(world.state.services.len(), 1);
}
