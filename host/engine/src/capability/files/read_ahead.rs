//! Counts the buffer of a stream that reads a file against the memory limit of its task.
//!
//! wasmtime-wasi allocates this buffer on another thread, where the account of the task does not see
//! it. The buffer stays until the guest takes the bytes.
use bytes::Bytes;
use minicloud_heap::{Account, Reservation};
use wasmtime_wasi::p2::{DynInputStream, InputStream, Pollable, StreamResult};

use crate::limits::FILE_READ_BYTES;

/// wasmtime-wasi reads so many bytes if a guest waits for a stream without having asked for any.
const UNREQUESTED_BYTES: usize = 4 << 10;

/// A stream that counts the largest buffer that it has used.
pub struct CountedReads {
    stream: DynInputStream,
    buffer: Reservation,
}

impl CountedReads {
    pub fn wrap(stream: DynInputStream, account: &Account) -> DynInputStream {
        let mut buffer = account.reservation();
        buffer.grow_to(UNREQUESTED_BYTES);
        Box::new(CountedReads { stream, buffer })
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for CountedReads {
    async fn ready(&mut self) {
        self.stream.ready().await;
    }
}

#[wasmtime_wasi::async_trait]
impl InputStream for CountedReads {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        self.buffer.grow_to(size.min(FILE_READ_BYTES));
        self.stream.read(size)
    }

    async fn blocking_read(&mut self, size: usize) -> StreamResult<Bytes> {
        self.stream.blocking_read(size).await
    }

    async fn cancel(&mut self) {
        self.stream.cancel().await;
    }
}
