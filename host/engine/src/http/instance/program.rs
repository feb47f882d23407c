//! Runs one program of an image in a new instance. If the program is a server, the instance then answers requests.
use std::sync::Arc;

use wasmtime::Store;
use wasmtime::component::{ComponentType, Lift};
use wasmtime_wasi_http::handler::{Proxy, ProxyPre};
use wasmtime_wasi_http::p2;

use super::Instance;
use crate::cpu::scheduler::Turn;
use crate::guest::component::{Component, Entry};
use crate::guest::store::{GuestState, TaskContext};

/// The export that runs the program which the arguments name.
const START: &str = "start";

pub enum Ended {
    Exit(u8),
    Serve(Box<Serving>),
}

/// A program that wants the node to pass requests to it.
pub struct Serving {
    pub port: u16,
    /// 0 means as many as the requests need.
    pub instances_max: u32,
    pub(super) instance: Instance,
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
    let ProxyPre::P2(pre) = pre else {
        wasmtime::bail!("the interpreter of an image with programs must use WASI 0.2");
    };
    let instance = pre.instance_pre().instantiate_async(&mut *store).await?;
    let start = instance.get_typed_func::<(), (Outcome,)>(&mut *store, START)?;

    let (outcome,) = start.call_async(&mut *store, ()).await?;
    Ok((
        outcome,
        Proxy::P2(p2::bindings::Proxy::new(store, &instance)?),
    ))
}
