//! Memories and stacks that keep their pages for the next instance.
//!
//! A WASI 0.2 service gets a new instance for each request. The pool of wasmtime returns the pages of each
//! instance to the kernel, which costs more than a small request itself. Small components of this kind
//! therefore run in a second engine, whose memories and stacks come from here. See
//! `host/decisions/0025-small-instances-are-recycled.md`.
mod mapping;
mod memory;
mod shelf;
mod stack;

use crate::limits::{RECYCLED_CODE_BYTES_MAX, RECYCLED_MEMORY_BYTES_MAX};
pub(crate) use memory::RecycledMemories;
pub(crate) use stack::RecycledStacks;

const WASM_PAGE_BYTES: u64 = 64 << 10;

/// Reports whether a component is small enough. Recycled memories get a copy of all data of the component,
/// while the pool only copies the pages that the guest writes.
pub(crate) fn suits(component: &wasmtime::component::Component) -> bool {
    let Some(required) = component.resources_required() else {
        return false;
    };

    let pages = required.max_initial_memory_size.unwrap_or(0);
    let code = component.image_range();
    cfg!(target_os = "linux")
        && code.end.addr() - code.start.addr() <= RECYCLED_CODE_BYTES_MAX
        && required.num_memories == 1
        && pages <= RECYCLED_MEMORY_BYTES_MAX as u64 / WASM_PAGE_BYTES
}
