//! Cancels the outgoing requests for which a WASI 0.3 handler waits when its client leaves.
//!
//! wasmtime cannot cancel the handler itself (its issue 11833). When a request fails, a handler usually returns,
//! and the service that it has called loses its client in turn. Later requests succeed, so that a handler
//! that tries again can end.
use std::collections::HashMap;

use tokio_util::sync::CancellationToken;
use wasmtime::component::{Accessor, GuestTaskId, HasData, Linker, Resource};
use wasmtime::{AsContextMut, StoreContextMut};
use wasmtime_wasi::TrappableError;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode;
use wasmtime_wasi_http::p3::bindings::http::{client, types};
use wasmtime_wasi_http::p3::{Request, Response};
use wasmtime_wasi_http::{WasiHttp, WasiHttpCtxView, WasiHttpView};

use crate::guest::store::GuestState;
use crate::limits::CALL_DEPTH_MAX;

/// A token for each call of an instance that has sent a request. wasmtime reuses the ids, so their number is
/// limited.
#[derive(Default)]
pub struct Cancellations(HashMap<GuestTaskId, CancellationToken>);

/// Marker for the linker: `wasi:http/client` with cancellation.
struct Client;

impl HasData for Client {
    type Data<'a> = WasiHttpCtxView<'a>;
}

pub(crate) fn add_p3_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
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

fn token_of_caller(
    accessor: &Accessor<GuestState, WasiHttp>,
) -> wasmtime::Result<CancellationToken> {
    accessor.with(|mut store| {
        let call = outermost_call(store.as_context_mut())?;
        if let Some(call) = call {
            store.data_mut().http_client().send_next_for(call);
        }

        let cancellations = store.data_mut().cancellations();
        Ok(call
            .map(|call| cancellations.token(call))
            .unwrap_or_default())
    })
}

/// In a composed component, the call of the host is the outermost one.
fn outermost_call<T>(mut store: StoreContextMut<'_, T>) -> wasmtime::Result<Option<GuestTaskId>> {
    // If a caller has ended, wasmtime reuses its id. The stack can then be an endless cycle.
    Ok(store.async_call_stack()?.take(CALL_DEPTH_MAX).last())
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use wasmtime::component::Component;
    use wasmtime::{Config, Engine, Store};

    use super::*;

    /// The first part calls the second one and ends. The second part waits for that, and calls the third
    /// one, which gets the id of the first call. The third part calls the host.
    const CYCLE: &str = r#"(component
        (import "probe" (func $probe async))
        (component $part
            (import "next" (func $next async))
            (import "turns" (core module $turns (export "turns" (global (mut i32)))))
            (core func $next (canon lower (func $next) async))
            (core func $return (canon task.return))
            (core module $code
                (import "" "next" (func $next (result i32)))
                (import "" "return" (func $return))
                (import "" "turns" (global $turns (mut i32)))
                (func $step (result i32)
                    (if (global.get $turns) (then
                        (global.set $turns (i32.sub (global.get $turns) (i32.const 1)))
                        (return (i32.const 1))))
                    (drop (call $next))
                    (i32.const 0))
                (func (export "run") (result i32) (call $return) (call $step))
                (func (export "callback") (param i32 i32 i32) (result i32) (call $step)))
            (core instance $turns (instantiate $turns))
            (core instance $code (instantiate $code (with "" (instance
                (export "next" (func $next))
                (export "return" (func $return))
                (export "turns" (global $turns "turns"))))))
            (func (export "run") async
                (canon lift (core func $code "run") async (callback (core func $code "callback")))))

        (core module $at-once (global (export "turns") (mut i32) (i32.const 0)))
        (core module $later (global (export "turns") (mut i32) (i32.const 10)))
        (instance $third (instantiate $part
            (with "next" (func $probe)) (with "turns" (core module $at-once))))
        (instance $second (instantiate $part
            (with "next" (func $third "run")) (with "turns" (core module $later))))
        (instance $first (instantiate $part
            (with "next" (func $second "run")) (with "turns" (core module $at-once))))
        (export "run" (func $first "run")))"#;

    #[tokio::test]
    async fn the_search_for_the_outermost_call_ends_if_the_calls_form_a_cycle() {
        let engine = Engine::new(Config::new().wasm_component_model_async(true)).unwrap();
        let component = Component::new(&engine, wat::parse_str(CYCLE).unwrap()).unwrap();

        let mut linker = Linker::<usize>::new(&engine);
        let probe = linker.root().func_wrap_concurrent("probe", |accessor, ()| {
            Box::pin(async move {
                accessor.with(|mut store| {
                    let mut store = store.as_context_mut();
                    let depth = store.async_call_stack()?.take(1_000).count();
                    *store.data_mut() = depth;
                    outermost_call(store).map(drop)
                })
            })
        });
        probe.unwrap();

        let mut store = Store::new(&engine, 0);
        let instance = linker.instantiate_async(&mut store, &component).await;
        let run = instance
            .unwrap()
            .get_typed_func::<(), ()>(&mut store, "run");
        let running = store.run_concurrent(async |accessor| {
            run?.call_concurrent(accessor, ()).await?;
            poll_fn(|cx| accessor.poll_no_interesting_tasks(cx)).await;
            wasmtime::Result::<()>::Ok(())
        });
        running.await.unwrap().unwrap();
        assert_eq!(*store.data(), 1_000, "the calls form no cycle");
    }
}
