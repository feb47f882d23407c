//! The instances of a WASI 0.2 task. Each one handles a single request, unless `reusable` keeps it.
//!
//! An instance runs inside the future of its request, so cancelling the request ends the instance. If it
//! still has work after its response has begun, it continues as a Tokio task. So does a reusable
//! instance whose request is cancelled, because an application can hold a transaction or a lock.
use std::convert::Infallible;
use std::sync::Arc;

use futures::channel::oneshot;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;
use wasmtime_wasi_http::WasiHttpView;
use wasmtime_wasi_http::handler::{Proxy, Request, Response};
use wasmtime_wasi_http::p2::bindings::http::types::Scheme;

use super::program::Last;
use super::reusable::Reusable;
use super::room_queue::{RoomQueue, create};
use super::{Failure, Instance, Serving, report};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::cut_off::abort_bodies;
use crate::guest::store::TaskContext;
use crate::http::admission::Permit;

type Answer = oneshot::Sender<Result<Response, Failure>>;

pub(crate) struct FreshInstances {
    context: Arc<TaskContext>,
    component: Component,
    /// The instances whose responses have begun.
    continuing: Mutex<JoinSet<()>>,
    queue: Arc<RoomQueue>,
    reusable: Option<Arc<Reusable>>,
}

/// A reusable instance at work. If its request is cancelled, it continues.
struct Detaching<'a> {
    instances: &'a FreshInstances,
    guest: Option<BoxFuture<'static, ()>>,
}

/// An instance that handles its request. It can trap or be dropped before its handler has returned.
struct Call<'a> {
    instance: &'a mut Instance,
    has_returned: bool,
}

impl FreshInstances {
    /// Instantiates the component once. If that is not possible, the task fails, and not its first request.
    pub(crate) async fn new(
        context: Arc<TaskContext>,
        component: Component,
        first: Option<Serving>,
    ) -> Result<FreshInstances, EngineError> {
        let mut reusable = None;
        if component.is_reusable() || first.is_some() {
            let first = first.map(|serving| serving.instance);
            reusable = Some(Reusable::new(context.clone(), component.clone(), first).await?);
        } else {
            create(&context, &component)
                .await
                .map_err(|(_, error)| error)?;
        }

        Ok(FreshInstances {
            context,
            component,
            continuing: Mutex::default(),
            queue: Arc::default(),
            reusable: reusable.map(Arc::new),
        })
    }

    pub(crate) fn are_reusable(&self) -> bool {
        self.reusable.is_some()
    }

    pub(crate) fn requests_without_room(&self) -> usize {
        match &self.reusable {
            Some(reusable) => reusable.waiting_requests(),
            None => self.queue.len(),
        }
    }

    /// Adjusts the number of reusable instances.
    pub(crate) async fn resize(&self) -> Infallible {
        match &self.reusable {
            Some(reusable) => reusable.resize().await,
            None => std::future::pending().await,
        }
    }

    pub(crate) async fn answer(
        &self,
        request: Request,
        permit: Arc<Permit>,
    ) -> Result<Response, Failure> {
        if let Some(reusable) = &self.reusable {
            return Box::pin(self.answer_with(reusable, request, permit)).await;
        }

        let (answer, mut answered) = oneshot::channel();
        let (context, component) = (self.context.clone(), self.component.clone());
        let (turn, queue) = (Turn::new(), self.queue.clone());
        let guest = self.context.scheduler.run(turn.clone(), async move {
            match queue.instance(&context, &component, &turn).await {
                Ok(mut instance) => {
                    handle(&context, &mut instance, request, answer).await.ok();
                }
                Err(failed) => {
                    answer.send(Err(without_instance(&context, failed))).ok();
                }
            }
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

    async fn answer_with(
        &self,
        reusable: &Arc<Reusable>,
        request: Request,
        permit: Arc<Permit>,
    ) -> Result<Response, Failure> {
        let (mut instance, place) = reusable.take().await?;

        let (answer, mut answered) = oneshot::channel();
        let (context, reusable) = (self.context.clone(), reusable.clone());
        let turn = instance.turn.clone();
        let guest = self.context.scheduler.run(turn, async move {
            match handle(&context, &mut instance, request, answer).await {
                Ok(()) if instance.count_request() => reusable.put_back(instance, place),
                Ok(()) => instance.end(&context, Last::No).await,
                Err(()) => {}
            }
            drop(permit);
        });

        let mut working = Detaching {
            instances: self,
            guest: None,
        };
        let guest = working.guest.insert(Box::pin(guest));
        let answered = tokio::select! {
            biased;
            () = guest => {
                working.guest = None;
                answered.await
            }
            answered = &mut answered => answered,
        };

        let response = answered.unwrap_or(Err(Failure::Ended))?;
        Ok(match working.guest.take() {
            Some(guest) => self.continue_with(guest, response),
            None => response,
        })
    }

    /// Waits until the instances have finished the work that follows their responses, and then ends them.
    pub(crate) async fn finish(&self) {
        let mut continuing = std::mem::take(&mut *self.continuing.lock());
        while continuing.join_next().await.is_some() {}

        if let Some(reusable) = &self.reusable {
            reusable.end_all().await;
        }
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
            let Some(timeout) = context.request_timeout() else {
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
/// Fails if the instance has trapped.
async fn handle(
    context: &TaskContext,
    instance: &mut Instance,
    request: Request,
    answer: Answer,
) -> Result<(), ()> {
    let called = call(instance, request, answer).await;
    called.map_err(|error| report(context, &error))
}

fn without_instance(context: &TaskContext, (failure, error): (Failure, EngineError)) -> Failure {
    context.log_error(&format!("minicloud: no instance for a request: {error}"));
    failure
}

async fn call(instance: &mut Instance, request: Request, answer: Answer) -> wasmtime::Result<()> {
    let mut call = Call {
        instance,
        has_returned: false,
    };
    let instance = &mut *call.instance;
    let Proxy::P2(proxy) = &instance.proxy else {
        return Ok(());
    };

    let scheme = match request.uri().scheme_str() {
        Some("https") => Scheme::Https,
        _ => Scheme::Http,
    };
    let state = instance.store.data_mut();
    let trace = state.net().monitor().trace_of(request.headers());
    state.http_client().set_trace(trace);

    let mut view = state.http();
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

impl Drop for Detaching<'_> {
    fn drop(&mut self) {
        if let Some(guest) = self.guest.take() {
            self.instances.continue_with(guest, Response::default());
        }
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        if !self.has_returned {
            abort_bodies(self.instance.store.data_mut().http().table);
        }
    }
}
