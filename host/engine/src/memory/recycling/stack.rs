//! The stacks of recycled instances. They are not cleared, because a guest cannot read its stack.
#![expect(unsafe_code, reason = "wasmtime cannot check the stacks that it gets")]

use std::ops::Range;
use std::sync::Arc;

use rustix::param::page_size;
use wasmtime::{StackCreator, StackMemory};

use super::mapping::Shape;
use super::shelf::{Lease, Shelf};

pub(crate) struct RecycledStacks(Arc<Shelf>);

struct Stack(Lease);

impl RecycledStacks {
    pub(crate) fn new() -> RecycledStacks {
        RecycledStacks(Shelf::new(|_| Ok(())))
    }
}

// SAFETY: each stack consists of whole pages, and has a guard below it.
unsafe impl StackCreator for RecycledStacks {
    fn new_stack(&self, bytes: usize, zeroed: bool) -> wasmtime::Result<Box<dyn StackMemory>> {
        wasmtime::ensure!(!zeroed, "recycled stacks are not cleared");
        let shape = Shape {
            capacity_bytes: bytes.next_multiple_of(page_size()),
            guard_bytes: page_size(),
        };
        Ok(Box::new(Stack(self.0.take(shape, shape.capacity_bytes)?)))
    }
}

// SAFETY: the ranges are those of the mapping, which never moves.
unsafe impl StackMemory for Stack {
    fn top(&self) -> *mut u8 {
        let mapping = self.0.mapping();
        mapping.base().wrapping_add(mapping.accessible_bytes())
    }

    fn range(&self) -> Range<usize> {
        self.0.mapping().base().expose_provenance()..self.top().addr()
    }

    fn guard_range(&self) -> Range<*mut u8> {
        let mapping = self.0.mapping();
        mapping.base().wrapping_sub(mapping.shape().guard_bytes)..mapping.base()
    }
}
