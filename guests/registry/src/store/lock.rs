//! Lets one request at a time change blobs, manifests and tags, in the order of their arrival.
//!
//! Each request is a task of the component model, which a waker of Rust cannot wake. A request therefore waits for
//! the end of a stream that belongs to the request before it.

/// Dropping it releases the lock.
pub struct Lock {
    #[cfg(target_family = "wasm")]
    _writer: wasip3::wit_bindgen::StreamWriter<u8>,
}

/// The future must not be cancelled.
#[cfg(target_family = "wasm")]
pub async fn acquire() -> Lock {
    use std::cell::Cell;
    use wasip3::wit_bindgen::StreamReader;

    thread_local! {
        static LAST: Cell<Option<StreamReader<u8>>> = const { Cell::new(None) };
    }

    let (_writer, reader) = wasip3::wit_stream::new();
    if let Some(mut previous) = LAST.replace(Some(reader)) {
        previous.next().await;
    }
    Lock { _writer }
}

/// Outside a component, no change waits for the disk asynchronously, so changes cannot overlap.
#[cfg(not(target_family = "wasm"))]
pub async fn acquire() -> Lock {
    Lock {}
}
