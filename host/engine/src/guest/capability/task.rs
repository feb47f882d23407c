//! `minicloud:task` (`wit/minicloud.wit`): information about the task itself, and its lifecycle.
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};
use wasmtime::component::Linker;

use crate::error::EngineError;
use crate::guest::store::GuestState;
use crate::spec::RunSpec;

const INFO: &str = "minicloud:task/task-info@0.1.0";
pub(crate) const LIFECYCLE: &str = "minicloud:task/lifecycle@0.1.0";
pub(crate) const READY: &str = "ready";

/// Reports to `Engine::start` that the task is ready, or why it is not.
pub(crate) type Ready = oneshot::Sender<Result<(), EngineError>>;

/// The identity and the lifecycle of one task, which all of its instances share.
pub struct Lifecycle {
    service: String,
    slot: String,
    node: String,
    hostname: String,
    /// Becomes true when the task is asked to stop.
    stopping: watch::Receiver<bool>,
    /// The guest has called `stopping` or `is-stopping`, so it may have work to do before it ends.
    listens: AtomicBool,
    /// Set while the command still has to report that it is ready.
    ready: Mutex<Option<Ready>>,
}

impl Lifecycle {
    pub fn new(spec: &RunSpec, stopping: watch::Receiver<bool>) -> Lifecycle {
        Lifecycle {
            service: spec.service.clone(),
            slot: spec.slot.clone(),
            node: spec.node.clone(),
            hostname: spec.hostname.clone(),
            stopping,
            listens: AtomicBool::new(false),
            ready: Mutex::default(),
        }
    }

    /// Reports whether the guest waits for its stop.
    pub fn listens(&self) -> bool {
        self.listens.load(Ordering::Relaxed)
    }

    /// The program that has waited for its stop has ended.
    pub fn forget_listener(&self) {
        self.listens.store(false, Ordering::Relaxed);
    }

    /// Has no effect after the first time.
    pub fn report_ready(&self) {
        if let Some(ready) = self.take_ready() {
            // The caller of `Engine::start` may have given up.
            ready.send(Ok(())).ok();
        }
    }

    pub fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// Lets the guest report when it is ready.
    pub fn await_ready(&self, ready: Ready) {
        *self.ready.lock() = Some(ready);
    }

    /// Returns the sender if the guest has not reported yet that it is ready.
    pub fn take_ready(&self) -> Option<Ready> {
        self.ready.lock().take()
    }

    /// Called when the guest asks about its stop.
    pub(super) fn listen(&self) -> watch::Receiver<bool> {
        self.listens.store(true, Ordering::Relaxed);
        self.stopping.clone()
    }
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let has_async_functions = linker.engine().get_concurrency_support();

    let mut info = linker.instance(INFO)?;
    info.func_wrap("service", |store, (): ()| {
        Ok((store.data().lifecycle().service.clone(),))
    })?;
    info.func_wrap("slot", |store, (): ()| {
        Ok((store.data().lifecycle().slot.clone(),))
    })?;
    info.func_wrap("node", |store, (): ()| {
        Ok((store.data().lifecycle().node.clone(),))
    })?;
    info.func_wrap("hostname", |store, (): ()| {
        Ok((store.data().lifecycle().hostname.clone(),))
    })?;

    let mut lifecycle = linker.instance(LIFECYCLE)?;
    lifecycle.func_wrap(READY, |store, (): ()| {
        store.data().lifecycle().report_ready();
        Ok(())
    })?;
    lifecycle.func_wrap("is-stopping", |store, (): ()| {
        Ok((*store.data().lifecycle().listen().borrow(),))
    })?;

    if !has_async_functions {
        return Ok(());
    }
    lifecycle.func_wrap_concurrent("stopping", |accessor, (): ()| {
        let mut stopping = accessor.with(|mut access| access.get().lifecycle().listen());
        Box::pin(async move {
            // An error means that the task has ended, and this guest with it.
            let _ = stopping.wait_for(|stopping| *stopping).await;
            Ok(())
        })
    })
}
