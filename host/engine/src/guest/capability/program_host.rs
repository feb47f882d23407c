//! `minicloud:program/host` (`adapters/go/wit/program.wit`), for a program with its own event loop and its own TLS.
use tokio::sync::watch;
use wasmtime::component::Linker;
use wasmtime_wasi::WasiView;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::p2::{DynInputStream, Pollable, subscribe};

use crate::guest::store::GuestState;

const INTERFACE: &str = "minicloud:program/host@0.1.0";

struct Stop(watch::Receiver<bool>);

#[wasmtime_wasi::async_trait]
impl Pollable for Stop {
    async fn ready(&mut self) {
        // An error means that the task has ended, and this guest with it.
        self.0.wait_for(|is_stopping| *is_stopping).await.ok();
    }
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let mut host = linker.instance(INTERFACE)?;
    host.func_wrap("subscribe-stop", |mut store, (): ()| {
        let stop = Stop(store.data().lifecycle().listen());
        let table = store.data_mut().ctx().table;
        let stop = table.push(stop)?;
        Ok((subscribe(table, stop)?,))
    })?;

    host.func_wrap_async("authorities", |mut store, (): ()| {
        let tls = store.data().task().tls.clone();
        Box::new(async move {
            let stream: DynInputStream = Box::new(MemoryInputPipe::new(tls.authorities().await));
            Ok((store.data_mut().ctx().table.push(stream)?,))
        })
    })
}
