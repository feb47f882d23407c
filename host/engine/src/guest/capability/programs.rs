//! `minicloud:shell/programs` (`guests/shell/programs.wit`), with which the shell of an image starts its programs.
//!
//! The calls only send messages. The module `programs` of the engine runs the instances.
use tokio::sync::{mpsc, oneshot};
use wasmtime::component::{ComponentType, Lift, Linker, Lower};
use wasmtime_wasi::p2::pipe::MemoryInputPipe;

use super::capture::Capture;
use crate::guest::store::GuestState;

const INTERFACE: &str = "minicloud:shell/programs@0.1.0";

/// Each caller waits for its answer, so the queue needs no limit.
pub(crate) type Orders = mpsc::UnboundedSender<Order>;

pub(crate) enum Order {
    /// The answer is the number of the program.
    Start(Program, oneshot::Sender<u32>),
    Wait(u32, oneshot::Sender<Outcome>),
}

#[derive(Clone, ComponentType, Lift)]
#[component(record)]
pub(crate) struct Program {
    pub args: Vec<String>,
    pub env: Vec<(String, String)>,
    pub folder: String,
    pub input: Option<Vec<u8>>,
    pub output: Target,
    pub errors: Target,
    #[component(name = "is-last")]
    pub is_last: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ComponentType, Lift, Lower)]
#[component(enum)]
#[repr(u8)]
#[expect(dead_code, reason = "Wasmtime builds the variants from their numbers")]
pub(crate) enum Target {
    #[component(name = "output")]
    Output,
    #[component(name = "errors")]
    Errors,
    #[component(name = "discard")]
    Discard,
    #[component(name = "capture")]
    Capture,
}

#[derive(Default, ComponentType, Lower)]
#[component(record)]
pub(crate) struct Outcome {
    pub code: u8,
    pub output: Vec<u8>,
    pub errors: Vec<u8>,
}

#[derive(ComponentType, Lower)]
#[component(record)]
struct Settings {
    entrypoint: Option<Vec<String>>,
    folder: Option<String>,
    volumes: Vec<String>,
}

/// What the instances of one program get in place of the arguments and streams of their task.
#[derive(Clone)]
pub(crate) struct Invocation {
    pub program: Program,
    /// The value of `MINICLOUD_PROGRAM`, from which the adapter learns when to report that it is ready.
    pub role: &'static str,
    /// Without it, the program reads the standard input of the task.
    pub input: Option<MemoryInputPipe>,
    /// What is captured of standard output and standard error.
    pub captured: [Capture; 2],
}

impl Invocation {
    pub(crate) fn name(&self) -> &str {
        self.program.args.first().map_or("", String::as_str)
    }
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let mut programs = linker.instance(INTERFACE)?;
    programs.func_wrap("task-settings", |store, (): ()| {
        let spec = &store.data().task().spec;
        let volumes = spec.mounts.iter().filter(|mount| {
            !mount.read_only
                && (mount.size_bytes.is_some() || spec.recorders.contains_key(&mount.host))
        });
        Ok((Settings {
            entrypoint: spec.settings.entrypoint.clone(),
            folder: spec.settings.workdir.clone(),
            volumes: volumes.map(|mount| mount.guest.clone()).collect(),
        },))
    })?;

    programs.func_wrap_async("start", |store, (program,): (Program,)| {
        Box::new(ask(store.data(), |answer| Order::Start(program, answer)))
    })?;
    programs.func_wrap_async("wait", |store, (number,): (u32,)| {
        Box::new(ask(store.data(), move |answer| Order::Wait(number, answer)))
    })
}

fn ask<T: Send, F: FnOnce(oneshot::Sender<T>) -> Order>(
    state: &GuestState,
    order: F,
) -> impl Future<Output = wasmtime::Result<(T,)>> + Send + use<T, F> {
    let (answer, answered) = oneshot::channel();
    if let Some(orders) = state.task().orders.get() {
        orders.send(order(answer)).ok();
    }

    async move {
        let refused =
            |_| wasmtime::Error::msg("the task cannot run this program, or too many at once");
        Ok((answered.await.map_err(refused)?,))
    }
}
