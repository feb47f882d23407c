//! Compiles components to machine code. A node does this in child processes, because a small component
//! can make the compiler use any amount of memory, time and stack (decision 17).
//!
//! `child` is the main function of such a process, `process` starts it, and `queue` decides when.
mod child;
mod epoch_checks;
mod process;
mod queue;

use std::sync::Arc;

use super::config::{Allocation, Engines};
use crate::cpu::ticker::Pulse;
use crate::error::EngineError;
pub use child::run_compiler;
pub use process::CompilerCommand;
use queue::Queue;

pub(crate) enum Compiler {
    /// Only for components that the program itself contains.
    InProcess(Engines),
    Isolated(Queue),
}

impl Compiler {
    pub(crate) fn new(
        engines: &Engines,
        command: Option<CompilerCommand>,
        pulse: &Arc<Pulse>,
    ) -> Compiler {
        match command {
            Some(command) => Compiler::Isolated(Queue::new(command, pulse.clone())),
            None => Compiler::InProcess(engines.clone()),
        }
    }

    /// Returns the machine code of a component. Blocks the thread.
    ///
    /// `read` returns the component. It is called when a compiler is free, so that waiting components
    /// need no memory.
    pub(crate) fn compile(
        &self,
        allocation: Allocation,
        read: impl Fn() -> Result<Vec<u8>, EngineError>,
    ) -> Result<Vec<u8>, EngineError> {
        let read_checked = || {
            let component = read()?;
            check_header(&component)?;
            Ok(component)
        };

        let compiled = match self {
            Compiler::Isolated(queue) => queue.compile(allocation, read_checked),
            Compiler::InProcess(engines) => engines
                .get(allocation)
                .precompile_component(&epoch_checks::add(&read_checked()?))
                .map_err(|error| {
                    let reason = format!("{error:#}");
                    EngineError::NotAComponent { reason }
                }),
        };
        compiled.map_err(with_advice)
    }
}

/// Clang writes a draft of the instructions for exceptions, unless it gets an option.
fn with_advice(mut error: EngineError) -> EngineError {
    if let EngineError::NotAComponent { reason } = &mut error
        && reason.contains("legacy_exceptions")
    {
        *reason += "; compile with '-mllvm -wasm-use-legacy-eh=false', or convert it with 'wasm-opt --translate-to-exnref'";
    }
    error
}

/// Checks the first bytes. The error says whether they belong to a core module or to something else.
fn check_header(bytes: &[u8]) -> Result<(), EngineError> {
    let reason = match bytes.get(..8) {
        Some(b"\0asm\x0d\x00\x01\x00") => return Ok(()),
        Some(b"\0asm\x01\x00\x00\x00") => return Err(EngineError::CoreModule),
        Some(head) if head.starts_with(b"\0asm") => {
            "its WebAssembly version is not supported".to_owned()
        }
        Some(_) => "it does not start with the WebAssembly header".to_owned(),
        None => format!("it has only {} bytes", bytes.len()),
    };
    Err(EngineError::NotAComponent { reason })
}
