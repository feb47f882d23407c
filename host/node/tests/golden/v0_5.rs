//! The content of the files of version 0.5. In addition to the content of version 0.4, they have the history of
//! copies, deleted volumes, routes that compress, deployments, the owners of objects, previews, and single sign-on.
use std::sync::Arc;

use minicloud_core::access::SsoCommand;
use minicloud_core::command::{AccessCommand, Command};
use minicloud_core::copies::{
    CopiesCommand, CopySet, CopyStep, Filled, Mark, Proposal, Source, Undelete,
    VolumeDefaultsChange,
};
use minicloud_core::deployment::{Deployment, DeploymentCommand};
use minicloud_core::id::{DeploymentId, Index, NodeId, PreviewId, VolumeId};
use minicloud_core::preview::{Preview, PreviewCommand};
use minicloud_core::spec::RouteAccess;
use minicloud_core::state::{ClusterState, Row};
use minicloud_core::time::Timestamp;
use minicloud_core::version::ClusterVersion;
use minicloud_node::backup::Contents;
use serde_json::{Value, from_value, json};

use crate::v0_4;

pub(crate) fn backup(state: ClusterState) -> Contents {
    let mut contents = v0_4::backup(state);
    contents.summary.version = "0.5.0".to_owned();
    contents
}

/// The last command of version 0.4 stays the last one, because the state must not contain it.
pub(crate) fn commands() -> Vec<Command> {
    let mut commands = v0_4::commands();
    let last = commands.pop();

    commands.push(Command::RaiseClusterVersion {
        version: ClusterVersion::V0_5,
    });
    commands.extend(copy_commands().map(Command::ChangeCopies));
    commands.extend(deployment_commands().map(Command::from));
    commands.extend(owner_commands().map(Command::from));
    commands.extend(preview_commands().map(Command::from));
    commands.extend(sso_commands().map(Command::from));
    commands.extend(last);
    commands
}

pub(crate) fn rows() -> Vec<Row> {
    [changed_rows(), new_kinds_of_rows()].concat()
}

/// The rows of version 0.4, with their new fields.
fn changed_rows() -> Vec<Row> {
    let mut rows = v0_4::rows();
    for row in &mut rows {
        match row {
            Row::Cluster(cluster) => {
                let cluster = Arc::make_mut(cluster);
                cluster.cluster_version = ClusterVersion::V0_5;
                cluster.volume_defaults =
                    from_value(json!({"copies": 2, "keep_deleted_ms": 9})).unwrap();
            }
            Row::Service(service) => {
                for route in &mut Arc::make_mut(&mut Arc::make_mut(service).spec).routes {
                    route.rules.compress = true;
                    route.rules.access = Some(RouteAccess::Sso);
                }
            }
            Row::Session(session) => {
                let session = Arc::make_mut(session);
                let identity =
                    json!({"subject": "7", "email": "dev@example.com", "groups": ["staff"]});
                session.identity = Some(Arc::new(from_value(identity).unwrap()));
                (session.host, session.is_exposed) = (Some("wiki.test".to_owned()), true);
            }
            Row::Volume(volume) => Arc::make_mut(volume).copy_set = Some(Arc::new(copy_set())),
            _ => {}
        }
    }
    rows
}

fn begin() -> CopyStep {
    CopyStep::Begin(Source::proven(Mark::new(0, 7)))
}

fn copy_set() -> CopySet {
    let mut set = CopySet::new(NodeId(1), 1);
    set.history.is_kept = true;
    for step in [
        begin(),
        CopyStep::Confirm(8),
        CopyStep::Keep(VolumeId(9)),
        CopyStep::Resign,
    ] {
        set = set.after(step, 1, Timestamp(9)).unwrap();
    }

    let deletion = json!({"name": "data", "at": 5, "expires_at": 6, "dropped_by": "n1"});
    set.deletion = Some(from_value(deletion).unwrap());
    set
}

/// Their volume does not exist, so they do not change the state.
fn copy_commands() -> [CopiesCommand; 6] {
    use CopyStep::{Confirm, Drop, Expire, Keep, Retire, Return};
    let (volume, node) = (VolumeId(404), NodeId(2));
    let steps = [
        begin(),
        Confirm(8),
        Return(node),
        Keep(volume),
        Expire,
        Drop,
        Retire(node),
    ];

    let defaults = VolumeDefaultsChange {
        keep_deleted_ms: Some(9),
        ..VolumeDefaultsChange::default()
    };
    let mut filled = Filled::default();
    (filled.volume, filled.keeps_replaced) = (volume, true);
    let mut undelete = Undelete::default();
    (undelete.volume, undelete.name, undelete.replaces) = (volume, "data".to_owned(), true);

    [
        CopiesCommand::SetDefaults(defaults),
        CopiesCommand::FinishFill(filled),
        CopiesCommand::Delete { volume },
        CopiesCommand::Undelete(undelete),
        CopiesCommand::SetExternal {
            volume,
            is_external: true,
        },
        CopiesCommand::Report {
            node,
            proposals: steps
                .map(|step| Proposal::new(volume, &copy_set(), step))
                .into(),
        },
    ]
}

fn new_kinds_of_rows() -> Vec<Row> {
    let owner = json!({"stack": "shop", "rivals": ["shop_api"], "mounted_by": ["bank"]});
    let ownership = json!({"object": {"Volume": VolumeId(405)}, "owner": owner});
    vec![
        Row::Deployment(Arc::new(deployment())),
        Row::Ownership(Arc::new(from_value(ownership).unwrap())),
        Row::Preview(Arc::new(preview())),
        Row::PreviewSettings(Arc::new(
            from_value(json!({"domain": "pr.test", "allowances": {"shop": allowance()}})).unwrap(),
        )),
        Row::Sso(Arc::new(
            from_value(json!({"provider": provider(), "rules": [rule()]})).unwrap(),
        )),
    ]
}

fn deployment() -> Deployment {
    let spec = changed_rows().into_iter().find_map(|row| match row {
        Row::Service(service) => Some(service.spec.clone()),
        _ => None,
    });
    let step = json!({
        "name": "shop_web", "spec": spec, "group": 1, "is_awaited": true, "new_id": "000000000007",
        "before": {"spec": spec, "template_version": 3}, "action": "updated", "undo": "rolled_back",
        "service": "000000000008", "applied": 5,
    });
    let row = json!({
        "id": DeploymentId(6), "stack": "shop", "number": 4, "kind": "rollback", "returns_to": 2,
        "origin": {"user": "ci", "from": "192.0.2.1", "commit": "0a1b-dirty", "file": "/shop/compose.yml"},
        "timeout_ms": 9, "steps": [step], "others": ["shop_old"],
        "snapshots": [{"volume": "shop_data", "name": "shop_data@deploy-4"}], "state": "taken_back", "group": 1,
        "failure": {"causes": ["a"], "task": ["shop_web.1", "b"], "log": ["c"], "leftovers": ["d"]},
        "removed_files": [["secret", "shop_key"]], "started_at": 7, "ended_at": 8, "started": 4, "revision": 6,
    });
    from_value(row).unwrap()
}

/// None of them changes the state.
fn deployment_commands() -> [DeploymentCommand; 6] {
    let (id, revision, text) = (DeploymentId(404), Index(1), || "none".to_owned());
    let failure = deployment().failure.unwrap();
    [
        DeploymentCommand::Begin(Box::new(deployment())),
        DeploymentCommand::Advance {
            id,
            revision,
            leftovers: vec![text()],
        },
        DeploymentCommand::Fail {
            id,
            revision,
            failure,
        },
        DeploymentCommand::Snapshot {
            id,
            revision,
            name: text(),
        },
        DeploymentCommand::Cancel { id, user: text() },
        DeploymentCommand::Forget { stack: text() },
    ]
}

fn owner_commands() -> [AccessCommand; 3] {
    let assign = json!({"Assign": {"stack": "shop", "kind": "volume", "names": ["none"]}});
    let name = "none".to_owned();
    [
        from_value(assign).unwrap(),
        AccessCommand::ClaimImage { name },
        AccessCommand::AcceptOwners,
    ]
}

fn preview() -> Preview {
    let row = json!({
        "id": PreviewId(5), "stack": "shop-pr-1", "origin": "shop", "name": "pr-1", "state": "closed", "has_data": true,
        "is_scrubbed": true, "link_key": "key",
        "clones": [{"source": "shop_data", "target": "shop-pr-1_data", "is_scrubbed": true}],
        "scrub": deployment(), "waiting": deployment(), "deployment": DeploymentId(6), "failure": deployment().failure,
        "user": "ci", "commit": "0a1b", "life_ms": 9, "created_at": 7, "expires_at": 1u64 << 50, "revision": 6,
    });
    let mut row: Preview = from_value(row).unwrap();
    let branch = Arc::make_mut(row.waiting.as_mut().unwrap());
    branch.scrub = branch.steps.clone();
    let settings = &mut Arc::make_mut(branch.scrub[0].spec.as_mut().unwrap())
        .task
        .settings;
    (settings.no_routes, settings.spares_disk) = (true, true);
    row
}

fn allowance() -> Value {
    json!({
        "egress": ["public"], "networks": ["a"], "secrets": ["b"], "configs": ["c"], "binds": ["/d"], "routes": true,
        "ports": true, "schedules": true, "public": true, "replicas": 2, "memory_bytes": 3, "cpu_millis": 4,
    })
}

fn preview_commands() -> [PreviewCommand; 8] {
    let id = PreviewId(404);
    let network = json!([["000000000009", {"name": "shop-pr-1_default"}]]);
    let file = json!([["000000000009", {"kind": "config", "name": "shop-pr-1_a", "data": [1], "size_bytes": 1}]]);
    [
        json!({"Deploy": {"preview": preview(), "resets": true, "networks": network, "files": file}}),
        json!({"Advance": {"id": id, "revision": 1}}),
        json!({"Fail": {"id": id, "revision": 1, "cause": "a"}}),
        json!({"Change": {"id": id, "life_ms": 9, "link_key": "key"}}),
        json!({"Remove": {"id": id}}),
        json!({"Expire": {"id": id}}),
        json!({"SetDomain": "pr.test"}),
        json!({"Allow": {"stack": "shop", "allowance": allowance()}}),
    ]
    .map(|command| from_value(command).unwrap())
}

fn provider() -> Value {
    json!({
        "issuer": "a", "client_id": "b", "client_secret": {"id": "000000000009", "data": [1], "sealed_with": ([2; 32])},
        "posts_secret": true, "redirect_url": "c", "scopes": "d", "groups_claim": "e", "roots": "f", "session_life_ms": 9,
        "authorization_endpoint": "g", "token_endpoint": "h", "userinfo_endpoint": "i", "jwks_uri": "j",
    })
}

fn rule() -> Value {
    let grants = json!({"role": "deployer", "stacks": ["shop:previews+data"]});
    json!({"who": "group:staff", "grants": grants, "routes": ["wiki.test"], "previews": ["shop"]})
}

fn sso_commands() -> [SsoCommand; 6] {
    let session = changed_rows().into_iter().find_map(|row| match row {
        Row::Session(session) => Some(session),
        _ => None,
    });
    [
        json!({"SetProvider": provider()}),
        json!({"PutRule": rule()}),
        json!({"RemoveRule": {"who": "none"}}),
        json!({"AddSession": {"session": session, "life_ms": 9}}),
        json!({"Revoke": {"name": "none"}}),
        json!({"Expose": {"secret_hash": vec![9; 32]}}),
    ]
    .map(|command| from_value(command).unwrap())
}
