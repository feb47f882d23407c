//! Runs the WebAssembly modules of packages, with the interpreter Wasmi. A guest cannot compile code of its own.
//!
//! Scripts know each function, memory, table and global by a number in its store. They keep all values of JavaScript
//! themselves, and pass a dispatcher to each call. So the garbage collector sees all references.
mod items;
mod module;
mod store;
mod values;

use rquickjs::{Ctx, Error, Result};
use wasmi::TrapCode;

use crate::values::{Functions, throw};

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("compileWasm", module::compile)?;
    functions.add("validateWasm", module::validate)?;
    functions.add("wasmSections", module::sections)?;
    functions.add("newWasmStore", store::new)
}

/// Throws an error whose code names its class. A trap of a start function is not a `LinkError`.
fn failure(ctx: &Ctx<'_>, class: &str, error: impl Into<wasmi::Error>) -> Error {
    let error = error.into();
    let class = match error.as_trap_code() {
        _ if ctx.has_exception() => return Error::Exception,
        Some(TrapCode::StackOverflow) => "RangeError",
        Some(_) if class == "LinkError" => "RuntimeError",
        _ => class,
    };
    throw(ctx, &format!("WASM_{class}"), &error.to_string())
}
