//! Calls the file system of wasmtime-wasi on one of the threads of a task.
//!
//! Left to itself, wasmtime-wasi would choose the thread, and nobody could count its CPU time. All
//! descriptors are therefore set to block the thread that uses them. No thread that guests share may
//! pass one to a call that reaches the disk.
use std::sync::LazyLock;

use futures::FutureExt;
use futures::future::BoxFuture;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::WasiCtx;
use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemCtx, WasiFilesystemCtxView};
use wasmtime_wasi::p2::FsResult;

use super::{Fd, FilesView};

/// A call that has started. It does not borrow the store, so other requests can run meanwhile.
pub(super) type Started<T> = FsResult<BoxFuture<'static, FsResult<T>>>;

/// A context without mounts, in which newly opened descriptors block too.
static BLOCKING: LazyLock<WasiFilesystemCtx> = LazyLock::new(|| {
    let mut builder = WasiCtx::builder();
    let mut wasi = builder.allow_blocking_current_thread(true).build();
    wasi.filesystem().clone()
});

/// Runs `work` with a copy of the descriptor, in a resource table of its own.
pub(super) fn start<T: Send + 'static>(
    files: &FilesView<'_>,
    fd: &Fd,
    work: impl AsyncFnOnce(&mut WasiFilesystemCtxView<'_>, Fd) -> FsResult<T> + Send + 'static,
) -> Started<T> {
    let descriptor = files.descriptor(fd)?;
    Ok(files.threads.run(move || call(descriptor, work)).boxed())
}

/// Runs `work` on this thread, and blocks.
pub(super) fn call<T>(
    descriptor: Descriptor,
    work: impl AsyncFnOnce(&mut WasiFilesystemCtxView<'_>, Fd) -> FsResult<T>,
) -> FsResult<T> {
    let mut wasi = WasiFilesystemCtxView {
        ctx: &mut BLOCKING.clone(),
        table: &mut ResourceTable::new(),
    };
    let fd = wasi.table.push(descriptor)?;
    complete(work(&mut wasi, fd))
}

/// Returns a result that needs no thread.
pub(super) fn known<T: Send + 'static>(value: T) -> Started<T> {
    Ok(std::future::ready(Ok(value)).boxed())
}

/// Returns the result of a function of wasmtime-wasi.
pub(super) fn complete<T>(call: impl Future<Output = T>) -> T {
    call.now_or_never()
        .expect("a descriptor that blocks its thread completes each call at once")
}
