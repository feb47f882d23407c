//! Serves HTTP/2 on a connection from a node that answers for a route. gRPC needs it for its trailers.
//!
//! The node sends one request at a time on each connection, so the limits for HTTP/1 apply unchanged. This
//! uses h2 directly, because hyper would hide how long a response waits for a slow client.
mod incoming;

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use futures::FutureExt;
use h2::server::{Builder, SendResponse};
use h2::{Reason, RecvStream, SendStream};
use http::{Request, Response};
use http_body::Body;
use minicloud_net::Accepted;

use super::activity::Activity;
use super::client::Client;
use super::handler::Handler;
use super::http1::linger;
use super::local::has_body;
use super::rare_event::rare_event;
use super::request_body::RequestBody;
use super::response_body::ResponseBody;
use crate::limits::{
    HTTP_BUFFER_BYTES_MAX, HTTP2_CONNECTION_WINDOW_BYTES, HTTP2_ROUTE_STREAMS_MAX,
    HTTP2_ROUTE_WINDOW_BYTES,
};
use incoming::Incoming;

pub(super) async fn serve(handler: Arc<Handler>, connection: Accepted, activity: Activity) {
    activity.mark_duplex();
    let idle = pin!(activity.has_been_idle(handler.keep_alive(&connection)));

    // An error of a connection concerns only its client.
    tokio::select! {
        biased;
        _ = serve_requests(&handler, connection, &activity) => {}
        () = rare_event(idle) => {}
    }
}

async fn serve_requests(
    handler: &Handler,
    connection: Accepted,
    activity: &Activity,
) -> Result<(), h2::Error> {
    let client = Client::new(&connection, &handler.context.net);
    let mut connection = Builder::new()
        .max_concurrent_streams(HTTP2_ROUTE_STREAMS_MAX)
        .initial_window_size(HTTP2_ROUTE_WINDOW_BYTES)
        .initial_connection_window_size(HTTP2_CONNECTION_WINDOW_BYTES)
        .max_header_list_size(HTTP_BUFFER_BYTES_MAX as u32)
        .max_send_buffer_size(HTTP_BUFFER_BYTES_MAX)
        .handshake(connection)
        .await?;

    let mut draining = handler.draining.clone();
    let has_lingered = draining
        .wait_for(|draining| *draining)
        .map(drop)
        .then(|()| linger(activity));
    let mut has_lingered = pin!(has_lingered.fuse());
    loop {
        let accepted = tokio::select! {
            biased;
            accepted = connection.accept() => accepted,
            () = &mut has_lingered => {
                connection.graceful_shutdown();
                continue;
            }
        };
        let Some((request, respond)) = accepted.transpose()? else {
            return Ok(());
        };

        // While the node waits for this response, no other request can be on its way.
        if *handler.draining.borrow() {
            connection.graceful_shutdown();
        }

        // If a response fails, h2 resets its stream.
        tokio::select! {
            biased;
            _ = answer(handler, &client, request, respond, activity) => {}
            closed = poll_fn(|cx| connection.poll_closed(cx)) => return closed,
        }
    }
}

async fn answer(
    handler: &Handler,
    client: &Client,
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    activity: &Activity,
) -> Result<(), h2::Error> {
    let (method, in_use) = (request.method().clone(), activity.begin_request());
    let request =
        request.map(|stream| RequestBody::watch(Incoming::new(stream, activity.clone()), activity));

    let response = tokio::select! {
        biased;
        response = handler.answer(client, request, activity) => response,
        _ = poll_fn(|cx| respond.poll_reset(cx)) => {
            in_use.end_response();
            return Ok(());
        }
    };

    let (head, content) = response.into_parts();
    let body = ResponseBody::new(content, in_use);
    if head.status.is_informational() {
        return Err(Reason::INTERNAL_ERROR.into());
    }

    // gRPC accepts a status in the head only if the head ends the stream. WASI cannot express this.
    let is_complete = body.is_end_stream()
        || !has_body(&method, head.status)
        || head.headers.contains_key("grpc-status");
    let mut stream = respond.send_response(Response::from_parts(head, ()), is_complete)?;
    if !is_complete && send_body(&mut stream, body, activity).await.is_err() {
        stream.send_reset(Reason::INTERNAL_ERROR);
    }
    Ok(())
}

async fn send_body(
    stream: &mut SendStream<Bytes>,
    mut body: ResponseBody,
    activity: &Activity,
) -> Result<(), h2::Error> {
    loop {
        let frame = poll_fn(|cx| match Pin::new(&mut body).poll_frame(cx) {
            Poll::Ready(frame) => {
                Poll::Ready(frame.transpose().map_err(|_| Reason::INTERNAL_ERROR))
            }
            Poll::Pending => stream.poll_reset(cx).map(|_| Err(Reason::CANCEL)),
        });
        let Some(frame) = frame.await? else {
            return stream.send_data(Bytes::new(), true);
        };

        match frame.into_data() {
            Ok(data) => send_data(stream, data, activity).await?,
            Err(frame) => return stream.send_trailers(frame.into_trailers().unwrap_or_default()),
        }
    }
}

async fn send_data(
    stream: &mut SendStream<Bytes>,
    mut data: Bytes,
    activity: &Activity,
) -> Result<(), h2::Error> {
    while !data.is_empty() {
        stream.reserve_capacity(data.len());
        while stream.capacity() == 0 {
            activity.sent(Poll::Pending);
            poll_fn(|cx| stream.poll_capacity(cx))
                .await
                .ok_or(Reason::CANCEL)??;
        }

        let bytes = stream.capacity().min(data.len());
        stream.send_data(data.split_to(bytes), false)?;
        activity.sent(Poll::Ready(bytes));
    }
    Ok(())
}
