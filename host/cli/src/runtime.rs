//! Runs the asynchronous part of a command.
use std::pin::{Pin, pin};

/// Runs an asynchronous call, such as a request to the node, and waits for its result.
pub(crate) fn block_on<T, E: Into<anyhow::Error>>(
    future: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;

    // All commands share one compiled event loop, because they pass the same type to it.
    let future: Pin<&mut dyn Future<Output = Result<T, E>>> = pin!(future);
    runtime.block_on(future).map_err(Into::into)
}
