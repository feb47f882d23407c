//! Runs one program of an image in a new instance. If the program is a server, the instance then answers requests.
use std::sync::Arc;

use wasmtime::Store;
use wasmtime::component::{ComponentType, Lift};
use wasmtime_wasi_http::handler::{Proxy, ProxyPre};

use super::{Instance, proxy_of};
use crate::cpu::scheduler::Turn;
use crate::guest::component::{Component, Entry};
use crate::guest::store::{GuestState, TaskContext};

/// The export that runs the program which the arguments name. With WASI 0.3, it returns only for a server, with its port.
const START: &str = "start";

pub enum Ended {
    Exit(u8),
    Serve(Box<Serving>),
}

/// A program that wants the node to pass requests to it.
pub struct Serving {
    /// 0 means the HTTP port of the service.
    pub port: u16,
    /// 0 means as many as the requests need.
    pub instances_max: u32,
    pub(super) instance: Instance,
}

impl Serving {
    /// The scheduler must continue to run the instance with this turn.
    pub fn turn(&self) -> Arc<Turn> {
        self.instance.turn.clone()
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
pub async fn run_program(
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
            (Outcome::Exit(code), _) => Ended::Exit(code),
            (Outcome::Serve(server), proxy) => Ended::Serve(Box::new(Serving {
                port: server.port,
                instances_max: server.instances,
                instance: Instance { store, proxy, turn },
            })),
        })
    });
    running.await
}

/// Starts a further instance of a server.
pub(super) async fn instantiate_further(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
) -> wasmtime::Result<Proxy> {
    match start(pre, store).await? {
        (Outcome::Serve(_), proxy) => Ok(proxy),
        (Outcome::Exit(code), _) => wasmtime::bail!("the server ended with exit code {code}"),
    }
}

async fn start(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
) -> wasmtime::Result<(Outcome, Proxy)> {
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
    Ok((outcome, proxy_of(pre, store, &instance)?))
}
