//! Starts the asynchronous tasks of this package.
use futures::FutureExt;
use tokio::task::JoinHandle;

/// Like [`tokio::spawn`], which the compiler would copy four times for each type of future. With a box, all futures
/// with the same output share that code.
pub(crate) fn spawn<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    tokio::spawn(future.boxed())
}
