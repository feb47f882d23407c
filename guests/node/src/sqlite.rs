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

use std::ffi::{CStr, c_char};

use rquickjs::Result;

use crate::values::Functions;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("openDatabase", connection::open)?;
    functions.add("setDatabaseFolder", |path: String| {
        vfs::WORKING_FOLDER.set(path.into());
    })
}

/// Copies a string of C, which may be null.
unsafe fn text(raw: *const c_char) -> Option<String> {
    let text = (!raw.is_null()).then(|| unsafe { CStr::from_ptr(raw) });
    text.map(|text| text.to_string_lossy().into_owned())
}
