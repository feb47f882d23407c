//! The files in `/dev` of a task with programs. What is written to them is discarded.
use bytes::Bytes;
use wasmtime_wasi::p2::{InputStream, Pollable, StreamResult};

use crate::limits::FILE_READ_BYTES;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Device {
    Null,
    Zero,
    Random,
}

pub(super) const DEVICES: [(&str, Device); 4] = [
    ("/dev/null", Device::Null),
    ("/dev/random", Device::Random),
    ("/dev/urandom", Device::Random),
    ("/dev/zero", Device::Zero),
];

impl Device {
    /// This is never inlined, because it uses the generator of the thread, and a guest can change its thread.
    #[inline(never)]
    pub fn bytes(self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count.min(FILE_READ_BYTES)];
        match self {
            Device::Null => bytes.clear(),
            Device::Zero => {}
            Device::Random => rand::fill(&mut bytes[..]),
        }
        bytes
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for Device {
    async fn ready(&mut self) {}
}

#[wasmtime_wasi::async_trait]
impl InputStream for Device {
    fn read(&mut self, size: usize) -> StreamResult<Bytes> {
        match self {
            Device::Null => Err(wasmtime_wasi::p2::StreamError::Closed),
            _ => Ok(self.bytes(size).into()),
        }
    }
}
