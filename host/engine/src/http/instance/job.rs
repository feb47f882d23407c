//! An admitted request on its way into a WASI 0.3 instance, and through its handler.
//!
//! wasmtime cannot cancel a call. If a client leaves, its bodies are closed and the outgoing requests of its
//! handler fail.
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;
use tokio::time::{Instant, timeout_at};
use wasmtime::component::Accessor;
use wasmtime_wasi_http::handler::{Request, Response};
use wasmtime_wasi_http::p3::bindings::Service;

use super::Failure;
use super::call::Call;
use crate::guest::cut_off::Alive;
use crate::guest::store::GuestState;
use crate::http::admission::Permit;

type Answer = Result<Response, Failure>;

pub(super) struct Job {
    request: Request,
    answer: oneshot::Sender<Answer>,
    permit: Arc<Permit>,
    /// After this time, a call whose client has left no longer keeps its permit.
    deadline: Option<Instant>,
}

impl Job {
    /// Dropping the receiver cancels the job.
    pub(super) fn new(
        request: Request,
        permit: Arc<Permit>,
        timeout: Option<Duration>,
    ) -> (Job, oneshot::Receiver<Answer>) {
        let (answer, answered) = oneshot::channel();
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        (
            Job {
                request,
                answer,
                permit,
                deadline,
            },
            answered,
        )
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.answer.is_canceled()
    }

    /// Calls the guest's handler. An error is a trap. An error code of the guest only goes to the client.
    pub(super) async fn run(
        mut self,
        accessor: &Accessor<GuestState>,
        service: &Service,
        alive: &Alive,
    ) -> wasmtime::Result<()> {
        let call = accessor.with(|store| Call::start(store, service, self.request))?;
        let id = call.id();
        let mut calling = pin!(call.finish(accessor));

        tokio::select! {
            biased;
            answer = &mut calling => {
                let guarded = answer?.map(|response| response.map(|body| alive.guard(body)));
                self.answer.send(guarded).ok();
                return Ok(());
            }
            () = self.answer.cancellation() => {}
        }

        accessor.with(|mut store| store.data_mut().cancellations().cancel(id));

        // The call still counts against the concurrency. If it never returns, it must not occupy the task.
        if let Some(deadline) = self.deadline {
            match timeout_at(deadline, &mut calling).await {
                Ok(answer) => return answer.map(drop),
                Err(_) => drop(self.permit),
            }
        }
        calling.await.map(drop)
    }
}
