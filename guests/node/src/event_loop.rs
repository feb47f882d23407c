//! Starts the engine, and passes the results of operations to the scripts until the program ends.
use std::cell::OnceCell;
use std::io::Write;

use guest_io::events::Events;
use guest_io::operations::Completion;
use rquickjs::function::IntoArgs;
use rquickjs::{
    CatchResultExt, Context, Ctx, FromJs, Function, Object, Persistent, Result, Runtime,
};

use crate::streams::{self, Completed};
use crate::values::Functions;
use crate::{
    bytecode, ciphers, compression, deadlines, digests, files, http, keys, local_time, modules,
    process, realms, sqlite, text, wasm,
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

pub async fn run() -> ! {
    let runtime = Runtime::new().expect("a task has enough memory for an empty engine");
    runtime.set_max_stack_size(STACK_BYTES_MAX);
    runtime.set_interrupt_handler(Some(Box::new(deadlines::has_passed)));
    runtime.set_loader(modules::Scripts, modules::Scripts);
    runtime.set_host_promise_rejection_tracker(Some(Box::new(
        |ctx, promise, reason, is_handled| {
            let tracked = call_hook::<()>(&ctx, "rejected", (promise, reason, is_handled));
            drop(tracked.catch(&ctx));
        },
    )));
    let context = Context::full(&runtime).expect("a task has enough memory for an empty engine");
    enter(&context, start);

    let mut events = Events::default();
    loop {
        let due_ms: Option<f64> = enter(&context, |ctx| call_hook(ctx, "turn", ()));
        for completion in events.next(due_ms).await {
            complete(&context, completion);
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
        bytecode::add,
        ciphers::add,
        compression::add,
        deadlines::add,
        digests::add,
        files::add,
        http::add,
        keys::add,
        local_time::add,
        modules::add,
        process::add,
        realms::add,
        sqlite::add,
        streams::add,
        text::add,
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
        Ok(value) => call_hook::<()>(ctx, "complete", (id, (), Completed(value))),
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
