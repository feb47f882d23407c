//! Finds the target of an outgoing request, and counts the request as a call between two services.
use std::sync::Arc;

use http::Request;
use http::uri::Scheme;
use minicloud_net::monitor::{Flow, Point, Side, TraceContext};
use wasmtime_wasi_http::WasiBody;

use super::route::{Route, Target};
use super::timeouts::Timeouts;
use super::{HttpPool, Sent};

pub(super) async fn send(
    pool: Arc<HttpPool>,
    mut request: Request<WasiBody>,
    timeouts: Timeouts,
    parent: Option<TraceContext>,
) -> Sent {
    let (net, target) = (pool.net(), Target::of(request.uri())?);
    let is_plain = request.uri().scheme() == Some(&Scheme::HTTP);
    let route = is_plain.then(|| Route::new(net, &target)).flatten();

    let flow = match (net.service(), route.as_ref().map(Route::service)) {
        (Some(from), Some(to)) => to.map(|_| Flow::Call { from, to }),
        _ => net.flow_of_request(&target.host, target.port, request.uri().path()),
    };
    let mut observation = net.monitor().observe(&mut request, || Point {
        side: Side::Caller,
        service: net.service(),
        task: Some(net.task()),
        is_outside: matches!(flow, Some(Flow::Call { to: None, .. })),
        parent,
        ..Point::default()
    });
    if let Some(flow) = flow {
        observation.count_in(net.monitor().meter(flow));
    }

    let sent = super::send(pool, request, route, timeouts).await;
    let status = sent.as_ref().ok().map(|(response, _)| response.status());
    observation.finish(status);
    sent
}
