//! Random events in a cluster.
use std::collections::BTreeMap;

use minicloud_core::command::NodeChange;
use minicloud_core::spec::{FileKind, Labels};
use minicloud_core::state::{Availability, NodeStatus, Role};
use minicloud_core::task::{Health, TaskState};
use proptest::collection::btree_map;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use crate::shape::{Shape, shape};

/// An event in a cluster. A `u8` selects an existing object, or one of a few names for a new one,
/// so most commands are valid.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    AddNode(Role),
    NodeStatus(u8, NodeStatus),
    UpdateNode(u8, NodeChange),
    /// The `bool` is whether the removal is forced.
    RemoveNode(u8, bool),
    /// The second number selects the subnet.
    CreateNetwork(u8, Option<u8>),
    RemoveNetwork(u8),
    /// The second number selects the node that holds the data.
    CreateVolume(u8, Option<u8>),
    RemoveVolume(u8),
    /// The second number is that of the copies.
    SetCopies(u8, u32),
    /// The leading copies take their next steps.
    Copies,
    /// A node reports that it has deleted the data of a volume.
    ForgetVolume(u8, u8),
    SealKey(u8),
    CreateFile(FileKind, u8),
    LabelFile(u8),
    RemoveFile(u8),
    CreateService(u8, Box<Shape>),
    /// The `bool` is whether the command is based on an old version of the service.
    UpdateService(u8, bool, Box<Shape>),
    /// The `bool` is whether the command is based on an old version of the service.
    Rollback(u8, bool),
    Scale(BTreeMap<u8, u32>),
    RemoveService(u8),
    /// A node reports the status of a task.
    Report(u8, u8, TaskState, Option<Health>),
    /// A client sends the same request twice.
    Repeat(u8),
    Plan,
    /// The last plan is applied again, although the state has changed.
    PlanAgain,
    /// The agents work and report the states of their tasks.
    Agents,
    /// Time passes, in milliseconds.
    Advance(u16),
}

fn node_change() -> impl Strategy<Value = NodeChange> {
    let availability = option::of(select(vec![
        Availability::Active,
        Availability::Pause,
        Availability::Drain,
    ]));
    let role = option::weighted(0.2, select(vec![Role::Manager, Role::Worker]));

    (availability, role, any::<bool>()).prop_map(|(availability, role, has_ssd)| {
        let mut change = NodeChange {
            availability,
            role,
            labels_add: Labels::new(),
            labels_remove: Vec::new(),
        };
        if has_ssd {
            change
                .labels_add
                .insert("disk".to_owned(), "ssd".to_owned());
        } else {
            change.labels_remove.push("disk".to_owned());
        }
        change
    })
}

pub(crate) fn event() -> impl Strategy<Value = Event> {
    let role = select(vec![Role::Manager, Role::Worker]);
    let status = select(vec![
        NodeStatus::Ready,
        NodeStatus::Ready,
        NodeStatus::Down,
        NodeStatus::Unknown,
    ]);
    let kind = select(vec![FileKind::Secret, FileKind::Config]);
    let state = select(vec![
        TaskState::Accepted,
        TaskState::Running,
        TaskState::Complete,
        TaskState::Failed,
        TaskState::Shutdown,
        TaskState::Orphaned,
    ]);
    let health = option::of(select(vec![
        Health::Starting,
        Health::Healthy,
        Health::Unhealthy,
    ]));
    let any_number = any::<u8>;

    prop_oneof![
        2 => role.prop_map(Event::AddNode),
        4 => (any_number(), status)
            .prop_map(|(node, status)| Event::NodeStatus(node, status)),
        2 => (any_number(), node_change())
            .prop_map(|(node, change)| Event::UpdateNode(node, change)),
        1 => any::<(u8, bool)>()
            .prop_map(|(node, force)| Event::RemoveNode(node, force)),
        2 => (0..4u8, option::of(0..3u8))
            .prop_map(|(name, subnet)| Event::CreateNetwork(name, subnet)),
        1 => any_number().prop_map(Event::RemoveNetwork),
        1 => (0..4u8, option::of(any_number()))
            .prop_map(|(name, node)| Event::CreateVolume(name, node)),
        1 => any_number().prop_map(Event::RemoveVolume),
        2 => (any_number(), 1..4u32)
            .prop_map(|(volume, copies)| Event::SetCopies(volume, copies)),
        3 => Just(Event::Copies),
        1 => any::<(u8, u8)>()
            .prop_map(|(node, volume)| Event::ForgetVolume(node, volume)),
        1 => (0..2u8).prop_map(Event::SealKey),
        3 => (kind, 0..3u8)
            .prop_map(|(kind, name)| Event::CreateFile(kind, name)),
        1 => any_number().prop_map(Event::LabelFile),
        2 => any_number().prop_map(Event::RemoveFile),
        5 => (0..5u8, shape())
            .prop_map(|(name, shape)| Event::CreateService(name, shape)),
        3 => (any::<(u8, bool)>(), shape())
            .prop_map(|((id, is_stale), shape)| Event::UpdateService(id, is_stale, shape)),
        1 => any::<(u8, bool)>()
            .prop_map(|(service, is_stale)| Event::Rollback(service, is_stale)),
        3 => btree_map(any_number(), 0..7u32, 1..3).prop_map(Event::Scale),
        1 => any_number().prop_map(Event::RemoveService),
        4 => (any::<(u8, u8)>(), state, health)
            .prop_map(|((node, task), state, health)| Event::Report(node, task, state, health)),
        1 => any_number().prop_map(Event::Repeat),
        9 => Just(Event::Plan),
        1 => Just(Event::PlanAgain),
        6 => Just(Event::Agents),
        2 => (0..20_000u16).prop_map(Event::Advance),
    ]
}
