//! Runs a command component: a process that runs until it returns, exits, traps or is stopped.
use std::sync::Arc;
use std::time::Instant;

use minicloud_core::task::Exit;

use super::capability::task::Ready;
use super::component::{Component, Entry};
use super::store::TaskContext;
use super::trap;
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;

/// Runs a command to its end. The caller passes this future to the CPU scheduler with the same `turn`.
pub(crate) async fn run(
    context: Arc<TaskContext>,
    component: Component,
    turn: Arc<Turn>,
    ready: Ready,
) -> Exit {
    let mut ready = Some(ready);
    let result = match call(&context, &component, &turn, &mut ready).await {
        Ok(result) => result,
        Err(error) => {
            let message = error.to_string();
            if let Some(ready) = ready {
                // The caller of `start` may have given up.
                ready.send(Err(error)).ok();
            }
            return Exit::Trapped {
                message,
                backtrace: String::new(),
            };
        }
    };

    let exit = trap::exit_of(result, &context.memory);
    let unsent_ready = context.lifecycle.take_ready();
    match exit {
        Exit::Completed | Exit::Failed { .. } => {
            // The command ended before it reported that it was ready. It still counts as started.
            if let Some(ready) = unsent_ready {
                ready.send(Ok(())).ok();
            }
        }
        Exit::Trapped { .. } | Exit::Stopped => {}
    }

    if exit == Exit::Completed && context.lifecycle.is_stopping() {
        Exit::Stopped
    } else {
        exit
    }
}

/// Runs the shell or a command of an image with programs. Its caller reports whether the task is ready.
pub(crate) async fn run_program(
    context: Arc<TaskContext>,
    command: Component,
    turn: Arc<Turn>,
) -> Exit {
    match call(&context, &command, &turn, &mut None).await {
        Ok(result) => trap::exit_of(result, &context.memory),
        Err(error) => Exit::Trapped {
            message: error.to_string(),
            backtrace: String::new(),
        },
    }
}

/// Instantiates a command and calls its `run`. The outer error means that the start failed, the
/// inner one that the command trapped.
async fn call(
    context: &Arc<TaskContext>,
    component: &Component,
    turn: &Arc<Turn>,
    ready: &mut Option<Ready>,
) -> Result<wasmtime::Result<Result<(), ()>>, EngineError> {
    let start = Instant::now();
    let mut store = context.store(component, turn)?;

    let mut report_ready = || {
        context.instantiated(start);
        let Some(ready) = ready.take() else {
            return;
        };
        if component.reports_ready() {
            context.lifecycle.await_ready(ready);
        } else {
            ready.send(Ok(())).ok();
        }
    };
    let start_error = |error: wasmtime::Error| trap::start_error(&error, context);

    match component.entry() {
        Entry::CommandP3(command) => {
            let command = command
                .instantiate_async(&mut store)
                .await
                .map_err(start_error)?;
            report_ready();
            let run = store.run_concurrent(async move |accessor| {
                command.wasi_cli_run().call_run(accessor).await
            });
            Ok(run.await.flatten())
        }
        Entry::CommandP2(command) => {
            let command = command
                .instantiate_async(&mut store)
                .await
                .map_err(start_error)?;
            report_ready();
            Ok(command.wasi_cli_run().call_run(&mut store).await)
        }
        Entry::Http(_) => Err(EngineError::NothingToRun),
    }
}
