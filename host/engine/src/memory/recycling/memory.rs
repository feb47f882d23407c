//! The linear memories of recycled instances.
#![expect(
    unsafe_code,
    reason = "wasmtime cannot check the memories that it gets"
)]

use std::sync::Arc;

use wasmtime::{LinearMemory, MemoryCreator, MemoryType};

use super::mapping::{Mapping, Shape};
use super::shelf::{Lease, Shelf};

pub(crate) struct RecycledMemories(Arc<Shelf>);

struct Memory(Lease);

impl RecycledMemories {
    pub(crate) fn new() -> RecycledMemories {
        RecycledMemories(Shelf::new(Mapping::clear))
    }
}

// SAFETY: each memory has the reservation and the guard that wasmtime requests. It contains only zeros,
// because the shelf clears it.
unsafe impl MemoryCreator for RecycledMemories {
    fn new_memory(
        &self,
        _: MemoryType,
        minimum_bytes: usize,
        _maximum_bytes: Option<usize>,
        reserved_bytes: Option<usize>,
        guard_bytes: usize,
    ) -> Result<Box<dyn LinearMemory>, String> {
        let shape = Shape {
            capacity_bytes: reserved_bytes.ok_or("the memory has no reservation")?,
            guard_bytes,
        };

        match self.0.take(shape, minimum_bytes) {
            Ok(lease) => Ok(Box::new(Memory(lease))),
            Err(error) => Err(format!("cannot map a memory: {error}")),
        }
    }
}

// SAFETY: a mapping never moves, and exactly its reported size is accessible.
unsafe impl LinearMemory for Memory {
    fn byte_size(&self) -> usize {
        self.0.mapping().accessible_bytes()
    }

    fn byte_capacity(&self) -> usize {
        self.0.mapping().shape().capacity_bytes
    }

    fn grow_to(&mut self, bytes: usize) -> wasmtime::Result<()> {
        wasmtime::ensure!(bytes >= self.byte_size(), "a memory cannot shrink");
        Ok(self.0.mapping_mut().resize(bytes)?)
    }

    fn as_ptr(&self) -> *mut u8 {
        self.0.mapping().base()
    }
}
