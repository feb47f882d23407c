//! The main function of a process that compiles one component. It reads the component from standard
//! input, and writes the machine code to standard output.
use std::io::{self, Read, Write};
use std::process::ExitCode;

use minicloud_core::spec::Digest;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::epoch_checks;
use crate::cpu::scheduler::{Cores, Priority};
use crate::guest::component::Component;
use crate::guest::linker::GuestLinker;
use crate::limits::{
    BACKGROUND_NICENESS, COMPILER_CPU_TIME_MAX, COMPILER_MEMORY_BYTES_MIN,
    COMPILER_MEMORY_PER_BYTE, COMPILER_MEMORY_SHARE, COMPILER_STACK_BYTES,
};
use crate::load::config::{self, Allocation};
use crate::memory::capacity::host_memory_bytes;

/// The exit code for an invalid component. Standard error contains the reason.
pub(super) const INVALID: u8 = 3;
/// The environment variable that selects the allocation by its name.
pub(super) const ALLOCATION: &str = "MINICLOUD_COMPILE_FOR";
/// If this environment variable is set, the compiler leaves one core to the tasks.
pub(super) const LEAVE_CORE: &str = "MINICLOUD_COMPILE_LEAVE_CORE";

/// Compiles a component for the engine that has started this process. See `CompilerCommand`.
pub fn run_compiler() -> ExitCode {
    let thread = std::thread::Builder::new().stack_size(COMPILER_STACK_BYTES);
    match thread.spawn(compile).map(|thread| thread.join()) {
        Ok(Ok(Ok(code))) => return code,
        Ok(Ok(Err(error))) => eprintln!("{error:#}"),
        Ok(Err(_panic)) => {}
        Err(error) => eprintln!("{error}"),
    }
    ExitCode::FAILURE
}

/// Returns the memory limit for compiling a component of this size.
pub(super) fn memory_bytes_max(component_bytes: usize) -> u64 {
    let by_size = COMPILER_MEMORY_PER_BYTE * component_bytes as u64;
    COMPILER_MEMORY_BYTES_MIN + by_size.min(host_memory_bytes() / COMPILER_MEMORY_SHARE)
}

fn compile() -> wasmtime::Result<ExitCode> {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    limit_process(bytes.len())?;
    lower_priority()?;

    let allocation = Allocation::named(&std::env::var(ALLOCATION).unwrap_or_default());
    let engine = config::for_compiler(allocation.unwrap_or(Allocation::Pool))?;
    let bytes = epoch_checks::add(&bytes);
    let compiled = match wasmtime::component::Component::from_binary(&engine, &bytes) {
        Ok(compiled) => compiled,
        Err(error) => {
            eprintln!("{error:#}");
            return Ok(INVALID.into());
        }
    };

    // The node links the component too, and reports the errors. This shows that linking stays within
    // the limits.
    let _ = Component::link(Digest([0; 32]), &GuestLinker::new(&engine)?, &compiled);

    let mut output = io::stdout().lock();
    output.write_all(&compiled.serialize()?)?;
    output.flush()?;
    Ok(ExitCode::SUCCESS)
}

/// Lets running services come first.
fn lower_priority() -> wasmtime::Result<()> {
    let cores = std::env::var_os(LEAVE_CORE).map_or(Cores::All, |_| Cores::AllButOne);

    // These threads compile the functions.
    rayon::ThreadPoolBuilder::new()
        .start_handler(move |_| Priority::new(BACKGROUND_NICENESS, cores).apply_to_this_thread())
        .build_global()?;

    // This thread expands nested components, which can keep the kernel busy with new memory.
    Priority::new(BACKGROUND_NICENESS, Cores::Half).apply_to_this_thread();
    Ok(())
}

fn limit_process(component_bytes: usize) -> io::Result<()> {
    lower_limit(Resource::Core, 0)?;
    lower_limit(Resource::Cpu, COMPILER_CPU_TIME_MAX.as_secs())?;

    // Other systems do not apply this limit to memory maps.
    if cfg!(target_os = "linux") {
        lower_limit(Resource::Data, memory_bytes_max(component_bytes))?;
        // If the machine runs out of memory first, the kernel kills this process instead of the node.
        let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    }

    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
    Ok(())
}

fn lower_limit(resource: Resource, value: u64) -> io::Result<()> {
    let Rlimit { current, maximum } = getrlimit(resource);
    let current = Some(current.map_or(value, |current| current.min(value)));
    Ok(setrlimit(resource, Rlimit { current, maximum })?)
}
