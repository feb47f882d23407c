//! Answers one request: admits it, passes it to an instance, and limits the time until the response begins.
//!
//! WASI has no field for the address of a client, so the handler appends it to the header that proxies use.
use std::net::IpAddr;
use std::sync::Arc;

use http::header::HOST;
use http::{HeaderMap, HeaderName, HeaderValue, Response};
use minicloud_net::client_of;
use tokio::sync::watch;
use wasmtime_wasi_http::handler::Request;

use super::activity::Activity;
use super::refusal::Refusal;
use super::response_body::Content;
use crate::admission::Admission;
use crate::instance::Instances;
use crate::store::TaskContext;

/// The origin of a request: the addresses that the client claims, followed by its real address.
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// What the connections of a task share.
pub struct Handler {
    pub context: Arc<TaskContext>,
    pub admission: Arc<Admission>,
    pub instances: Instances,
    pub draining: watch::Receiver<bool>,
}

impl Handler {
    /// Dropping the future cancels the request.
    pub async fn answer(
        &self,
        client: IpAddr,
        request: Request,
        activity: &Activity,
    ) -> Response<Content> {
        match self.answer_by_guest(client, request, activity).await {
            Ok(response) => response,
            Err(refusal) => refusal.response(),
        }
    }

    async fn answer_by_guest(
        &self,
        client: IpAddr,
        mut request: Request,
        activity: &Activity,
    ) -> Result<Response<Content>, Refusal> {
        append_client(request.headers_mut(), client);
        let request = with_authority(request, &self.context.spec.hostname)?;

        let permit = self.admission.enter(client_of(client)).await;
        let permit = Arc::new(permit.map_err(|_| Refusal::QueueFull)?);

        let answering = self.instances.answer(request, permit.clone());
        let response = match self.context.spec.request_timeout {
            None => answering.await,
            Some(timeout) => tokio::select! {
                biased;
                response = answering => response,
                () = activity.guest_has_stalled(timeout) => {
                    self.context.log_error(&format!(
                        "minicloud: a request got no response within {timeout:?}; if it needs longer, raise --request-timeout"
                    ));
                    activity.revoke_body();
                    return Err(Refusal::Timeout(timeout));
                }
            },
        };

        let permit = Some(permit);
        let response = response.map_err(Refusal::Instance)?;
        Ok(response.map(|body| Content::Guest { body, permit }))
    }
}

fn append_client(headers: &mut HeaderMap, client: IpAddr) {
    let mut addresses = Vec::new();
    for claimed in headers.get_all(FORWARDED_FOR) {
        addresses.extend_from_slice(claimed.as_bytes());
        addresses.extend_from_slice(b", ");
    }
    addresses.extend_from_slice(client.to_string().as_bytes());
    let addresses = HeaderValue::from_bytes(&addresses)
        .expect("header values and an address make a header value");
    headers.insert(FORWARDED_FOR, addresses);
}

/// Guests see an absolute URI. A client that names no host means this task.
fn with_authority(request: Request, hostname: &str) -> Result<Request, Refusal> {
    let (mut parts, body) = request.into_parts();
    let mut uri = parts.uri.into_parts();
    if uri.authority.is_none() {
        let host = match parts.headers.get(HOST) {
            Some(host) => host.as_bytes(),
            None => hostname.as_bytes(),
        };
        uri.authority = Some(host.try_into().map_err(|_| Refusal::BadRequest)?);
    }
    uri.scheme = Some(http::uri::Scheme::HTTP);
    uri.path_and_query
        .get_or_insert(http::uri::PathAndQuery::from_static("/"));
    parts.uri = http::Uri::from_parts(uri).map_err(|_| Refusal::BadRequest)?;
    Ok(http::Request::from_parts(parts, body))
}
