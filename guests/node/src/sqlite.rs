//! SQLite, for `node:sqlite` and the packages with an addon for it. `sqlite.d.ts` describes the functions.
//!
//! A script must not be able to misuse the C interface, so these modules check that a connection is open, and that no
//! callback changes the statement that has called it.
#![expect(unsafe_code, reason = "calls SQLite, and implements its callbacks")]

mod cells;
mod connection;
mod disk;
mod file;
mod functions;
mod locks;
mod statement;
mod vfs;

use std::cell::Cell;
use std::ffi::{CStr, c_char};

use rquickjs::{Ctx, Exception, Result};

use crate::values::Functions;

/// SQLite does not check the stack, and a full one ends the instance. So scripts must leave room for its deepest
/// expression. The engine measures the stack as `.cargo/config.toml` explains.
const CALLER_STACK_BYTES_MAX: usize = 160 << 10;

thread_local! {
    static STACK_START: Cell<usize> = const { Cell::new(0) };
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    STACK_START.set(stack_position());
    functions.add("openDatabase", connection::open)?;
    functions.add("setDatabaseFolder", |path: String| {
        vfs::WORKING_FOLDER.set(path.into());
    })
}

fn check_stack(ctx: &Ctx<'_>) -> Result<()> {
    if STACK_START.get().saturating_sub(stack_position()) > CALLER_STACK_BYTES_MAX {
        return Err(Exception::throw_range(
            ctx,
            "Maximum call stack size exceeded",
        ));
    }
    Ok(())
}

fn stack_position() -> usize {
    let local = 0_u8;
    std::hint::black_box(&raw const local).addr()
}

/// Copies a string of C, which may be null.
unsafe fn text(raw: *const c_char) -> Option<String> {
    let text = (!raw.is_null()).then(|| unsafe { CStr::from_ptr(raw) });
    text.map(|text| text.to_string_lossy().into_owned())
}
