//! The content of the files of version 0.5. In addition to the content of version 0.4, they have the history of
//! copies, deleted volumes, and routes that compress.
use std::sync::Arc;

use minicloud_core::command::Command;
use minicloud_core::copies::{
    CopiesCommand, CopySet, CopyStep, Filled, Mark, Proposal, Source, Undelete,
    VolumeDefaultsChange,
};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::{ClusterState, Row};
use minicloud_core::time::Timestamp;
use minicloud_core::version::ClusterVersion;
use minicloud_node::backup::Contents;
use serde_json::{from_value, json};

use crate::v0_4;

pub fn backup(state: ClusterState) -> Contents {
    let mut contents = v0_4::backup(state);
    contents.summary.version = "0.5.0".to_owned();
    contents
}

/// The last command of version 0.4 stays the last one, because the state must not contain it.
pub fn commands() -> Vec<Command> {
    let mut commands = v0_4::commands();
    let last = commands.pop();

    commands.push(Command::RaiseClusterVersion {
        version: ClusterVersion::V0_5,
    });
    commands.extend(copy_commands().map(Command::ChangeCopies));
    commands.extend(last);
    commands
}

pub fn rows() -> Vec<Row> {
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
                }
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
fn copy_commands() -> [CopiesCommand; 5] {
    use CopyStep::{Confirm, Drop, Expire, Keep, Return};
    let (volume, node) = (VolumeId(404), NodeId(2));
    let steps = [
        begin(),
        Confirm(8),
        Return(node),
        Keep(volume),
        Expire,
        Drop,
    ];

    let mut defaults = VolumeDefaultsChange::default();
    defaults.keep_deleted_ms = Some(9);
    let mut filled = Filled::default();
    (filled.volume, filled.keeps_replaced) = (volume, true);
    let mut undelete = Undelete::default();
    (undelete.volume, undelete.name, undelete.replaces) = (volume, "data".to_owned(), true);

    [
        CopiesCommand::SetDefaults(defaults),
        CopiesCommand::FinishFill(filled),
        CopiesCommand::Delete { volume },
        CopiesCommand::Undelete(undelete),
        CopiesCommand::Report {
            node,
            proposals: steps
                .map(|step| Proposal::new(volume, &copy_set(), step))
                .into(),
        },
    ]
}
