//! The arguments, variables, clock and end of the program, its standard input, and random numbers.
use std::cell::Cell;

use futures::{FutureExt, TryFutureExt};
use guest_io::operations::{self, Output};
use guest_io::pipes::{self, Pipe};
use rquickjs::convert::List;
use rquickjs::{Ctx, Result};
use wasip3::cli::{environment, stdin};
use wasip3::clocks::monotonic_clock;
use wasip3::random::random;

use crate::bindings::minicloud::task::lifecycle;
use crate::values::{Functions, Owned};

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("arguments", environment::get_arguments)?;
    functions.add("environment", || {
        Vec::from_iter(environment::get_environment().into_iter().map(List))
    })?;
    functions.add("initialFolder", environment::get_initial_cwd)?;
    functions.add("now", || monotonic_clock::now() as f64 / 1e6)?;
    functions.add("memoryBytes", || {
        (core::arch::wasm32::memory_size(0) << 16) as f64
    })?;
    functions.add("random", |length: usize| Owned(random_bytes(length)))?;
    functions.add("standardInput", standard_input)?;

    functions.add("runJobs", |ctx: Ctx<'_>| {
        // A job reports its own errors, unless the engine lacks memory.
        ctx.drain_jobs().map_err(|_| rquickjs::Error::Allocation)
    })?;
    functions.add("ready", lifecycle::ready)?;
    functions.add("stopping", |id: u32| {
        operations::start(id, lifecycle::stopping().map(|()| Ok(Output::Nothing)));
    })?;
    functions.add("exit", |code: u8| -> () { exit(code) })
}

pub fn exit(code: u8) -> ! {
    wasip3::cli::exit::exit_with_code(code);
    unreachable!("the host has ended the instance")
}

/// The host may return fewer bytes than it is asked for.
pub fn random_bytes(length: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while bytes.len() < length {
        bytes.extend(random::get_random_bytes(
            (length - bytes.len()).min(1 << 16) as u64,
        ));
    }
    bytes
}

fn standard_input() -> u32 {
    let (reader, ended) = stdin::read_via_stream();
    let ended = ended.into_future().map_err(|_| "EIO".to_owned());
    pipes::insert(Pipe {
        reader: Cell::new(Some((reader, ended.boxed_local()))),
        ..Pipe::default()
    })
}
