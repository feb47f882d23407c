//! Starts the engine, and passes the results of operations to the scripts until the program ends.
use std::cell::OnceCell;
use std::future::poll_fn;
use std::io::Write;
use std::task::Poll;

use futures::future::LocalBoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use rquickjs::function::IntoArgs;
use rquickjs::{
    CatchResultExt, Context, Ctx, FromJs, Function, Object, Persistent, Result, Runtime,
};
use wasip3::clocks::monotonic_clock;

use crate::operations::{self, Completion, Operation};
use crate::values::Functions;
use crate::{
    bytecode, ciphers, compression, digests, files, http, keys, modules, pipes, process, realms,
    sockets, sqlite, text, tls, wasm,
};

const MAIN_SCRIPT: &str = "/.image/.minicloud/node/main.js";
/// It is missing while the build makes it.
const MAIN_BYTECODE: &str = "/.image/.minicloud/bytecode/node/main";
/// The engine sees only the stack in the guest's memory. It must throw a `RangeError` before the stack of the compiled
/// code is full, which would end the instance. See `.cargo/config.toml`.
const STACK_BYTES_MAX: usize = 352 << 10;

thread_local! {
    /// The functions that the main script has returned.
    static HOOKS: OnceCell<Persistent<Object<'static>>> = const { OnceCell::new() };
}

/// A timer of the host. It is kept while it is not too late, because a new one costs more than a needless turn.
struct Alarm {
    time_ms: f64,
    ringing: LocalBoxFuture<'static, ()>,
}

pub async fn run() -> ! {
    let runtime = Runtime::new().expect("a task has enough memory for an empty engine");
    runtime.set_max_stack_size(STACK_BYTES_MAX);
    runtime.set_loader(modules::Scripts, modules::Scripts);
    runtime.set_host_promise_rejection_tracker(Some(Box::new(
        |ctx, promise, reason, is_handled| {
            let tracked = call_hook::<()>(&ctx, "rejected", (promise, reason, is_handled));
            drop(tracked.catch(&ctx));
        },
    )));
    let context = Context::full(&runtime).expect("a task has enough memory for an empty engine");
    enter(&context, start);

    let mut running = FuturesUnordered::new();
    let mut alarm: Option<Alarm> = None;
    loop {
        let due_ms: Option<f64> = enter(&context, |ctx| call_hook(ctx, "turn", ()));
        let is_due = due_ms == Some(0.0);
        let is_earlier = |due: &f64| !is_due && alarm.as_ref().is_none_or(|it| it.time_ms > *due);
        if let Some(time_ms) = due_ms.filter(is_earlier) {
            let ringing = monotonic_clock::wait_until((time_ms * 1e6).ceil() as u64).boxed_local();
            alarm = Some(Alarm { time_ms, ringing });
        }

        running.extend(operations::take_started());
        for completion in gather(&mut running, &mut alarm, is_due).await {
            complete(&context, completion);
        }
    }
}

/// Waits for a result or the alarm, unless something is due. Then takes all results that the host has.
///
/// The host reports one at a time, and always prefers the same operations. If a script started new ones after each
/// result, a busy server would never get to the others.
async fn gather(
    running: &mut FuturesUnordered<Operation>,
    alarm: &mut Option<Alarm>,
    is_due: bool,
) -> Vec<Completion> {
    let (mut completions, mut has_reason) = (Vec::new(), is_due);
    let mut has_asked = false;
    poll_fn(|task| {
        let mut has_news = alarm
            .take_if(|it| it.ringing.poll_unpin(task).is_ready())
            .is_some();
        while let Poll::Ready(Some(completion)) = running.poll_next_unpin(task) {
            completions.extend(completion);
            has_news = true;
        }
        if has_asked && !has_news {
            return Poll::Ready(());
        }

        has_reason |= has_news;
        if has_reason {
            // A task that wakes itself asks the host for the next result, without waiting.
            task.waker().wake_by_ref();
            has_asked = true;
        }
        Poll::Pending
    })
    .await;
    completions
}

pub fn call_hook<'js, T: FromJs<'js>>(
    ctx: &Ctx<'js>,
    name: &str,
    args: impl IntoArgs<'js>,
) -> Result<T> {
    let hooks = HOOKS.with(|hooks| hooks.get().cloned());
    let hooks = hooks.ok_or(rquickjs::Error::Unknown)?.restore(ctx)?;
    hooks.get::<_, Function<'js>>(name)?.call(args)
}

fn start(ctx: &Ctx<'_>) -> Result<()> {
    let functions = Functions(Object::new(ctx.clone())?);
    for add in [
        bytecode::add,
        ciphers::add,
        compression::add,
        digests::add,
        files::add,
        http::add,
        keys::add,
        modules::add,
        operations::add,
        pipes::add,
        process::add,
        realms::add,
        sockets::add,
        sqlite::add,
        text::add,
        tls::add,
        wasm::add,
    ] {
        add(&functions)?;
    }

    let main: Function<'_> = match std::fs::read(MAIN_BYTECODE) {
        Ok(code) => bytecode::run(ctx.clone(), &code)?.get()?,
        Err(_) => modules::evaluate(ctx, std::fs::read(MAIN_SCRIPT)?, "node:main".to_owned())?,
    };
    let hooks: Object<'_> = main.call((functions.0,))?;
    HOOKS.with(|cell| drop(cell.set(Persistent::save(ctx, hooks))));
    call_hook(ctx, "start", ())
}

fn complete(context: &Context, Completion { id, outcome }: Completion) {
    enter(context, |ctx| match outcome {
        Ok(value) => call_hook::<()>(ctx, "complete", (id, (), value)),
        Err(code) => call_hook(ctx, "complete", (id, code)),
    });
}

/// The scripts handle the errors of the application. What reaches this function is a defect, or a lack of memory.
fn enter<T>(context: &Context, run: impl for<'js> FnOnce(&Ctx<'js>) -> Result<T>) -> T {
    context.with(|ctx| {
        run(&ctx).catch(&ctx).unwrap_or_else(|error| {
            writeln!(
                std::io::stderr(),
                "minicloud: the JavaScript engine has failed: {error}"
            )
            .ok();
            process::exit(1)
        })
    })
}
