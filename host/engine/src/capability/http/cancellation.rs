//! Cancels the outgoing requests for which a WASI 0.3 handler waits when its client leaves.
//!
//! wasmtime cannot cancel the handler itself (its issue 11833). When a request fails, a handler usually returns,
//! and the service that it has called loses its client in turn. Later requests succeed, so that a handler
//! that tries again can end.
use std::collections::HashMap;

use tokio_util::sync::CancellationToken;
use wasmtime::AsContextMut;
use wasmtime::component::{Accessor, GuestTaskId, HasData, Linker, Resource};
use wasmtime_wasi::TrappableError;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode;
use wasmtime_wasi_http::p3::bindings::http::{client, types};
use wasmtime_wasi_http::p3::{Request, Response};
use wasmtime_wasi_http::{WasiHttp, WasiHttpCtxView, WasiHttpView};

use crate::limits::CALL_DEPTH_MAX;
use crate::store::GuestState;

/// A token for each call of an instance that has sent a request. wasmtime reuses the ids, so their number is
/// limited.
#[derive(Default)]
pub struct Cancellations(HashMap<GuestTaskId, CancellationToken>);

/// Marker for the linker: `wasi:http/client` with cancellation.
struct Client;

impl HasData for Client {
    type Data<'a> = WasiHttpCtxView<'a>;
}

pub fn add_p3_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    types::add_to_linker::<GuestState, WasiHttp>(linker, GuestState::http)?;
    client::add_to_linker::<GuestState, Client>(linker, GuestState::http)
}

impl Cancellations {
    pub fn cancel(&mut self, call: GuestTaskId) {
        if let Some(token) = self.0.remove(&call) {
            token.cancel();
        }
    }

    fn token(&mut self, call: GuestTaskId) -> CancellationToken {
        self.0.entry(call).or_default().clone()
    }
}

impl client::HostWithStore<GuestState> for Client {
    async fn send(
        accessor: &Accessor<GuestState, Self>,
        request: Resource<Request>,
    ) -> Result<Resource<Response>, TrappableError<ErrorCode>> {
        let accessor = accessor.with_getter::<WasiHttp>(GuestState::http);
        let token = token_of_caller(&accessor).map_err(TrappableError::trap)?;

        let sending = <WasiHttp as client::HostWithStore<_>>::send(&accessor, request);
        let sent = token.run_until_cancelled(sending).await;
        sent.unwrap_or_else(|| Err(ErrorCode::ConnectionTerminated.into()))
    }
}

/// In a composed component, the call of the host is the outermost one.
fn token_of_caller(
    accessor: &Accessor<GuestState, WasiHttp>,
) -> wasmtime::Result<CancellationToken> {
    accessor.with(|mut store| {
        // If a caller has ended, wasmtime reuses its id. The stack can then be an endless cycle.
        let call = store
            .as_context_mut()
            .async_call_stack()?
            .take(CALL_DEPTH_MAX)
            .last();
        let cancellations = store.data_mut().cancellations();
        Ok(call
            .map(|call| cancellations.token(call))
            .unwrap_or_default())
    })
}
