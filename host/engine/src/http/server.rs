//! The HTTP server of a task. It accepts connections on the addresses of the task, admits requests,
//! and passes them to the instances.
//!
//! An idle connection holds no permit. A draining server answers the requests that were sent, asks
//! its clients to connect again, and lets the guest finish its work. See
//! `host/decisions/0024-a-request-stays-on-one-thread.md`.
mod acceptor;
mod activity;
mod client;
mod closing;
mod connections;
mod future_set;
mod half_close;
mod handler;
mod http1;
mod http2;
mod interleave;
mod lag;
mod local;
mod rare_event;
mod refusal;
mod request_body;
mod response_body;
mod run_queue;
mod spawned;
mod timer;
mod uploads;
mod watched;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use minicloud_core::task::Exit;
use minicloud_net::ServerListener;
use tokio::sync::watch;

use super::admission::Admission;
use super::instance::{FreshInstances, Instances, KeptInstance, Pool, Serving};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::capability::task::Ready;
use crate::guest::component::{Component, ComponentKind, WasiVersion};
use crate::guest::store::TaskContext;
use crate::limits::HTTP_BACKLOG;
use acceptor::Acceptor;
use handler::Handler;
use interleave::interleave;
use uploads::Uploads;

pub(crate) struct Server {
    pub context: Arc<TaskContext>,
    pub component: Component,
    pub admission: Arc<Admission>,
    pub draining: watch::Receiver<bool>,
    pub host: Ipv4Addr,
    pub port: u16,
}

impl Server {
    /// Serves until the task has drained, or until an instance cannot be replaced. `first` is the instance of a program.
    pub(crate) async fn run(self, first: Option<Box<Serving>>, ready: Ready) -> Exit {
        if self.component.kind() != ComponentKind::Http(WasiVersion::P3) {
            return self.run_with_fresh_instances(first, ready).await;
        }

        match self
            .context
            .spec
            .settings
            .instances
            .map_or(1, |instances| instances.count_max())
        {
            1 => {}
            _ if self.component.is_single() => self.context.log_error(
                "minicloud: this image keeps state in its memory, so it ignores --instances",
            ),
            count_max => {
                return Box::pin(self.run_with_pool(count_max as usize, first, ready)).await;
            }
        }

        let scheduler = self.context.scheduler.clone();
        let turn = first.as_ref().map_or_else(Turn::new, |first| first.turn());
        let running = self.run_with_kept_instance(turn.clone(), first, ready);
        scheduler.run(turn, running).await
    }

    /// One future owns the instance and all connections.
    async fn run_with_kept_instance(
        self,
        turn: Arc<Turn>,
        first: Option<Box<Serving>>,
        ready: Ready,
    ) -> Exit {
        let (context, component) = (self.context.clone(), self.component.clone());
        let started = KeptInstance::new(context, component, turn.clone(), first).await;
        let Some((listener, (instance, caller))) = self.open(started, ready) else {
            return Exit::Stopped;
        };

        let acceptor = self.acceptor(listener, Instances::Kept(caller));
        interleave(acceptor.run(), instance.run(), &turn).await
    }

    /// The connections and the instances run independently, and share a queue.
    async fn run_with_pool(
        self,
        count_max: usize,
        first: Option<Box<Serving>>,
        ready: Ready,
    ) -> Exit {
        let started = Pool::new(
            self.context.clone(),
            self.component.clone(),
            count_max,
            first,
        )
        .await;
        let Some((listener, pool)) = self.open(started, ready) else {
            return Exit::Stopped;
        };

        let acceptor = self.acceptor(listener, Instances::Pooled(pool.queue()));
        pool.run(acceptor.run()).await
    }

    /// Each connection runs the instances for its own requests.
    async fn run_with_fresh_instances(self, first: Option<Box<Serving>>, ready: Ready) -> Exit {
        let (context, component) = (self.context.clone(), self.component.clone());
        let started = FreshInstances::new(context, component, first.map(|first| *first)).await;
        let Some((listener, instances)) = self.open(started, ready) else {
            return Exit::Stopped;
        };

        let instances = Arc::new(instances);
        let acceptor = self.acceptor(listener, Instances::Fresh(instances.clone()));
        tokio::select! {
            _ = acceptor.run() => {}
            never = instances.resize() => match never {},
        }
        instances.finish().await;
        Exit::Stopped
    }

    /// Listens if the component has started, and reports whether the task is ready.
    fn open<T>(
        &self,
        started: Result<T, EngineError>,
        ready: Ready,
    ) -> Option<(ServerListener, T)> {
        match started.and_then(|instances| Ok((self.listen()?, instances))) {
            Ok(opened) => {
                ready.send(Ok(())).ok();
                Some(opened)
            }
            Err(error) => {
                ready.send(Err(error)).ok();
                None
            }
        }
    }

    fn listen(&self) -> Result<ServerListener, EngineError> {
        let port = self.port;
        let address = SocketAddr::from((self.host, port));
        match self.context.net.listen(address, HTTP_BACKLOG) {
            Ok(listener) => Ok(listener.for_server()),
            Err(error) => Err(EngineError::Listen { port, error }),
        }
    }

    fn acceptor(self, listener: ServerListener, instances: Instances) -> Acceptor {
        let is_reusable = matches!(&instances, Instances::Fresh(fresh) if fresh.are_reusable());
        let handler = Handler {
            uploads: is_reusable.then(Uploads::new),
            context: self.context,
            admission: self.admission,
            instances,
            draining: self.draining,
        };
        Acceptor::new(listener, Arc::new(handler))
    }
}
