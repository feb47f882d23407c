//! The steps of a driver that only wait: for a time, for other nodes, or for the end of the task.
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use minicloud_core::id::Index;
use minicloud_core::limits::ROUTE_ACK_WAIT;
use minicloud_core::task::Exit;
use minicloud_core::time::Timestamp;
use minicloud_core::view::{AssignedTask, NodeView};
use tokio::time::{sleep, timeout};

use super::StepEnd;
use crate::limits::KILL_WAIT;
use crate::worker::executor::{RunningTask, TaskError};
use crate::worker::session::SessionHandle;

/// Waits for the end of a task. Kills it when it has lost a volume, because it stays suspended then.
pub(super) async fn run_until(
    running: Arc<dyn RunningTask>,
    lost: impl Future<Output = ()>,
) -> Exit {
    tokio::select! {
        biased;
        exit = running.wait() => return exit,
        () = lost => running.kill(),
    }

    // The successor must not wait for a call that hangs on the disk. That call can no longer reach other copies.
    let exit = timeout(KILL_WAIT, running.wait()).await;
    exit.unwrap_or(Exit::Stopped)
}

/// A step of the start. It fails if the disk does not work, so that another node can run the task.
pub(super) fn needing_disk<T: 'static>(
    session: &SessionHandle,
    work: impl Future<Output = Result<T, TaskError>> + Send + 'static,
    end: fn(Result<T, TaskError>) -> StepEnd,
) -> BoxFuture<'static, StepEnd> {
    let (session, work) = (session.clone(), Box::pin(work));
    Box::pin(async move {
        end(tokio::select! {
            biased;
            problem = session.bad_disk() => Err(TaskError::new(format!("the disk of the node {problem}"))),
            result = work => result,
        })
    })
}

pub(super) fn wait_until(due: Timestamp, now: Timestamp) -> BoxFuture<'static, StepEnd> {
    let wait = due.since(now);
    Box::pin(async move {
        sleep(wait).await;
        StepEnd::StartDue
    })
}

/// Waits until all live nodes have removed the task from their routes.
pub(super) fn leave_routes(session: &SessionHandle, index: Index) -> BoxFuture<'static, StepEnd> {
    let mut acknowledged = session.acknowledged();
    Box::pin(async move {
        // After the timeout the task stops even if a node did not answer. Connections from there
        // are then interrupted.
        let left = acknowledged.wait_for(|least| *least >= index);
        let _ = timeout(ROUTE_ACK_WAIT, left).await;
        StepEnd::RouteRemoved
    })
}

/// Waits until all live nodes have removed an unhealthy task from their routes. The leader did not
/// ask for the stop, so the index is not known yet. It is that of the first view without the task.
pub(super) fn leave_routes_unhealthy(
    session: &SessionHandle,
    assigned: &AssignedTask,
) -> BoxFuture<'static, StepEnd> {
    let (mut views, mut acknowledged) = (session.view(), session.acknowledged());
    let (service, task) = (assigned.service, assigned.id);
    let is_routed = move |view: &NodeView| match view.routes.services.get(&service) {
        Some(route) => route.backends.iter().any(|backend| backend.task == task),
        None => false,
    };

    Box::pin(async move {
        let left = async {
            let index = views
                .wait_for(|view| !is_routed(view))
                .await
                .map(|view| view.index);
            if let Ok(index) = index {
                let _ = acknowledged.wait_for(|least| *least >= index).await;
            }
        };
        let _ = timeout(ROUTE_ACK_WAIT, left).await;
        StepEnd::RouteRemoved
    })
}

/// Stops a task gracefully. If it does not end, it is killed. If it does not end even then, the
/// driver gives up waiting.
pub(super) async fn end_run(running: Arc<dyn RunningTask>, grace: Duration) -> StepEnd {
    let graceful = async {
        running.stop(grace).await;
        running.wait().await
    };
    if timeout(grace + KILL_WAIT, graceful).await.is_ok() {
        return StepEnd::Stopped;
    }

    running.kill();
    match timeout(KILL_WAIT, running.wait()).await {
        Ok(_) => StepEnd::Stopped,
        Err(_) => StepEnd::Stuck,
    }
}
