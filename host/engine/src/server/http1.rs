//! Serves HTTP/1 on one connection.
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;

use http::HeaderValue;
use http::header::CONNECTION;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use minicloud_net::Accepted;
use wasmtime_wasi_http::Error;

use super::activity::Activity;
use super::client::Client;
use super::handler::Handler;
use super::request_body::RequestBody;
use super::response_body::ResponseBody;
use super::watched::Watched;
use crate::limits::{DRAIN_LINGER, HTTP_BUFFER_BYTES_MAX, HTTP_IDLE_TIMEOUT};

pub async fn serve(handler: Arc<Handler>, connection: Accepted, activity: Activity) {
    let aborted = connection.aborted();
    tokio::select! {
        biased;
        () = serve_requests(handler, connection, activity) => {}
        () = aborted => {}
    }
}

async fn serve_requests(handler: Arc<Handler>, connection: Accepted, activity: Activity) {
    let mut draining = handler.draining.clone();
    let client = Client::new(connection.remote());
    let connection = Watched::new(connection, activity.clone(), handler.context.net.clone());

    let (handler, client, activity) = (&*handler, &client, &activity);
    let service = service_fn(move |request: http::Request<Incoming>| {
        let request = request.map(|body| RequestBody::watch(body.map_err(Error::from), activity));

        let in_use = activity.begin_request();
        async move {
            let mut response = handler.answer(client, request, activity).await;
            if *handler.draining.borrow() {
                let close = HeaderValue::from_static("close");
                response.headers_mut().insert(CONNECTION, close);
            }
            Ok::<_, Infallible>(response.map(|content| ResponseBody::new(content, in_use)))
        }
    });

    // hyper would take the end of the client's data for a disconnect. `Watched` tells the two apart.
    let serving = http1::Builder::new()
        .half_close(true)
        .timer(TokioTimer::new())
        .header_read_timeout(HTTP_IDLE_TIMEOUT)
        .max_buf_size(HTTP_BUFFER_BYTES_MAX)
        .serve_connection(TokioIo::new(connection), service);
    let mut serving = pin!(serving);

    // An error of a connection concerns only its client.
    let has_lingered = async {
        drop(draining.wait_for(|draining| *draining).await);
        tokio::time::sleep(DRAIN_LINGER).await;
    };
    tokio::select! {
        biased;
        _ = &mut serving => return,
        () = has_lingered => {}
    }
    serving.as_mut().graceful_shutdown();
    serving.await.ok();
}
