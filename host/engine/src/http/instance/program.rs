//! Runs one program of an image in a new instance. If the program is a server, the instance then answers requests.
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use wasmtime::Store;
use wasmtime::component::{ComponentType, Lift, TypedFunc};
use wasmtime_wasi_http::handler::{Proxy, ProxyPre};

use super::{Instance, proxy_of, report};
use crate::cpu::scheduler::Turn;
use crate::guest::component::{Component, Entry};
use crate::guest::store::{GuestState, TaskContext};
use crate::limits::INSTANCE_END_TIMEOUT;

/// The export that runs the program which the arguments name. With WASI 0.3, it returns only for a server, with its port.
const START: &str = "start";
/// A server can have both of these exports. See `adapters/python/wit/world.wit`.
const LIMITS: &str = "server-limits";
const END: &str = "end-server";

pub(crate) enum Ended {
    Exit(u8),
    Serve(Box<Serving>),
}

/// A program that wants the node to pass requests to it.
pub(crate) struct Serving {
    /// 0 means the HTTP port of the service.
    pub port: u16,
    /// 0 means as many as the requests need.
    pub instances_max: u32,
    pub(super) instance: Instance,
}

impl Serving {
    /// The scheduler must continue to run the instance with this turn.
    pub(crate) fn turn(&self) -> Arc<Turn> {
        self.instance.turn.clone()
    }

    pub(crate) fn limits(&self) -> Limits {
        let server = self.instance.server.as_ref();
        server.map(|it| it.limits).unwrap_or_default()
    }
}

/// What the command or the settings of a server ask of the node.
#[derive(Clone, Copy, Default, ComponentType, Lift)]
#[component(record)]
pub(crate) struct Limits {
    /// 0 means no limit.
    #[component(name = "timeout-seconds")]
    timeout_seconds: Option<u32>,
    /// The instance ends after so many requests, unless this is 0.
    requests: u32,
    /// The server listens only on the loopback address of its task.
    #[component(name = "is-local")]
    pub is_local: bool,
}

pub(super) struct Control {
    limits: Limits,
    answered: u32,
    end: TypedFunc<(bool,), ()>,
}

/// Whether the task stops with an instance.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Last {
    Yes,
    No,
}

impl Limits {
    /// The inner `None` means no limit.
    pub(crate) fn request_timeout(self) -> Option<Option<Duration>> {
        let seconds = self.timeout_seconds?;
        Some((seconds > 0).then(|| Duration::from_secs(seconds.into())))
    }
}

impl Instance {
    /// Returns whether the instance may take another request.
    pub(super) fn count_request(&mut self) -> bool {
        self.server.as_mut().is_none_or(|server| {
            server.answered = server.answered.saturating_add(1);
            server.answered != server.limits.requests
        })
    }

    /// Lets a server run its exit handlers and write its buffers.
    pub(super) async fn end(mut self, context: &TaskContext, last: Last) {
        let Some(server) = self.server.take() else {
            return;
        };
        let ending = server.end.call_async(&mut self.store, (last == Last::Yes,));
        match timeout(INSTANCE_END_TIMEOUT, ending).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => report(context, &error),
            Err(_) => context.log_error(&format!(
                "minicloud: the exit handlers of an instance still ran after {INSTANCE_END_TIMEOUT:?}, and were ended"
            )),
        }
    }
}

#[derive(ComponentType, Lift)]
#[component(variant)]
enum Outcome {
    #[component(name = "exit")]
    Exit(u8),
    #[component(name = "serve")]
    Serve(Server),
}

#[derive(ComponentType, Lift)]
#[component(record)]
struct Server {
    port: u16,
    instances: u32,
}

/// The error is a trap, or the exit of the guest.
pub(crate) async fn run_program(
    context: Arc<TaskContext>,
    component: Component,
) -> wasmtime::Result<Ended> {
    let (scheduler, turn) = (context.scheduler.clone(), Turn::new());
    let running = scheduler.run(turn.clone(), async move {
        let Entry::Http(pre) = component.entry() else {
            wasmtime::bail!("the image has no interpreter for its programs");
        };
        let mut store = context.store(&component, &turn)?;

        Ok(match start(pre, &mut store).await? {
            (Outcome::Exit(code), ..) => Ended::Exit(code),
            (Outcome::Serve(server), proxy, control) => Ended::Serve(Box::new(Serving {
                port: server.port,
                instances_max: server.instances,
                instance: Instance {
                    store,
                    proxy,
                    turn,
                    server: control,
                },
            })),
        })
    });
    running.await
}

/// Starts a further instance of a server.
pub(super) async fn instantiate_further(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
) -> wasmtime::Result<(Proxy, Option<Control>)> {
    match start(pre, store).await? {
        (Outcome::Serve(_), proxy, control) => Ok((proxy, control)),
        (Outcome::Exit(code), ..) => wasmtime::bail!("the server ended with exit code {code}"),
    }
}

async fn start(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
) -> wasmtime::Result<(Outcome, Proxy, Option<Control>)> {
    let linked = match pre {
        ProxyPre::P2(pre) => pre.instance_pre(),
        ProxyPre::P3(pre) => pre.instance_pre(),
    };
    let instance = linked.instantiate_async(&mut *store).await?;

    let outcome = match pre {
        ProxyPre::P2(_) => {
            let start = instance.get_typed_func::<(), (Outcome,)>(&mut *store, START)?;
            start.call_async(&mut *store, ()).await?.0
        }
        ProxyPre::P3(_) => {
            let start = instance.get_typed_func::<(), (u16,)>(&mut *store, START)?;
            let (port,) = start.call_async(&mut *store, ()).await?;
            Outcome::Serve(Server { port, instances: 0 })
        }
    };
    let control = match outcome {
        Outcome::Serve(_) => control_of(&instance, store).await?,
        Outcome::Exit(_) => None,
    };
    Ok((outcome, proxy_of(pre, store, &instance)?, control))
}

async fn control_of(
    instance: &wasmtime::component::Instance,
    store: &mut Store<GuestState>,
) -> wasmtime::Result<Option<Control>> {
    let Some(limits) = instance.get_func(&mut *store, LIMITS) else {
        return Ok(None);
    };
    let limits = limits.typed::<(), (Limits,)>(&*store)?;
    Ok(Some(Control {
        limits: limits.call_async(&mut *store, ()).await?.0,
        answered: 0,
        end: instance.get_typed_func(&mut *store, END)?,
    }))
}
