//! Serves HTTP/1 on one connection.
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;

use http::header::{CONNECTION, CONTENT_LENGTH};
use http::{HeaderValue, Response, Version};
use http_body::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use minicloud_net::Accepted;
use wasmtime_wasi_http::Error;

use super::activity::Activity;
use super::client::Client;
use super::handler::Handler;
use super::rare_event::rare_event;
use super::request_body::RequestBody;
use super::response_body::ResponseBody;
use super::watched::Watched;
use crate::limits::{DRAIN_LINGER, HTTP_BUFFER_BYTES_MAX};

pub(super) async fn serve(handler: Arc<Handler>, connection: Accepted, activity: Activity) {
    let aborted = pin!(connection.aborted());
    let idle = pin!(activity.has_been_idle(handler.keep_alive(&connection)));
    tokio::select! {
        biased;
        () = serve_requests(handler, connection, &activity) => {}
        () = rare_event(aborted) => {}
        () = rare_event(idle) => {}
    }
}

async fn serve_requests(handler: Arc<Handler>, connection: Accepted, activity: &Activity) {
    let mut draining = handler.draining.clone();
    let client = Client::new(&connection, &handler.context.net);
    let connection = Watched::new(connection, activity.clone(), handler.context.net.clone());

    let (handler, client) = (&*handler, &client);
    let service = service_fn(move |request: http::Request<Incoming>| {
        let request = request.map(|body| RequestBody::watch(body.map_err(Error::from), activity));

        let (version, in_use) = (request.version(), activity.begin_request());
        async move {
            let response = handler.answer(client, request, activity).await;
            let mut response = response.map(|content| ResponseBody::new(content, in_use));

            if version == Version::HTTP_10 && !has_length(&response) {
                activity.mark_close_delimited();
            }

            // hyper may close after an unread body, when the request of another client is on its way.
            let may_close = client.is_route && activity.has_unread_body();
            if may_close || *handler.draining.borrow() {
                announce_close(&mut response, version);
            }
            Ok::<_, Infallible>(response)
        }
    });

    // hyper would take the end of the client's data for a disconnect. `Watched` tells the two apart.
    let serving = http1::Builder::new()
        .half_close(true)
        .header_read_timeout(None)
        .max_buf_size(HTTP_BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(connection), service);
    let mut serving = pin!(serving);

    // An error of a connection concerns only its client.
    let has_lingered = async {
        drop(rare_event(pin!(draining.wait_for(|draining| *draining))).await);
        linger(activity).await;
    };
    tokio::select! {
        biased;
        _ = &mut serving => return,
        () = has_lingered => {}
    }
    serving.as_mut().graceful_shutdown();
    serving.await.ok();
}

fn has_length(response: &Response<ResponseBody>) -> bool {
    response.headers().contains_key(CONTENT_LENGTH) || response.size_hint().exact().is_some()
}

fn announce_close(response: &mut Response<ResponseBody>, request_version: Version) {
    let close = HeaderValue::from_static("close");
    response.headers_mut().insert(CONNECTION, close);

    // Otherwise hyper would add `keep-alive` for an HTTP/1.0 client.
    *response.version_mut() = request_version;
}

/// Returns when the client has had time to send its next request, and has sent none. The response to
/// such a request would end the connection.
pub(super) async fn linger(activity: &Activity) {
    loop {
        let was_idle = activity.is_idle();
        tokio::time::sleep(DRAIN_LINGER).await;
        if was_idle && activity.is_idle() {
            return;
        }
    }
}
