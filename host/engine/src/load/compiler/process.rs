//! Runs one compiler process, and explains why it has failed.
use std::cell::LazyCell;
use std::io::{self, Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};

use rustix::process::Signal;

use super::child::{ALLOCATION, INVALID, LEAVE_CORE, memory_bytes_max};
use crate::cpu::scheduler::Cores;
use crate::error::EngineError;
use crate::limits::{
    CODE_BYTES_MIN, CODE_BYTES_PER_BYTE, COMPILATION_SHORT, COMPILER_CPU_TIME_MAX,
    COMPILER_MESSAGE_BYTES_MAX, COMPILER_STACK_BYTES, COMPILER_THREADS_MAX,
};
use crate::load::config::Allocation;
use crate::memory::address_space::AddressSpace;

/// A program that calls `run_compiler`. The engine executes its output as machine code, so it must be
/// the same build as this program.
#[derive(Clone, Debug)]
pub struct CompilerCommand {
    pub program: PathBuf,
    pub args: Vec<String>,
}

impl CompilerCommand {
    /// Compiles a component. If this takes longer than `COMPILATION_SHORT`, `may_continue` decides
    /// whether the process continues. Returns `None` if it does not.
    pub(super) fn run(
        &self,
        component: &[u8],
        allocation: Allocation,
        cores: Cores,
        may_continue: impl FnOnce() -> bool,
    ) -> Option<Result<Vec<u8>, EngineError>> {
        let available = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = cores.count_of(available).min(COMPILER_THREADS_MAX);
        let may_continue = LazyCell::new(may_continue);
        let attempt = |threads| {
            let child = self.spawn(allocation, cores, threads)?;
            wait(child, component, || *may_continue)
        };

        // Large functions may fit into the memory only one after the other.
        let ended = match attempt(threads) {
            Ok(Some(output)) if threads > 1 && lacks_memory(&output) => attempt(1),
            other => other,
        };
        match ended {
            Ok(None) => None,
            Ok(Some(output)) if output.stdout.len() as u64 >= code_bytes_max(component) => {
                let limit_mib = code_bytes_max(component) >> 20;
                let reason = format!("its compiled form needs more than {limit_mib} MiB");
                Some(Err(EngineError::TooComplex { reason }))
            }
            Ok(Some(output)) if output.status.success() => Some(Ok(output.stdout)),
            Ok(Some(output)) => Some(Err(explain(&output, component.len()))),
            Err(error) => Some(Err(EngineError::Compiler {
                reason: error.to_string(),
            })),
        }
    }

    fn spawn(&self, allocation: Allocation, cores: Cores, threads: usize) -> io::Result<Child> {
        Command::new(&self.program)
            .args(&self.args)
            .env("RAYON_NUM_THREADS", threads.to_string())
            .envs((cores == Cores::AllButOne).then_some((LEAVE_CORE, "1")))
            .env("RUST_MIN_STACK", COMPILER_STACK_BYTES.to_string())
            .env(ALLOCATION, allocation.name())
            // Otherwise the memory that the allocator only reserves would count against the limit.
            .env("MIMALLOC_ARENA_EAGER_COMMIT", "0")
            .env("RUST_BACKTRACE", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
    }
}

fn wait(
    mut child: Child,
    component: &[u8],
    may_continue: impl FnOnce() -> bool,
) -> io::Result<Option<Output>> {
    let mut stdin = child.stdin.take().expect("standard input is a pipe");
    let stdout = child.stdout.take().expect("standard output is a pipe");
    let stderr = child.stderr.take().expect("standard error is a pipe");
    let (running, ended) = channel::<()>();

    std::thread::scope(|scope| {
        let message = scope.spawn(|| read_start(stderr, COMPILER_MESSAGE_BYTES_MAX));
        let code = scope.spawn(move || {
            let _running = running;
            // If the process ends before it has read everything, its exit status says why.
            let _ = stdin.write_all(component);
            drop(stdin);
            read_start(stdout, code_bytes_max(component))
        });

        if ended.recv_timeout(COMPILATION_SHORT) == Err(RecvTimeoutError::Timeout)
            && !may_continue()
        {
            child.kill()?;
            child.wait()?;
            return Ok(None);
        }

        Ok(Some(Output {
            status: child.wait()?,
            stdout: code.join().expect("reading does not panic")?,
            stderr: message.join().expect("reading does not panic")?,
        }))
    })
}

fn code_bytes_max(component: &[u8]) -> u64 {
    CODE_BYTES_MIN + CODE_BYTES_PER_BYTE * component.len() as u64
}

/// Reads a pipe to its end, and returns its first bytes.
fn read_start(mut pipe: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    pipe.by_ref().take(bytes_max).read_to_end(&mut start)?;
    io::copy(&mut pipe, &mut io::sink())?;
    Ok(start)
}

/// Rust aborts with the first message, and wasmtime returns the second.
fn lacks_memory(output: &Output) -> bool {
    let message = String::from_utf8_lossy(&output.stderr);
    message.contains("memory allocation of") || message.starts_with("Cannot allocate buffer")
}

fn explain(output: &Output, component_bytes: usize) -> EngineError {
    let message = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    if output.status.code() == Some(INVALID.into()) && !lacks_memory(output) {
        return EngineError::NotAComponent { reason: message };
    }

    // Another node can compile the component if only the address space of this one is too small.
    let address_space = AddressSpace::of_this_process()
        .filter(|space| space.bytes_for_guests() < memory_bytes_max(component_bytes));
    if let Some(address_space) = address_space
        && lacks_memory(output)
    {
        let reason = address_space.to_string();
        return EngineError::Compiler { reason };
    }

    // Rust aborts with the same signal for the stack and for memory. Only its messages differ.
    let reason = if message.contains("overflowed its stack") {
        "its types or components are nested too deeply".to_owned()
    } else if lacks_memory(output) {
        let limit_mib = memory_bytes_max(component_bytes) >> 20;
        format!("compiling it needs more than {limit_mib} MiB of memory")
    } else if output.status.signal() == Some(Signal::XCPU.as_raw()) {
        let limit = COMPILER_CPU_TIME_MAX.as_secs();
        format!("compiling it needs more than {limit} s of CPU time")
    } else {
        let reason = format!("{} {message}", output.status);
        return EngineError::Compiler {
            reason: reason.trim_end().to_owned(),
        };
    };
    EngineError::TooComplex { reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compiler_that_lacks_memory_is_tried_with_one_thread() {
        let script =
            "[ $RAYON_NUM_THREADS = 1 ] || { echo memory allocation of 1 >&2; exit 1; }; echo code";
        let command = CompilerCommand {
            program: "sh".into(),
            args: vec!["-c".into(), script.into()],
        };
        let output = command.run(&[], Allocation::Pool, Cores::All, || true);
        assert_eq!(output.unwrap().unwrap(), b"code\n");
    }

    #[test]
    fn a_compiler_that_leaves_a_core_has_no_thread_for_it() {
        let script = format!("echo $RAYON_NUM_THREADS ${LEAVE_CORE}");
        let command = CompilerCommand {
            program: "sh".into(),
            args: vec!["-c".into(), script],
        };
        let printed = |cores| {
            let output = command.run(&[], Allocation::Pool, cores, || true);
            String::from_utf8(output.unwrap().unwrap()).unwrap()
        };

        let cores = std::thread::available_parallelism().unwrap().get();
        let [all, fewer] = [cores, cores - 1].map(|count| count.clamp(1, COMPILER_THREADS_MAX));
        assert_eq!(printed(Cores::All), format!("{all}\n"));
        assert_eq!(printed(Cores::AllButOne), format!("{fewer} 1\n"));
    }
}
