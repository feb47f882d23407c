//! The state behind the host calls of one instance. `context` has what the instances of a task share, and
//! creates their stores.
mod boundary;
mod context;

use std::sync::Arc;

use minicloud_net::TaskNet;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::filesystem::WasiFilesystemCtxView;
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};
use wasmtime_wasi_tls::{WasiTlsCtxView, WasiTlsView};

use super::capability::clocks::{Clock, ClockView};
use super::capability::config_store::Settings;
use super::capability::files::{
    FileThreads, FilesView, InstanceLocks, Modes, MountTags, OpenFiles, QueriedFiles, Tree,
};
use super::capability::http::{Cancellations, HttpClient};
use super::capability::sockets::SocketsView;
use super::capability::task::Lifecycle;
use super::capability::tls::WasiTls;
use crate::memory::budget::StoreMemory;
use crate::memory::pool_share::PoolShare;
use crate::memory::stacks::Stacks;
pub(crate) use context::{Host, TaskContext};

/// The state that the host calls of one instance use.
pub struct GuestState {
    /// Dropped before the table, so that the bodies in it do not end as if they were complete.
    http_client: HttpClient,
    wasi: WasiCtx,
    table: ResourceTable,
    clock: Clock,
    http: WasiHttpCtx,
    tls: WasiTls,
    cancellations: Cancellations,
    net: TaskNet,
    files: Tree,
    queried_files: QueriedFiles,
    modes: Modes,
    open_files: OpenFiles,
    mount_tags: MountTags,
    file_threads: Arc<FileThreads>,
    locks: Arc<InstanceLocks>,
    lifecycle: Arc<Lifecycle>,
    memory: StoreMemory,
    pool_share: PoolShare,
    stacks: Stacks,
    /// Dropped last, because this can publish the end of the task.
    task: Arc<TaskContext>,
}

impl WasiView for GuestState {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView {
            ctx: &mut self.wasi,
            table: &mut self.table,
        }
    }
}

impl WasiHttpView for GuestState {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView {
            ctx: &mut self.http,
            table: &mut self.table,
            hooks: &mut self.http_client,
        }
    }
}

impl WasiTlsView for GuestState {
    fn tls(&mut self) -> WasiTlsCtxView<'_> {
        WasiTlsCtxView {
            ctx: self.tls.context(),
            table: &mut self.table,
        }
    }
}

impl GuestState {
    pub fn sockets(&mut self) -> SocketsView<'_> {
        SocketsView {
            net: &self.net,
            table: &mut self.table,
        }
    }

    pub fn files(&mut self) -> FilesView<'_> {
        let volumes = WasiFilesystemCtxView {
            ctx: self.wasi.filesystem(),
            table: &mut self.table,
        };
        FilesView {
            volumes,
            tree: &self.files,
            queried_files: &mut self.queried_files,
            modes: &mut self.modes,
            open_files: &mut self.open_files,
            mount_tags: &mut self.mount_tags,
            account: self.memory.host(),
            threads: &self.file_threads,
            locks: &self.locks,
            refusals: self.net.refusals(),
            spares_disk: self.task.spec.settings.spares_disk,
        }
    }

    pub fn clock(&mut self) -> ClockView<'_> {
        ClockView {
            clock: &mut self.clock,
            table: &mut self.table,
        }
    }

    pub fn wasi_tls(&self) -> &WasiTls {
        &self.tls
    }

    pub fn http_client(&mut self) -> &mut HttpClient {
        &mut self.http_client
    }

    pub fn net(&self) -> &TaskNet {
        &self.net
    }

    pub fn cancellations(&mut self) -> &mut Cancellations {
        &mut self.cancellations
    }

    pub fn stacks(&mut self) -> &mut Stacks {
        &mut self.stacks
    }

    pub fn settings(&self) -> &Settings {
        &self.task.settings
    }

    pub(crate) fn task(&self) -> &Arc<TaskContext> {
        &self.task
    }

    pub fn lifecycle(&self) -> &Lifecycle {
        &self.lifecycle
    }
}
