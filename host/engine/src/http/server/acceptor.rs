//! Accepts the connections of an HTTP task while it has room for them, and runs them.
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use minicloud_core::spec::HttpVersion;
use minicloud_net::{Accepted, ServerListener};

use super::activity::Activity;
use super::connections::Connections;
use super::handler::Handler;
use super::run_queue::StepSize;
use super::timer::Timer;
use super::{http1, http2, local};
use crate::http::instance::Instances;
use crate::limits::{
    CONNECTIONS_PER_STEP_MAX, HTTP_BACKLOG, HTTP_FULL_CHECK_INTERVAL, REQUESTS_BATCH_MAX,
};
use crate::local_http::RequestHead;

pub(super) struct Acceptor {
    listener: ServerListener,
    handler: Arc<Handler>,
    connections: Connections,
    /// The maximum number of connections that one poll accepts or runs.
    step: StepSize,
    full_check: Timer,
}

impl Acceptor {
    pub(super) fn new(listener: ServerListener, handler: Arc<Handler>) -> Acceptor {
        let (active, idle) = match handler.instances {
            // Further requests wait in the kernel, where they do not fill the processor's cache.
            Instances::Kept(_) => (CONNECTIONS_PER_STEP_MAX, REQUESTS_BATCH_MAX),
            // These connections are Tokio tasks. The next poll comes only after all of them have had their turn.
            Instances::Pooled(_) | Instances::Fresh(_) => (HTTP_BACKLOG, HTTP_BACKLOG),
        };

        Acceptor {
            listener,
            step: StepSize { active, idle },
            connections: Connections::new(handler.clone()),
            handler,
            full_check: Timer::default(),
        }
    }

    /// Returns when the task is draining or detached, and all connections have ended.
    pub(super) async fn run(mut self) {
        let mut draining = self.handler.draining.clone();
        let mut draining = pin!(draining.wait_for(|draining| *draining).map(drop));
        poll_fn(|cx| match draining.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => self.poll(cx),
        })
        .await;

        // Connections that were made before the routes changed are still served.
        self.listener.refuse();
        while let Ok(Some(connection)) = self.listener.try_accept() {
            self.add(connection);
        }
        drop(self.listener);

        poll_fn(|cx| self.connections.poll(cx, self.step)).await;
    }

    /// Ready when the task is detached.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.poll_accept(cx).is_ready() {
            return Poll::Ready(());
        }

        let _none_is_open = self.connections.poll(cx, self.step);
        Poll::Pending
    }

    /// Ready when the task is detached.
    fn poll_accept(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        for _ in 0..self.step.idle {
            // Only a new connection is a reason to close others.
            ready!(self.listener.poll_acceptable(cx));
            if self.full_check.is_running() || !self.connections.make_room() {
                ready!(self.full_check.poll(cx, HTTP_FULL_CHECK_INTERVAL));
                self.listener.close_revoked();
                continue;
            }

            match self.listener.try_accept() {
                Ok(Some(connection)) => self.add(connection),
                Ok(None) => {}
                Err(_) => return Poll::Ready(()),
            }
        }

        cx.waker().wake_by_ref();
        Poll::Pending
    }

    fn add(&mut self, mut connection: Accepted) {
        let (handler, activity) = (self.handler.clone(), Activity::new());
        let buffers = self.handler.context.net.buffers();

        let serving = match connection.take_head::<RequestHead>() {
            Some(head) => {
                let serving = local::serve(handler, head, connection, activity.clone());
                buffers.charge_future(serving).boxed()
            }
            None if connection.routed() == Some(HttpVersion::Http2) => {
                let serving = http2::serve(handler, connection, activity.clone());
                buffers.charge_future(serving).boxed()
            }
            None => {
                let serving = http1::serve(handler, connection, activity.clone());
                buffers.charge_future(serving).boxed()
            }
        };
        self.connections.add(activity, serving);
    }
}
