//! Answers one request: admits it, passes it to an instance, and limits the time until the response begins.
use std::sync::Arc;
use std::time::Duration;

use http::Response;
use http::header::HOST;
use http::uri::Scheme;
use http_body::Body;
use minicloud_net::monitor::{Cause, Observation};
use minicloud_net::{Accepted, client_of};
use tokio::sync::watch;
use wasmtime_wasi_http::handler::Request;

use super::activity::Activity;
use super::client::Client;
use super::refusal::Refusal;
use super::response_body::Content;
use super::uploads::Uploads;
use crate::guest::store::TaskContext;
use crate::http::admission::Admission;
use crate::http::instance::Instances;
use crate::limits::{HTTP_IDLE_TIMEOUT, HTTP_IDLE_TIMEOUT_MIN, HTTP_POOL_IDLE_MAX};

/// What the connections of a task share.
pub(super) struct Handler {
    pub context: Arc<TaskContext>,
    pub admission: Arc<Admission>,
    pub instances: Instances,
    /// Only for instances that are reused, and handle one request at a time.
    pub uploads: Option<Uploads>,
    pub draining: watch::Receiver<bool>,
}

impl Handler {
    /// Dropping the future cancels the request.
    pub(super) async fn answer(
        &self,
        client: &Client,
        mut request: Request,
        activity: &Activity,
    ) -> Response<Content> {
        let measured = client.measured.as_ref().map(|(meter, point)| {
            let mut observation = self.context.net.monitor().observe(&mut request, || *point);
            observation.count_in(meter.clone());
            observation
        });
        let answer = measured
            .as_ref()
            .and_then(|_| self.context.net.begin_answer());

        let answering = self.answer_by_guest(client, request, activity, measured.as_ref());
        let answered = answering.await;
        let cause = answered.as_ref().err().and_then(Refusal::cause);
        let response = answered.unwrap_or_else(Refusal::response);
        if let Some(observation) = measured {
            if response.status().is_server_error() {
                let (cause, status) = (cause.unwrap_or(Cause::Failed), response.status());
                self.context.net.refusals().count(cause, status.as_str());
            }
            observation.finish(Some(response.status()));
        }
        if let Some(answer) = answer {
            answer.finish(response.status());
        }
        response
    }

    /// Returns how long a connection stays open without a request. It would otherwise keep its task awake for
    /// much longer than a short idle timeout.
    pub(super) fn keep_alive(&self, connection: &Accepted) -> Duration {
        // The client must give up the connection first, or its next request could meet the close.
        let least = match connection.routed() {
            Some(_) => HTTP_IDLE_TIMEOUT_MIN,
            None => HTTP_IDLE_TIMEOUT_MIN + HTTP_POOL_IDLE_MAX,
        };
        let of_task = self.context.spec.settings.idle_timeout();
        of_task.map_or(HTTP_IDLE_TIMEOUT, |timeout| {
            timeout.clamp(least, HTTP_IDLE_TIMEOUT)
        })
    }

    /// Returns the number of requests that wait for a permit, or for room for their instances.
    pub(super) fn requests_waiting(&self) -> usize {
        let queued = self.admission.counts().queued as usize;
        match &self.instances {
            Instances::Kept(_) | Instances::Pooled(_) => queued,
            Instances::Fresh(instances) => queued + instances.requests_without_room(),
        }
    }

    async fn answer_by_guest(
        &self,
        client: &Client,
        mut request: Request,
        activity: &Activity,
        measured: Option<&Observation>,
    ) -> Result<Response<Content>, Refusal> {
        let address = client.identify(request.headers_mut());
        let mut request = with_authority(request, client.scheme(), &self.context.spec.hostname)?;
        if let Some(uploads) = &self.uploads
            && !request.body().is_end_stream()
        {
            let body = std::mem::take(request.body_mut());
            *request.body_mut() = Box::pin(uploads.receive(body)).await;
        }

        let permit = self.admission.enter(client_of(address)).await;
        let permit = Arc::new(permit.map_err(|_| Refusal::QueueFull)?);
        if let Some(observation) = measured.filter(|_| permit.has_waited()) {
            observation.end_queueing();
        }

        let answering = self.instances.answer(request, permit.clone());
        let response = match self.context.request_timeout() {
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

/// Guests see an absolute URI. A client that names no host means this task.
fn with_authority(request: Request, scheme: Scheme, hostname: &str) -> Result<Request, Refusal> {
    let (mut parts, body) = request.into_parts();
    let mut uri = parts.uri.into_parts();
    if uri.authority.is_none() {
        let host = match parts.headers.get(HOST) {
            Some(host) => host.as_bytes(),
            None => hostname.as_bytes(),
        };
        uri.authority = Some(host.try_into().map_err(|_| Refusal::BadRequest)?);
    }
    uri.scheme = Some(scheme);
    uri.path_and_query
        .get_or_insert(http::uri::PathAndQuery::from_static("/"));
    parts.uri = http::Uri::from_parts(uri).map_err(|_| Refusal::BadRequest)?;
    Ok(http::Request::from_parts(parts, body))
}
