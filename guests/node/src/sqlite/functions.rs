//! Functions of SQL that a script defines.
//!
//! SQLite knows only their numbers. The scripts keep the functions and the states of aggregates, and pass a dispatcher
//! to each call that runs SQL. So the garbage collector sees all references, and freeing a statement runs no script.
use std::cell::Cell as Variable;
use std::ffi::{CStr, c_int, c_void};
use std::ptr;

use libsqlite3_sys as ffi;
use rquickjs::{Array, CatchResultExt, Function, Result};

use super::cells::{self, Cell, Integers};

type Context = *mut ffi::sqlite3_context;
type Arguments = *mut *mut ffi::sqlite3_value;

thread_local! {
    static DISPATCHER: Variable<*const c_void> = const { Variable::new(ptr::null()) };
}

/// The functions that SQLite calls during `run` go to the dispatcher. Without one, they fail.
pub fn with_dispatcher<T>(dispatcher: Option<&Function<'_>>, run: impl FnOnce() -> T) -> T {
    let outer = DISPATCHER.replace(dispatcher.map_or(ptr::null(), |it| ptr::from_ref(it).cast()));
    let result = run();
    DISPATCHER.set(outer);
    result
}

pub unsafe fn define(
    raw: *mut ffi::sqlite3,
    name: &CStr,
    kind: &str,
    [id, count, flags]: [c_int; 3],
) -> c_int {
    let (name, id) = (name.as_ptr(), ptr::without_provenance_mut(id as usize));
    let flags = ffi::SQLITE_UTF8 | flags & (ffi::SQLITE_DETERMINISTIC | ffi::SQLITE_DIRECTONLY);
    if kind == "scalar" {
        return unsafe {
            ffi::sqlite3_create_function_v2(
                raw,
                name,
                count,
                flags,
                id,
                Some(call),
                None,
                None,
                None,
            )
        };
    }

    let (value, inverse) = match kind {
        "window" => (Some(value as _), Some(inverse as _)),
        _ => (None, None),
    };
    let (step, last) = (Some(step as _), Some(last as _));
    unsafe {
        ffi::sqlite3_create_window_function(
            raw, name, count, flags, id, step, last, value, inverse, None,
        )
    }
}

unsafe extern "C" fn call(context: Context, count: c_int, arguments: Arguments) {
    unsafe { dispatch(context, "call", count, arguments) }
}

unsafe extern "C" fn step(context: Context, count: c_int, arguments: Arguments) {
    unsafe { dispatch(context, "step", count, arguments) }
}

unsafe extern "C" fn inverse(context: Context, count: c_int, arguments: Arguments) {
    unsafe { dispatch(context, "inverse", count, arguments) }
}

unsafe extern "C" fn value(context: Context) {
    unsafe { dispatch(context, "value", 0, ptr::null_mut()) }
}

unsafe extern "C" fn last(context: Context) {
    unsafe { dispatch(context, "final", 0, ptr::null_mut()) }
}

unsafe fn dispatch(context: Context, event: &str, count: c_int, arguments: Arguments) {
    // SAFETY: `with_dispatcher` borrows the function for as long as the pointer is set.
    let dispatcher = unsafe { DISPATCHER.get().cast::<Function<'_>>().as_ref() };
    let result = dispatcher.and_then(|dispatcher| {
        let result = unsafe { ask(dispatcher, context, event, count, arguments) };
        result.catch(dispatcher.ctx()).ok()
    });

    match result {
        Some(_) if matches!(event, "step" | "inverse") => {}
        Some(cell) => unsafe { cell.set_result(context) },
        None => unsafe {
            ffi::sqlite3_result_error(context, c"a user-defined function has failed".as_ptr(), -1);
        },
    }
}

unsafe fn ask(
    dispatcher: &Function<'_>,
    context: Context,
    event: &str,
    count: c_int,
    arguments: Arguments,
) -> Result<Cell> {
    let ctx = dispatcher.ctx();
    let values = Array::new(ctx.clone())?;
    for index in 0..count as usize {
        values.set(index, unsafe {
            cells::to_js(ctx, *arguments.add(index), Integers::Big)?
        })?;
    }

    let id = unsafe { ffi::sqlite3_user_data(context) }.addr();
    let group = match event {
        "call" => 0.0,
        _ => unsafe { group_of(context) }?,
    };
    dispatcher.call((id, event, group, values))
}

/// Returns a number for the rows that an aggregate is combining.
unsafe fn group_of(context: Context) -> Result<f64> {
    thread_local!(static GROUPS: Variable<f64> = const { Variable::new(0.0) });

    // SQLite fills the memory with zeros at the first call.
    let memory = unsafe { ffi::sqlite3_aggregate_context(context, size_of::<f64>() as c_int) };
    let group = unsafe { memory.cast::<f64>().as_mut() }.ok_or(rquickjs::Error::Allocation)?;
    if *group == 0.0 {
        GROUPS.set(GROUPS.get() + 1.0);
        *group = GROUPS.get();
    }
    Ok(*group)
}
