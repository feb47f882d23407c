//! Answers a request of another task on this node. See [`crate::local_http`].
use std::future::poll_fn;
use std::sync::Arc;
use std::time::SystemTime;

use http::header::{CONTENT_LENGTH, DATE};
use http::{HeaderValue, Method, Response, StatusCode};
use http_body::Body;
use http_body_util::BodyExt;
use minicloud_net::{Accepted, PipeReader};
use wasmtime_wasi_http::handler::Request;
use wasmtime_wasi_http::{Error, WasiBody};

use super::activity::Activity;
use super::client::Client;
use super::handler::Handler;
use super::request_body::RequestBody;
use super::response_body::ResponseBody;
use crate::limits::HTTP_BUFFER_BYTES_MAX;
use crate::local_http::{
    BodyWriter, HEADERS_MAX, PipeBody, RequestHead, ResponseHead, content_length, copy_headers,
    head_bytes,
};

/// Revokes the body of the request when it is dropped. The guest owns that end of the connection.
struct Interruption(Option<Activity>);

pub(super) async fn serve(
    handler: Arc<Handler>,
    head: Box<RequestHead>,
    connection: Accepted,
    activity: Activity,
) {
    let mut interruption = Interruption(Some(activity.clone()));
    let client = Client::new(&connection, &handler.context.net);
    let (reader, writer) = connection.into_pipes().into_split();
    let mut writer = BodyWriter(writer);

    let in_use = activity.begin_request();
    let request = request(&head, reader, &activity);
    let RequestHead {
        method,
        uri,
        headers,
        account,
        answer,
        ..
    } = *head;
    drop((uri, headers));

    let response = tokio::select! {
        biased;
        response = handler.answer(&client, request, &activity) => response,
        () = poll_fn(|cx| writer.0.poll_closed(cx)) => return,
    };
    let response = response.map(|content| ResponseBody::new(content, in_use));

    let bytes = head_bytes(response.headers());
    if bytes > HTTP_BUFFER_BYTES_MAX || response.headers().len() > HEADERS_MAX {
        answer.send(Err(Error::HttpProtocolError)).ok();
        return;
    }

    let head = account.charge(|| response_head(&response));
    let length = match has_body(&method, response.status()) {
        true => content_length(&head.headers),
        false => Some(0),
    };
    writer.0.count(bytes);
    answer.send(Ok(head)).ok();

    // The client learns of an error from the reset of the pipe.
    let sending = writer.send(response.into_body(), length, |bytes| activity.sent(bytes));
    sending.await.ok();
    interruption.0 = None;
}

impl Drop for Interruption {
    fn drop(&mut self) {
        if let Some(activity) = &self.0 {
            activity.revoke_body();
        }
    }
}

fn request(head: &RequestHead, reader: PipeReader, activity: &Activity) -> Request {
    let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
    reader.count(path.len() + head_bytes(&head.headers));

    let body = if head.has_body {
        let counted = activity.clone();
        let body = PipeBody(reader).map_frame(move |frame| {
            counted.received(frame.data_ref().map_or(0, |data| data.len()));
            frame
        });
        RequestBody::watch(body, activity)
    } else {
        WasiBody::default()
    };

    let mut request = Request::new(body);
    *request.method_mut() = Method::from_bytes(head.method.as_str().as_bytes()).unwrap_or_default();
    *request.uri_mut() = path.parse().unwrap_or_default();
    *request.headers_mut() = copy_headers(&head.headers);
    request
}

/// Changes the head as hyper would, so that the client gets the same one from every node.
fn response_head(response: &Response<ResponseBody>) -> ResponseHead {
    let mut headers = copy_headers(response.headers());
    if let Ok(date) = HeaderValue::try_from(httpdate::fmt_http_date(SystemTime::now())) {
        headers.entry(DATE).or_insert(date);
    }
    if let Some(length) = response.body().size_hint().exact() {
        headers
            .entry(CONTENT_LENGTH)
            .or_insert_with(|| length.into());
    }

    let status = match response.status() {
        status if status.is_informational() => StatusCode::INTERNAL_SERVER_ERROR,
        status => status,
    };
    ResponseHead { status, headers }
}

/// RFC 9110, section 6.4.1.
pub(super) fn has_body(method: &Method, status: StatusCode) -> bool {
    method != Method::HEAD
        && !status.is_informational()
        && status != StatusCode::NO_CONTENT
        && status != StatusCode::NOT_MODIFIED
}
