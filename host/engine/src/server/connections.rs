//! The open connections of an HTTP task. If connections or permits run out, those that wait for
//! their clients are closed, so that slow clients cannot keep others out.
use std::collections::HashMap;

use minicloud_net::TaskNet;
use tokio::task::{AbortHandle, Id, JoinSet};

use super::activity::{Activity, Wait};
use crate::limits::{
    CONNECTIONS_CLOSED_AT_ONCE, CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN, HTTP_WAIT_MIN,
};

pub struct Connections {
    net: TaskNet,
    serving: JoinSet<()>,
    open: HashMap<Id, (Activity, AbortHandle)>,
}

impl Connections {
    pub fn new(net: TaskNet) -> Connections {
        Connections {
            net,
            serving: JoinSet::new(),
            open: HashMap::new(),
        }
    }

    pub fn spawn<F>(&mut self, serve: impl FnOnce(Activity) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let activity = Activity::new();
        let serving = self.net.buffers().charge_future(serve(activity.clone()));
        let handle = self.serving.spawn(serving);
        self.open.insert(handle.id(), (activity, handle));
    }

    /// Waits until a connection has ended. Returns `None` if there is none. Cancel safe.
    pub async fn join_next(&mut self) -> Option<()> {
        let id = match self.serving.join_next_with_id().await? {
            Ok((id, ())) => id,
            Err(error) => error.id(),
        };
        self.open.remove(&id);
        Some(())
    }

    /// Closes some connections if the limit is reached. Returns whether there is room for another one.
    pub fn make_room(&mut self) -> bool {
        if self.has_room() {
            return true;
        }
        if self.serving.len() > self.open.len() {
            // The connections that were closed last have not released their buffers yet.
            return false;
        }

        self.close(CONNECTIONS_CLOSED_AT_ONCE, |wait| {
            wait.since().elapsed() >= HTTP_WAIT_MIN
        });
        self.has_room()
    }

    /// Closes up to `count` connections whose clients send a body or read a response too slowly.
    pub fn close_slowest(&mut self, count: usize) {
        if count > 0 {
            self.close(count, |wait| matches!(wait, Wait::Transfer(_)));
        }
    }

    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Closes up to `count` connections that `may_close` accepts, in the order of [`Wait`].
    fn close(&mut self, count: usize, may_close: impl Fn(Wait) -> bool) {
        let mut waiting = Vec::new();
        for (id, (activity, _)) in &self.open {
            if let Some(wait) = activity.wait()
                && may_close(wait)
            {
                waiting.push((wait, *id));
            }
        }
        waiting.sort_unstable_by_key(|(wait, _)| *wait);

        for (_, id) in waiting.into_iter().take(count) {
            if let Some((_, handle)) = self.open.remove(&id) {
                handle.abort();
            }
        }
    }

    fn has_room(&self) -> bool {
        match self.open.len() {
            ..CONNECTIONS_PER_TASK_MIN => true,
            CONNECTIONS_PER_TASK_MAX.. => false,
            _ => !self.net.is_under_pressure(),
        }
    }
}
