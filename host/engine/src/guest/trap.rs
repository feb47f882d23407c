//! Translates the results of wasmtime into the exit of a task: exit codes, traps with their
//! backtrace, and the memory limit as a cause.
use std::fmt::{self, Display, Write};

use minicloud_core::task::Exit;
use minicloud_core::units::format_size;
use wasmtime::WasmBacktrace;
use wasmtime_wasi::I32Exit;

use super::store::TaskContext;
use crate::error::EngineError;
use crate::limits::{TRAP_FRAMES_MAX, TRAP_TEXT_BYTES_MAX};
use crate::memory::address_space::AddressSpaceFull;
use crate::memory::budget::MemoryBudget;

/// Returns how a command ended.
pub(crate) fn exit_of(result: wasmtime::Result<Result<(), ()>>, budget: &MemoryBudget) -> Exit {
    match result {
        Ok(Ok(())) => Exit::Completed,
        Ok(Err(())) => Exit::Failed { code: 1 },
        Err(error) => match error.downcast_ref::<I32Exit>() {
            Some(I32Exit(0)) => Exit::Completed,
            Some(I32Exit(code)) => Exit::Failed { code: *code },
            None => trapped(&error, budget),
        },
    }
}

/// Returns the exit of a task whose component trapped.
pub(crate) fn trapped(error: &wasmtime::Error, budget: &MemoryBudget) -> Exit {
    Exit::Trapped {
        message: message_of(error, budget),
        backtrace: backtrace_of(error),
    }
}

/// Returns the cause of a trap in one line. Names the memory limit if the task has reached it.
pub(crate) fn message_of(error: &wasmtime::Error, budget: &MemoryBudget) -> String {
    let cause = limited_text(error.root_cause());
    let cause = cause.lines().next().unwrap_or_default();
    if let Some(address_space) = budget.full_address_space() {
        format!("{cause}; its memory could not grow, because {address_space}")
    } else if budget.was_exhausted() {
        let limit = format_size(budget.limit_bytes());
        format!("{cause}; the task had reached its memory limit of {limit}")
    } else {
        cause.to_owned()
    }
}

/// Returns the call stack of the guest, or an empty text if there is none.
pub(crate) fn backtrace_of(error: &wasmtime::Error) -> String {
    let text = error.downcast_ref::<WasmBacktrace>().map(limited_text);
    let text = text.unwrap_or_default();

    // The first line is a heading.
    Vec::from_iter(text.split('\n').take(1 + TRAP_FRAMES_MAX)).join("\n")
}

/// Returns the error for a component that could not be instantiated. Either this node has no room
/// for it, or the component itself failed.
pub(crate) fn start_error(error: &wasmtime::Error, context: &TaskContext) -> EngineError {
    let reason = limited_text(format_args!("{error:#}"));
    if error.is::<wasmtime::PoolConcurrencyLimitError>() {
        return EngineError::Full {
            reason: format!("{reason}; {}", context.capacity),
        };
    }

    if let Some(full) = error.downcast_ref::<AddressSpaceFull>() {
        let reason = full.to_string();
        return EngineError::Full { reason };
    }

    // The kernel reports the same error for too little memory, addresses and memory maps.
    let is_out_of_memory = |cause: &(dyn std::error::Error + 'static)| {
        cause
            .downcast_ref::<std::io::Error>()
            .is_some_and(|error| error.kind() == std::io::ErrorKind::OutOfMemory)
    };
    if error.chain().any(is_out_of_memory) || reason.contains("Cannot allocate memory") {
        let reason = match context.capacity.address_space {
            Some(address_space) => format!("{reason}; {address_space}"),
            None => format!("{reason}: raise vm.max_map_count or free some memory"),
        };
        return EngineError::Full { reason };
    }

    EngineError::StartFailed {
        message: message_of(error, &context.memory),
        backtrace: backtrace_of(error),
    }
}

/// Returns the exit of a task that ended because the host itself panicked.
pub(crate) fn host_panicked(panic: &(dyn std::any::Any + Send)) -> Exit {
    let text = match panic.downcast_ref::<&str>() {
        Some(text) => *text,
        None => panic.downcast_ref::<String>().map_or("", String::as_str),
    };
    Exit::Trapped {
        message: format!("internal error in minicloud, please report it: {text}"),
        backtrace: String::new(),
    }
}

/// Formats the start of a text. A guest chooses the names in it, and demangling can multiply their size.
fn limited_text(text: impl Display) -> String {
    struct Limited(String);

    impl Write for Limited {
        fn write_str(&mut self, piece: &str) -> fmt::Result {
            let end = piece.floor_char_boundary(TRAP_TEXT_BYTES_MAX - self.0.len());
            self.0.push_str(&piece[..end]);
            if end < piece.len() {
                Err(fmt::Error)
            } else {
                Ok(())
            }
        }
    }

    let mut limited = Limited(String::new());
    write!(limited, "{text}").ok();
    limited.0
}
