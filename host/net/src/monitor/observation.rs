//! Measures one HTTP request, from its arrival until its response begins.
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use http::header::HOST;
use http::{HeaderMap, Request, StatusCode};
use minicloud_core::id::{ServiceId, TaskId};
use percent_encoding::{CONTROLS, percent_encode};
use serde::{Deserialize, Serialize};

use super::meter::micros;
use super::{Interest, Meter, Monitor, Span, TraceContext};
use crate::limits::RECORD_TEXT_BYTES_MAX;

/// Where a request is measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Side {
    /// At the task that answers it.
    #[default]
    Task,
    /// The same, after a route has passed it on.
    TaskOfRoute,
    Route,
    /// At the task that sends it.
    Caller,
}

/// What the place of a measurement knows about a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Point {
    pub side: Side,
    /// The service and the task that measure the request.
    pub service: Option<ServiceId>,
    pub task: Option<TaskId>,
    pub client: Option<IpAddr>,
    /// Whether the other end is outside the cluster. Such a client cannot make the node record more traces, and
    /// such a server learns nothing about them.
    pub is_outside: bool,
    /// The request on whose behalf a task sends this one.
    pub parent: Option<TraceContext>,
}

/// One request that has got its response. It never contains the query.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RequestRecord {
    pub side: Side,
    pub service: Option<ServiceId>,
    pub task: Option<TaskId>,
    pub client: Option<IpAddr>,
    /// Empty if the protocol is unknown, like the host and the path.
    pub method: String,
    pub host: String,
    pub path: String,
    /// `None` if there was no response.
    pub status: Option<u16>,
    /// Since 1970.
    pub began_us: u64,
    pub duration_us: u64,
    pub span: Option<Span>,
}

/// A request in progress. It counts when this is dropped, as an error if its client has left without a response.
pub struct Observation {
    began: Instant,
    meter: Option<Arc<Meter>>,
    status: Option<StatusCode>,
    watched: Option<Box<(Monitor, RequestRecord)>>,
}

impl Monitor {
    /// Begins a measurement. While traces are on, this sets the header `traceparent`.
    pub fn observe<B>(
        &self,
        request: &mut Request<B>,
        point: impl FnOnce() -> Point,
    ) -> Observation {
        let watched = self.is_watched().then(|| self.record(request, point()));
        Observation {
            began: Instant::now(),
            meter: None,
            status: None,
            watched: watched.flatten(),
        }
    }

    /// Returns the trace of a request that [`Monitor::observe`] has seen.
    pub fn trace_of(&self, headers: &HeaderMap) -> Option<TraceContext> {
        self.is_watched().then(|| TraceContext::read(headers))?
    }

    fn record<B>(
        &self,
        request: &mut Request<B>,
        point: Point,
    ) -> Option<Box<(Monitor, RequestRecord)>> {
        let span = self.span(request.headers_mut(), point);
        if span.is_none() && !self.is_wanted(point) {
            return None;
        }

        let host = request
            .headers()
            .get(HOST)
            .and_then(|host| host.to_str().ok());
        let host = request
            .uri()
            .authority()
            .map(|named| named.as_str())
            .or(host);
        // A URL can contain a password.
        let host = host.and_then(|host| host.split('?').next()?.rsplit('@').next());
        self.0.account.charge(|| {
            let record = RequestRecord {
                method: shortened(request.method().as_str()),
                host: shortened(host.unwrap_or_default()),
                path: shortened(request.uri().path()),
                span,
                ..RequestRecord::at(point)
            };
            Some(Box::new((self.clone(), record)))
        })
    }

    /// A trace that is not recorded gets a header too, so that the next task does not start another one.
    fn span(&self, headers: &mut HeaderMap, point: Point) -> Option<Span> {
        let watchers = self.0.watchers.load();
        let (watcher, rate) = watchers.iter().find_map(|watcher| match watcher.interest {
            Interest::Spans { traces_per_second } => Some((watcher, traces_per_second)),
            _ => None,
        })?;

        let parent = TraceContext::read(headers).or(point.parent);
        let is_caller = point.side == Side::Caller;
        let is_sampled = match parent {
            Some(parent) if is_caller || !point.is_outside => parent.is_sampled,
            _ => parent.is_none_or(|parent| parent.is_sampled) && watcher.allows(rate),
        };
        let own = TraceContext {
            trace: parent.map_or_else(|| rand::random::<u128>().max(1), |parent| parent.trace),
            span: rand::random::<u64>().max(1),
            is_sampled,
        };

        if !(is_caller && point.is_outside) {
            own.write(headers);
        }
        is_sampled.then(|| Span {
            trace: own.trace.to_be_bytes(),
            id: own.span,
            parent: parent.map(|parent| parent.span),
        })
    }
}

impl Observation {
    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Sets what a route learns only later.
    pub fn identify(&mut self, client: IpAddr, service: Option<ServiceId>) {
        if let Some(watched) = &mut self.watched {
            (watched.1.client, watched.1.service) = (Some(client), service);
        }
    }

    pub fn count_in(&mut self, meter: Arc<Meter>) {
        self.meter = Some(meter);
    }

    /// Counts the time so far as the wait for a task.
    pub fn end_queueing(&self) {
        if let Some(meter) = &self.meter {
            meter.count_queued(self.elapsed());
        }
    }

    /// `status` is `None` if there was no response.
    pub fn finish(mut self, status: Option<StatusCode>) {
        self.status = status;
    }
}

impl Drop for Observation {
    fn drop(&mut self) {
        let duration = self.elapsed();
        match (&self.meter, self.status) {
            (Some(meter), Some(status)) if !status.is_server_error() => meter.count(duration),
            (Some(meter), _) => meter.count_error(duration),
            (None, _) => {}
        }

        if let Some(watched) = self.watched.take() {
            let (monitor, mut record) = *watched;
            record.status = self.status.map(|status| status.as_u16());
            monitor.publish(record.ended_after(duration));
        }
    }
}

impl RequestRecord {
    pub(super) fn at(point: Point) -> RequestRecord {
        RequestRecord {
            side: point.side,
            service: point.service,
            task: point.task,
            client: point.client,
            ..RequestRecord::default()
        }
    }

    pub(super) fn ended_after(mut self, duration: Duration) -> RequestRecord {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        self.began_us = micros(now.unwrap_or_default().saturating_sub(duration));
        self.duration_us = micros(duration);
        self
    }
}

/// The result is printable ASCII, so it is safe in a file and on a terminal.
pub(super) fn shortened(text: impl AsRef<[u8]>) -> String {
    let text = text.as_ref();
    let bytes = &text[..text.len().min(RECORD_TEXT_BYTES_MAX)];
    let mut text = percent_encode(bytes, CONTROLS).to_string();
    text.truncate(RECORD_TEXT_BYTES_MAX);
    text
}
