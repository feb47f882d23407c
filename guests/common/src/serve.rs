//! Converts a [`Reply`] to a WASI response and writes the access log.

use crate::reply::Reply;
use crate::{clock, log};
use wasip3::http::types::{ErrorCode, Fields, Method, Request, Response};
use wasip3::{spawn_local, wit_future, wit_stream};

/// The status of a new WASI response.
const DEFAULT_STATUS: u16 = 200;

/// The parts of a request that are needed after the request itself is consumed.
#[derive(Debug, Clone)]
pub struct RequestLine {
    pub method: String,
    /// The path with its query.
    pub path: String,
    /// The address of the client, as reported by the host.
    pub client: Option<String>,
}

impl RequestLine {
    pub fn of(request: &Request) -> Self {
        let path = request.get_path_with_query().unwrap_or_default();
        let path = if path.is_empty() {
            "/".to_owned()
        } else {
            path
        };

        Self {
            method: method_name(request.get_method()),
            path,
            client: client(request),
        }
    }

    /// The method to handle. `HEAD` is handled as `GET`, and [`respond`] omits the body.
    pub fn effective_method(&self) -> &str {
        if self.is_head() { "GET" } else { &self.method }
    }

    /// The path without its query.
    pub fn resource(&self) -> &str {
        self.path
            .split_once('?')
            .map_or(&self.path, |(path, _)| path)
    }

    /// Writes the access log line for a response with this status and length.
    pub fn log(&self, status: u16, bytes: usize) {
        log::access(log::Access {
            unix_seconds: clock::unix_seconds(),
            client: self.client.as_deref(),
            method: &self.method,
            path: &self.path,
            status,
            bytes,
        });
    }

    fn is_head(&self) -> bool {
        self.method == "HEAD"
    }
}

/// The last address in `X-Forwarded-For`.
///
/// The host appends this address. The client can forge all addresses before it.
fn client(request: &Request) -> Option<String> {
    let value = request.get_headers().get("x-forwarded-for").pop()?;
    let list = String::from_utf8(value).ok()?;
    list.rsplit(',').next().map(|last| last.trim().to_owned())
}

/// Creates the response to a request. The access log line is written after the body is sent.
///
/// The response to `HEAD` has no body, but `Content-Length` is the length that `GET` would return.
pub fn respond(line: &RequestLine, reply: Reply) -> Result<Response, ErrorCode> {
    let fields = fields(&reply)?;
    let body = if line.is_head() {
        Vec::new()
    } else {
        reply.body.into_owned()
    };
    let bytes = body.len();

    let (writer, contents) = if body.is_empty() {
        (None, None)
    } else {
        let (writer, reader) = wit_stream::new();
        (Some(writer), Some(reader))
    };
    let (trailers_writer, trailers) = wit_future::new(|| Ok(None));
    let (response, _sent) = Response::new(fields, contents, trailers);
    if reply.status != DEFAULT_STATUS {
        response
            .set_status_code(reply.status)
            .map_err(|()| internal("status code"))?;
    }

    let line = line.clone();
    spawn_local(async move {
        if let Some(mut writer) = writer {
            // If the client has disconnected, the rest of the body is dropped.
            writer.write_all(body).await;
        }

        // The host is reading by now, so this needs no further call into the component.
        drop(trailers_writer.write(Ok(None)).await);

        line.log(reply.status, bytes);
    });

    Ok(response)
}

fn fields(reply: &Reply) -> Result<Fields, ErrorCode> {
    let mut entries = Vec::new();
    // The Content-Length of a 304 response is that of the body in the client's cache (RFC 9110,
    // 8.6). It is not known here.
    if reply.status != 304 {
        let length = reply.body.len().to_string();
        entries.push(("content-length".to_owned(), length.into_bytes()));
    }
    for (name, value) in &reply.headers {
        entries.push(((*name).to_owned(), value.clone().into_bytes()));
    }

    Fields::from_list(&entries).map_err(|error| internal(&format!("{error:?}")))
}

fn internal(reason: &str) -> ErrorCode {
    ErrorCode::InternalError(Some(reason.to_owned()))
}

fn method_name(method: Method) -> String {
    let name = match method {
        Method::Get => "GET",
        Method::Head => "HEAD",
        Method::Post => "POST",
        Method::Put => "PUT",
        Method::Delete => "DELETE",
        Method::Connect => "CONNECT",
        Method::Options => "OPTIONS",
        Method::Trace => "TRACE",
        Method::Patch => "PATCH",
        Method::Other(name) => return name,
    };
    name.to_owned()
}
