//! The instances behind an HTTP task: one or a pool of long-lived ones (WASI 0.3), or one for each request
//! (WASI 0.2), which is fresh unless the image allows its reuse.
//!
//! `server.rs` passes them the requests that were admitted. An instance that traps fails its requests
//! and is replaced.
mod call;
mod fresh;
mod growth;
mod intake;
mod job;
mod kept;
mod pool;
mod program;
mod reusable;
mod room_queue;
mod watchdog;

use std::sync::Arc;
use std::time::Instant;

use minicloud_core::task::Exit;
use wasmtime::Store;
use wasmtime_wasi_http::handler::{Proxy, ProxyPre, Request, Response};
use wasmtime_wasi_http::{p2, p3};

use super::admission::Permit;
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::{Component, Entry};
use crate::guest::store::{GuestState, TaskContext};
use crate::guest::trap;
pub(crate) use fresh::FreshInstances;
pub(crate) use kept::{Caller, KeptInstance};
pub(crate) use pool::{Pool, Queue};
pub(crate) use program::{Ended, Serving, run_program};

/// The optional export with which a reusable instance loads its application.
const PREPARE: &str = "prepare";

pub(crate) enum Instances {
    Kept(Caller),
    Pooled(Arc<Queue>),
    Fresh(Arc<FreshInstances>),
}

/// Why an instance has not responded.
pub(crate) enum Failure {
    /// No instance could be created in time, because other requests use the memory or the pool.
    NoRoom,
    /// The instance has trapped or was replaced.
    Ended,
    /// The guest has returned this error.
    Error(String),
}

struct Instance {
    store: Store<GuestState>,
    proxy: Proxy,
    turn: Arc<Turn>,
    /// Set for a server whose adapter has limits and an end.
    server: Option<program::Control>,
}

impl Instances {
    /// Returns when the response begins. The guest holds the permit until its handler returns.
    ///
    /// Dropping the future cancels the request as far as possible.
    pub(crate) async fn answer(
        &self,
        request: Request,
        permit: Arc<Permit>,
    ) -> Result<Response, Failure> {
        match self {
            Instances::Kept(caller) => caller.answer(request, permit).await,
            Instances::Pooled(queue) => queue.answer(request, permit).await,
            Instances::Fresh(instances) => instances.answer(request, permit).await,
        }
    }
}

impl Failure {
    fn of_guest(error: &wasmtime::Error) -> Failure {
        Failure::Error(error.root_cause().to_string())
    }
}

impl Instance {
    async fn new(
        context: &Arc<TaskContext>,
        component: &Component,
        turn: &Arc<Turn>,
    ) -> Result<Instance, EngineError> {
        let Entry::Http(pre) = component.entry() else {
            return Err(EngineError::NothingToRun);
        };

        let began = Instant::now();
        let mut store = context.store(component, turn)?;
        let started = match component.invocation() {
            Some(_) => program::instantiate_further(pre, &mut store).await,
            None => (instantiate(pre, &mut store, component.is_reusable()).await)
                .map(|proxy| (proxy, None)),
        };
        let (proxy, server) = started.map_err(|error| trap::start_error(&error, context))?;

        context.instantiated(began);
        let turn = turn.clone();
        Ok(Instance {
            store,
            proxy,
            turn,
            server,
        })
    }
}

async fn instantiate(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
    is_reusable: bool,
) -> wasmtime::Result<Proxy> {
    let linked = match pre {
        ProxyPre::P3(pre) if is_reusable => pre.instance_pre(),
        ProxyPre::P2(pre) if is_reusable => pre.instance_pre(),
        ProxyPre::P3(pre) => return pre.instantiate_async(store).await.map(Proxy::P3),
        ProxyPre::P2(pre) => return pre.instantiate_async(store).await.map(Proxy::P2),
    };

    let instance = linked.instantiate_async(&mut *store).await?;
    if let Some(prepare) = instance.get_func(&mut *store, PREPARE) {
        let prepare = prepare.typed::<(), (Result<(), String>,)>(&*store)?;
        let (prepared,) = prepare.call_async(&mut *store, ()).await?;
        prepared.map_err(wasmtime::Error::msg)?;
    }
    proxy_of(pre, store, &instance)
}

fn proxy_of(
    pre: &ProxyPre<GuestState>,
    store: &mut Store<GuestState>,
    instance: &wasmtime::component::Instance,
) -> wasmtime::Result<Proxy> {
    Ok(match pre {
        ProxyPre::P3(_) => Proxy::P3(p3::bindings::Service::new(store, instance)?),
        ProxyPre::P2(_) => Proxy::P2(p2::bindings::Proxy::new(store, instance)?),
    })
}

/// Writes the trap of an instance to the log of its task. The task itself continues.
fn report(context: &TaskContext, error: &wasmtime::Error) {
    let message = trap::message_of(error, &context.memory);
    context.log_error(&format!(
        "minicloud: an instance trapped and is replaced: {message}"
    ));
    context.log_error(&trap::backtrace_of(error));
}

/// How a WASI 0.3 task ends if it has lost its last instance, and cannot get another one.
fn without_replacement(error: &EngineError) -> Exit {
    Exit::Trapped {
        message: error.to_string(),
        backtrace: String::new(),
    }
}
