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
use wasip3::wit_bindgen::rt::async_support::yield_async;

use crate::operations::{self, Completion};
use crate::values::Functions;
use crate::{
    ciphers, compression, digests, files, http, modules, pipes, process, sockets, text, tls,
};

const MAIN_SCRIPT: &str = "/.image/.minicloud/node/main.js";
/// The engine sees only the stack in the guest's memory. It must throw a `RangeError` before the stack of the compiled
/// code is full, which would end the instance. See `.cargo/config.toml`.
const STACK_BYTES_MAX: usize = 352 << 10;
/// So many results are passed on before timers get their turn.
const COMPLETIONS_PER_TURN_MAX: usize = 64;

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
        if is_due {
            yield_async().await;
        } else if let Some(time_ms) =
            due_ms.filter(|due| alarm.as_ref().is_none_or(|it| it.time_ms > *due))
        {
            let ringing = monotonic_clock::wait_until((time_ms * 1e6).ceil() as u64).boxed_local();
            alarm = Some(Alarm { time_ms, ringing });
        }

        let mut count = 0;
        poll_fn(|waker| {
            while count < COMPLETIONS_PER_TURN_MAX {
                running.extend(operations::take_started());
                match running.poll_next_unpin(waker) {
                    Poll::Ready(Some(completion)) => complete(&context, completion),
                    _ => break,
                }
                count += 1;
            }

            let has_rung = alarm.take_if(|it| it.ringing.poll_unpin(waker).is_ready());
            match is_due || count > 0 || has_rung.is_some() {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;

        // Operations that always complete at once must not keep the host from reporting the others.
        if count == COMPLETIONS_PER_TURN_MAX {
            yield_async().await;
        }
    }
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
        ciphers::add,
        compression::add,
        digests::add,
        files::add,
        http::add,
        modules::add,
        operations::add,
        pipes::add,
        process::add,
        sockets::add,
        text::add,
        tls::add,
    ] {
        add(&functions)?;
    }

    let source = std::fs::read(MAIN_SCRIPT)?;
    let main: Function<'_> = modules::evaluate(ctx, source, "node:internal/main".to_owned())?;
    let hooks: Object<'_> = main.call((functions.0,))?;
    HOOKS.with(|cell| drop(cell.set(Persistent::save(ctx, hooks))));
    call_hook(ctx, "start", ())
}

fn complete(context: &Context, completion: Option<Completion>) {
    let Some(Completion { id, outcome }) = completion else {
        return;
    };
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
