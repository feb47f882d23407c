//! One call of a WASI 0.3 handler. It converts the request and the response.
use futures::future::BoxFuture;
use wasmtime::component::{Access, Accessor, GuestTaskId, Resource, TypedFuncCallConcurrent};
use wasmtime_wasi_http::handler::{Request, Response};
use wasmtime_wasi_http::p3::bindings::Service;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode;
use wasmtime_wasi_http::{Error, WasiHttpView, p3};

use super::Failure;
use crate::guest::store::GuestState;

type Parameters = (Resource<p3::Request>,);
type Results = (Result<Resource<p3::Response>, ErrorCode>,);

pub(super) struct Call<'a> {
    service: &'a Service,
    started: TypedFuncCallConcurrent<GuestState, Parameters, Results>,
    /// Reports whether the guest has read the request without an error.
    request_read: BoxFuture<'static, Result<(), Error>>,
}

impl Call<'_> {
    pub(super) fn start<'a>(
        mut store: Access<'_, GuestState>,
        service: &'a Service,
        request: Request,
    ) -> wasmtime::Result<Call<'a>> {
        let trace = store.data_mut().net().monitor().trace_of(request.headers());
        let http = store.data_mut().http();
        let (request, request_read) = p3::Request::from_http(http.hooks, request);
        let request_read: BoxFuture<'static, _> = Box::pin(request_read);
        let request = http.table.push(request)?;

        let handle = service.wasi_http_handler().func_handle();
        let started = handle.start_call_concurrent(&mut store, (request,))?;
        store
            .data_mut()
            .http_client()
            .set_trace_of_call(started.task(), trace);
        Ok(Call {
            service,
            started,
            request_read,
        })
    }

    pub(super) fn id(&self) -> GuestTaskId {
        self.started.task()
    }

    /// Returns when the handler has returned. The outer error is a trap.
    pub(super) async fn finish(
        self,
        accessor: &Accessor<GuestState>,
    ) -> wasmtime::Result<Result<Response, Failure>> {
        let handle = self.service.wasi_http_handler().func_handle();
        let response = match handle
            .finish_call_concurrent(accessor, self.started)
            .await?
        {
            (Ok(response),) => response,
            (Err(code),) => return Ok(Err(Failure::of_guest(&code.into()))),
        };

        accessor.with(|mut store| {
            let response = store.data_mut().http().table.delete(response)?;
            response.into_http(store, self.request_read).map(Ok)
        })
    }
}
