//! Interrupts a script that runs for too long, for the option `timeout` of `node:vm`.
use std::cell::Cell;

use rquickjs::{Ctx, Function, Result, Value};
use wasip3::clocks::monotonic_clock;

use crate::values::{Functions, throw};

thread_local! {
    /// The earliest deadline of the calls that are running.
    static DEADLINE_NS: Cell<Option<u64>> = const { Cell::new(None) };
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("within", within)
}

/// The engine asks this regularly. It then throws an error that no script can catch.
pub fn has_passed() -> bool {
    DEADLINE_NS
        .get()
        .is_some_and(|it| monotonic_clock::now() >= it)
}

fn within<'js>(ctx: Ctx<'js>, timeout_ms: u32, run: Function<'js>) -> Result<Value<'js>> {
    let own = monotonic_clock::now() + u64::from(timeout_ms) * 1_000_000;
    let outer = DEADLINE_NS.get();
    DEADLINE_NS.set(Some(outer.map_or(own, |it| it.min(own))));
    let result = run.call(());
    DEADLINE_NS.set(outer);

    // After the outer deadline, the interruption must reach the outer call.
    if result.is_ok() || monotonic_clock::now() < own || has_passed() {
        return result;
    }
    drop(ctx.catch());
    let message = format!("Script execution timed out after {timeout_ms}ms");
    Err(throw(&ctx, "ERR_SCRIPT_EXECUTION_TIMEOUT", &message))
}
