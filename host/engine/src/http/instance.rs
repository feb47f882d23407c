//! The instances behind an HTTP task: one long-lived (WASI 0.3), or a fresh one for each request
//! (WASI 0.2).
//!
//! `server.rs` passes them the requests that were admitted. An instance that traps fails its requests
//! and is replaced.
mod call;
mod fresh;
mod intake;
mod kept;
mod room_queue;
mod watchdog;

use std::sync::Arc;
use std::time::Instant;

use wasmtime::Store;
use wasmtime_wasi_http::handler::{Proxy, ProxyPre, Request, Response};

use super::admission::Permit;
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::{Component, Entry};
use crate::guest::store::{GuestState, TaskContext};
use crate::guest::trap;
pub use fresh::FreshInstances;
pub use kept::{Caller, KeptInstance};

pub enum Instances {
    Kept(Caller),
    Fresh(Arc<FreshInstances>),
}

/// Why an instance has not responded.
pub enum Failure {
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
}

impl Instances {
    /// Returns when the response begins. The guest holds the permit until its handler returns.
    ///
    /// Dropping the future cancels the request as far as possible.
    pub async fn answer(&self, request: Request, permit: Arc<Permit>) -> Result<Response, Failure> {
        match self {
            Instances::Kept(caller) => caller.answer(request, permit).await,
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
        let mut store = context.store(component.engine(), component.needs(), turn)?;
        let proxy = match pre {
            ProxyPre::P3(pre) => pre.instantiate_async(&mut store).await.map(Proxy::P3),
            ProxyPre::P2(pre) => pre.instantiate_async(&mut store).await.map(Proxy::P2),
        };
        let proxy = proxy.map_err(|error| trap::start_error(&error, context))?;

        context.instantiated(began);
        Ok(Instance { store, proxy })
    }
}

/// Writes the trap of an instance to the log of its task. The task itself continues.
fn report(context: &TaskContext, error: &wasmtime::Error) {
    let message = trap::message_of(error, &context.memory);
    context.log_error(&format!(
        "minicloud: an instance trapped and is replaced: {message}"
    ));
    context.log_error(&trap::backtrace_of(error));
}
