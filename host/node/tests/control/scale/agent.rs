//! An agent whose tasks start and stop at once.
//!
//! A thousand copies of a large view do not fit into memory. After a session has built its view, the
//! agent therefore compares it with that of the first node at this index, and shares that one.
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use minicloud_core::id::Index;
use minicloud_core::task::{TaskState, TaskStatus};
use minicloud_core::view::NodeView;
use minicloud_node::worker::session::SessionHandle;

const SHARED_VIEWS_MAX: usize = 16;

pub(super) type SharedViews = Arc<Mutex<BTreeMap<Index, Arc<NodeView>>>>;

pub(super) async fn run(session: SessionHandle, shared: SharedViews) {
    let mut views = session.view();
    let mut before = NodeView::default().tasks;
    while views.changed().await.is_ok() {
        let view = Arc::clone(&views.borrow());
        session.show(share(&view, &shared));
        views.mark_unchanged();

        for id in before.keys().filter(|id| !view.tasks.contains_key(*id)) {
            session.forget(*id);
        }
        for task in view.tasks.values() {
            if before
                .get(&task.id)
                .is_none_or(|old| !Arc::ptr_eq(old, task))
            {
                let status = TaskStatus {
                    state: task.desired.min(TaskState::Shutdown),
                    ..TaskStatus::default()
                };
                session.report(task.id, status);
            }
        }
        before = view.tasks.clone();
        session.acknowledge(view.index);
    }
}

fn share(view: &Arc<NodeView>, shared: &SharedViews) -> NodeView {
    let mut shared = shared.lock().unwrap();
    let first = Arc::clone(shared.entry(view.index).or_insert_with(|| view.clone()));
    if shared.len() > SHARED_VIEWS_MAX {
        shared.pop_first();
    }

    let is_equal = first.routes == view.routes && first.nodes == view.nodes;
    assert!(is_equal, "two nodes differ at index {}", view.index);
    NodeView {
        routes: first.routes.clone(),
        nodes: first.nodes.clone(),
        ..NodeView::clone(view)
    }
}
