//! The asynchronous operations that scripts have started. A script gives each one a number, and gets its result with
//! that number.
use std::cell::RefCell;
use std::collections::HashMap;

use futures::FutureExt;
use futures::future::{AbortHandle, LocalBoxFuture, abortable};
use rquickjs::{Ctx, IntoJs, Result, Value};

use crate::values::{Functions, Owned};

pub enum Output {
    Nothing,
    Bytes(Vec<u8>),
    Handle(u32),
    Texts(Vec<String>),
}

/// The error is a code of Node.js, such as `ECONNRESET`, or a message.
pub type Outcome = std::result::Result<Output, String>;

pub struct Completion {
    pub id: u32,
    pub outcome: Outcome,
}

/// Ends with `None` if it was cancelled.
pub type Operation = LocalBoxFuture<'static, Option<Completion>>;

thread_local! {
    static STARTED: RefCell<Vec<Operation>> = RefCell::default();
    static RUNNING: RefCell<HashMap<u32, AbortHandle>> = RefCell::default();
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("cancel", |id: u32| {
        if let Some(handle) = RUNNING.with_borrow_mut(|running| running.remove(&id)) {
            handle.abort();
        }
    })
}

pub fn start(id: u32, work: impl Future<Output = Outcome> + 'static) {
    let (work, handle) = abortable(work);
    RUNNING.with_borrow_mut(|running| running.insert(id, handle));

    let operation = work.map(move |ended| {
        let outcome = ended.ok()?;
        RUNNING.with_borrow_mut(|running| running.remove(&id));
        Some(Completion { id, outcome })
    });
    STARTED.with_borrow_mut(|started| started.push(operation.boxed_local()));
}

pub fn take_started() -> Vec<Operation> {
    STARTED.take()
}

impl<'js> IntoJs<'js> for Output {
    fn into_js(self, ctx: &Ctx<'js>) -> Result<Value<'js>> {
        match self {
            Output::Nothing => ().into_js(ctx),
            Output::Bytes(bytes) => Owned(bytes).into_js(ctx),
            Output::Handle(handle) => handle.into_js(ctx),
            Output::Texts(texts) => texts.into_js(ctx),
        }
    }
}
