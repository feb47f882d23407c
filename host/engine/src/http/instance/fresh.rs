//! The instances of a WASI 0.2 task. Each one handles a single request.
//!
//! An instance runs inside the future of its request, so cancelling the request ends the instance. If it
//! still has work after its response has begun, it continues as a Tokio task.
use std::sync::Arc;

use futures::channel::oneshot;
use http_body_util::BodyExt;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;
use wasmtime_wasi_http::WasiHttpView;
use wasmtime_wasi_http::handler::{Proxy, Request, Response};
use wasmtime_wasi_http::p2::bindings::http::types::Scheme;

use super::room_queue::{Attempt, RoomQueue};
use super::{Failure, Instance, report};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::cut_off::abort_bodies;
use crate::guest::store::TaskContext;
use crate::http::admission::Permit;

type Answer = oneshot::Sender<Result<Response, Failure>>;

pub struct FreshInstances {
    context: Arc<TaskContext>,
    component: Component,
    /// The instances whose responses have begun.
    continuing: Mutex<JoinSet<()>>,
    queue: Arc<RoomQueue>,
}

/// An instance that handles its request. It can trap or be dropped before its handler has returned.
struct Call {
    instance: Instance,
    has_returned: bool,
}

impl FreshInstances {
    /// Instantiates the component once. If that is not possible, the task fails, and not its first request.
    pub async fn new(
        context: Arc<TaskContext>,
        component: Component,
    ) -> Result<FreshInstances, EngineError> {
        let turn = Turn::new();
        let check = {
            let (context, component, turn) = (context.clone(), component.clone(), turn.clone());
            async move { Instance::new(&context, &component, &turn).await.map(drop) }
        };
        context.scheduler.run(turn, check).await?;

        Ok(FreshInstances {
            context,
            component,
            continuing: Mutex::default(),
            queue: Arc::default(),
        })
    }

    pub fn requests_without_room(&self) -> usize {
        self.queue.len()
    }

    pub async fn answer(&self, request: Request, permit: Arc<Permit>) -> Result<Response, Failure> {
        let (answer, mut answered) = oneshot::channel();
        let (context, component) = (self.context.clone(), self.component.clone());
        let (turn, queue) = (Turn::new(), self.queue.clone());
        let guest = self.context.scheduler.run(turn.clone(), async move {
            let instance = queue.instance(&context, &component, &turn).await;
            handle(&context, instance, request, answer).await;
            queue.instance_has_ended();
            drop(permit);
        });

        let mut guest = Box::pin(guest);
        let answered = tokio::select! {
            biased;
            () = &mut guest => answered.await,
            answered = &mut answered => match answered {
                Ok(Ok(response)) => return Ok(self.continue_with(guest, response)),
                failed => {
                    self.continue_with(guest, Response::default());
                    failed
                }
            },
        };
        answered.unwrap_or(Err(Failure::Ended))
    }

    /// Waits until the instances have finished the work that follows their responses.
    pub async fn finish(&self) {
        let mut continuing = std::mem::take(&mut *self.continuing.lock());
        while continuing.join_next().await.is_some() {}
    }

    /// Lets a guest write the body of its response. After the end of the body, it has one more request timeout.
    fn continue_with(
        &self,
        guest: impl Future<Output = ()> + Send + 'static,
        response: Response,
    ) -> Response {
        let (body_guard, body_is_dropped) = oneshot::channel::<()>();
        let context = self.context.clone();
        let time_limit = async move {
            body_is_dropped.await.ok();
            let Some(timeout) = context.spec.request_timeout else {
                return std::future::pending().await;
            };

            sleep(timeout).await;
            context.log_error(&format!(
                "minicloud: an instance still ran {timeout:?} after its response and was ended; if it needs longer, raise --request-timeout"
            ));
        };

        let mut continuing = self.continuing.lock();
        while continuing.try_join_next().is_some() {}
        continuing.spawn(async move {
            tokio::select! {
                biased;
                () = guest => {}
                () = time_limit => {}
            }
        });

        let with_guard = move |error| {
            let _guard = &body_guard;
            error
        };
        response.map(|body| body.map_err(with_guard).boxed_unsync())
    }
}

/// Sends the answer as soon as the guest sets it. The guest may then block until the body is read.
async fn handle(context: &TaskContext, instance: Attempt, request: Request, answer: Answer) {
    match instance {
        Ok(instance) => {
            if let Err(error) = call(instance, request, answer).await {
                report(context, &error);
            }
        }
        Err((failure, error)) => {
            context.log_error(&format!("minicloud: no instance for a request: {error}"));
            answer.send(Err(failure)).ok();
        }
    }
}

async fn call(instance: Instance, request: Request, answer: Answer) -> wasmtime::Result<()> {
    let mut call = Call {
        instance,
        has_returned: false,
    };
    let instance = &mut call.instance;
    let Proxy::P2(proxy) = &instance.proxy else {
        return Ok(());
    };

    let scheme = match request.uri().scheme_str() {
        Some("https") => Scheme::Https,
        _ => Scheme::Http,
    };
    let mut view = instance.store.data_mut().http();
    let request = view.new_incoming_request(scheme, request)?;
    let response = view.new_response_outparam_from_callback(move |response| {
        // The client may have left.
        answer
            .send(response.map_err(|error| Failure::of_guest(&error.into())))
            .ok();
    })?;

    let handler = proxy.wasi_http_incoming_handler();
    handler
        .call_handle(&mut instance.store, request, response)
        .await?;
    call.has_returned = true;
    Ok(())
}

impl Drop for Call {
    fn drop(&mut self) {
        if !self.has_returned {
            abort_bodies(self.instance.store.data_mut().http().table);
        }
    }
}
