//! The asynchronous operations that scripts have started. A script gives each one a number, and gets its result with
//! that number.
use std::cell::RefCell;
use std::collections::HashMap;

use futures::FutureExt;
use futures::future::{AbortHandle, LocalBoxFuture, abortable};

pub enum Output {
    Nothing,
    Bytes(Vec<u8>),
    Handle(u32),
    Texts(Vec<String>),
}

/// The error is the name of an error of POSIX, such as `ECONNRESET`, or a message.
pub type Outcome = Result<Output, String>;

pub struct Completion {
    pub id: u32,
    pub outcome: Outcome,
}

/// Ends with `None` if it was cancelled.
pub(crate) type Operation = LocalBoxFuture<'static, Option<Completion>>;

thread_local! {
    static STARTED: RefCell<Vec<Operation>> = RefCell::default();
    static RUNNING: RefCell<HashMap<u32, AbortHandle>> = RefCell::default();
}

pub fn cancel(id: u32) {
    if let Some(handle) = RUNNING.with_borrow_mut(|running| running.remove(&id)) {
        handle.abort();
    }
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

pub(crate) fn take_started() -> Vec<Operation> {
    STARTED.take()
}
