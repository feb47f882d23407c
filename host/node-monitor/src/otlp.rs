//! Sends the spans, metrics and logs of a node to a collector, by OTLP over HTTP with Protobuf.
//!
//! Tasks and routes only add to queues of limited size. If the collector is slow or absent, the queues fill, and
//! further records are dropped and counted. The SDK of OpenTelemetry has one resource for a process, but a node
//! speaks for many services. So this module builds the messages itself, from the types of `opentelemetry-proto`.
mod logs;
mod metrics;
mod resource;
mod spans;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use minicloud_core::monitoring::MonitoringSettings;
use minicloud_core::time::Timestamp;
use minicloud_net::Switch;
use minicloud_net::monitor::Interest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceResponse;
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use prost::Message;
use reqwest::Url;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::limits::{
    OTLP_ATTEMPTS_MAX, OTLP_BATCH_DELAY, OTLP_BATCH_MAX, OTLP_FAILURE_MEMORY,
    OTLP_METRICS_INTERVAL, OTLP_RETRY_AFTER_MAX, OTLP_RETRY_DELAY, REFUSAL_NOTICE,
};
use crate::metrics::Metrics;
use crate::post::{Poster, parse_url};
use crate::text::{count, span};
pub use logs::{LogQueue, LogSource};

/// Headers for the collector, such as `authorization=Bearer%20TOKEN`. Commas separate several.
const HEADERS_VARIABLE: &str = "OTEL_EXPORTER_OTLP_HEADERS";

/// The part of a node that exists whether or not the cluster has a collector.
#[derive(Default)]
pub struct Exporter {
    pub logs: LogQueue,
    pub dropped: AtomicU64,
    /// The last failure for traces, metrics and logs, with the time until which it counts.
    problems: Mutex<[Option<(Instant, String)>; 3]>,
    /// The last answer that has rejected a part of a batch, with its time.
    rejection: Mutex<Option<(Instant, String)>>,
}

#[derive(Clone, Copy, strum::Display)]
#[strum(serialize_all = "lowercase")]
enum Signal {
    Traces,
    Metrics,
    Logs,
}

/// The connection to one collector.
struct Collector<'a> {
    exporter: &'a Exporter,
    poster: Poster,
    endpoint: Url,
    switch: &'a Switch,
    hostname: &'a str,
}

/// Checks the URL that a user has given, and returns it in the form that the settings store.
pub fn parse_endpoint(text: &str) -> Result<String, String> {
    let url = parse_url("--otlp-endpoint", text)?;
    if !url.username().is_empty()
        || url.password().is_some()
        || url.query().is_some()
        || url.fragment().is_some()
    {
        return Err(format!(
            "the URL for --otlp-endpoint must have no password and no query, because it is stored without encryption; set {HEADERS_VARIABLE} on the nodes"
        ));
    }

    let base = url.as_str().trim_end_matches('/');
    let bases = ["/v1/traces", "/v1/metrics", "/v1/logs"].map(|path| base.strip_suffix(path));
    Ok(bases
        .into_iter()
        .flatten()
        .next()
        .unwrap_or(base)
        .to_owned())
}

/// Returns what users see who are no administrators. Some collectors have a token in their path.
pub fn without_path(endpoint: &str) -> String {
    Url::parse(endpoint).map_or_else(|_| String::new(), |url| url.origin().ascii_serialization())
}

impl Exporter {
    pub fn problem(&self) -> Option<String> {
        let problems = self.problems.lock();
        let mut recent = problems
            .iter()
            .flatten()
            .filter(|(until, _)| Instant::now() < *until);
        recent.next().map(|(_, problem)| problem.clone())
    }

    /// Says what the collector has recently rejected although it took the rest.
    pub fn rejection(&self) -> Option<String> {
        let rejection = self.rejection.lock();
        let (at, text) = rejection
            .as_ref()
            .filter(|(at, _)| at.elapsed() < REFUSAL_NOTICE)?;
        Some(format!("{} ago, it rejected {text}", span(at.elapsed())))
    }

    /// Sends data until it is dropped. `gather` returns the metrics, and the time at which their counters began.
    pub async fn run<F>(
        &self,
        settings: &MonitoringSettings,
        switch: &Switch,
        hostname: &str,
        gather: impl Fn() -> F,
    ) where
        F: Future<Output = (Metrics, Timestamp)>,
    {
        *self.problems.lock() = Default::default();
        *self.rejection.lock() = None;
        let Some(endpoint) = settings
            .otlp_endpoint
            .as_ref()
            .and_then(|url| Url::parse(url).ok())
        else {
            return;
        };
        let poster = match async { Poster::new(&endpoint, headers()?).await }.await {
            Ok(poster) => poster,
            Err(problem) => loop {
                self.set_problem(Signal::Traces, Some(problem.clone()), Duration::ZERO);
                sleep(OTLP_METRICS_INTERVAL).await;
            },
        };

        let collector = Collector {
            exporter: self,
            poster,
            endpoint,
            switch,
            hostname,
        };
        tokio::join!(
            collector.send_spans(settings.traces_per_second),
            collector.send_metrics(gather),
            collector.send_output(),
            collector.send_access_log(settings),
        );
    }

    /// `pause` is the time until the next attempt.
    fn set_problem(&self, signal: Signal, problem: Option<String>, pause: Duration) {
        let old = &mut self.problems.lock()[signal as usize];
        if let Some(problem) = problem.as_ref().filter(|_| old.is_none()) {
            warn!(%signal, problem, "cannot send data to the collector");
        }
        *old = problem.map(|problem| (Instant::now() + pause + OTLP_FAILURE_MEMORY, problem));
    }

    fn count_dropped(&self, records: u64) {
        self.dropped.fetch_add(records, Ordering::Relaxed);
    }
}

impl Collector<'_> {
    async fn send_spans(&self, traces_per_second: u32) {
        if traces_per_second == 0 {
            return;
        }

        let mut watch = self
            .switch
            .monitor()
            .watch(Interest::Spans { traces_per_second });
        loop {
            let mut records = vec![watch.next().await];
            sleep(OTLP_BATCH_DELAY).await;
            records.extend(watch.take(OTLP_BATCH_MAX));

            let (routes, hostname, count) = (
                self.switch.routes(),
                self.hostname.to_owned(),
                records.len(),
            );
            self.send(Signal::Traces, count, move || {
                spans::request(&records, &routes, &hostname)
            })
            .await;
            self.exporter.count_dropped(watch.take_missed());
        }
    }

    async fn send_metrics<F: Future<Output = (Metrics, Timestamp)>>(&self, gather: impl Fn() -> F) {
        loop {
            let ((metrics, started), hostname) = (gather().await, self.hostname.to_owned());
            self.send(Signal::Metrics, 0, move || {
                metrics::request(&metrics, started, &hostname)
            })
            .await;
            sleep(OTLP_METRICS_INTERVAL).await;
        }
    }

    async fn send_output(&self) {
        let reader = self.exporter.logs.open();
        loop {
            reader.wait().await;
            sleep(OTLP_BATCH_DELAY).await;

            let ((lines, missed), hostname) = (reader.take(), self.hostname.to_owned());
            self.exporter.count_dropped(missed);
            self.send(Signal::Logs, lines.len(), move || {
                logs::of_output(lines, &hostname)
            })
            .await;
        }
    }

    async fn send_access_log(&self, settings: &MonitoringSettings) {
        if !settings.access_log {
            return;
        }

        let mut watch = self.switch.monitor().watch(Interest::Routes);
        loop {
            let mut records = vec![watch.next().await];
            sleep(OTLP_BATCH_DELAY).await;
            records.extend(watch.take(OTLP_BATCH_MAX));

            let (routes, hostname, count) = (
                self.switch.routes(),
                self.hostname.to_owned(),
                records.len(),
            );
            self.send(Signal::Logs, count, move || {
                logs::of_routes(&records, &routes, &hostname)
            })
            .await;
            self.exporter.count_dropped(watch.take_missed());
        }
    }

    /// Builds the message on another thread, because this one also runs Raft.
    async fn send<M: Message>(
        &self,
        signal: Signal,
        records: usize,
        build: impl FnOnce() -> M + Send + 'static,
    ) {
        let body = tokio::task::spawn_blocking(|| Bytes::from(build().encode_to_vec())).await;
        let (body, mut url) = (body.unwrap_or_default(), self.endpoint.clone());
        url.set_path(&format!(
            "{}/v1/{signal}",
            self.endpoint.path().trim_end_matches('/')
        ));

        for attempt in 1..=OTLP_ATTEMPTS_MAX {
            let answer = self
                .poster
                .exchange(&url, "application/x-protobuf", body.clone())
                .await;
            let failure = match answer {
                Ok(answer) => {
                    self.note_rejection(signal, &answer);
                    return self.exporter.set_problem(signal, None, Duration::ZERO);
                }
                Err(failure) => failure,
            };

            // Many servers take only one signal, as Jaeger takes only traces.
            let is_unwanted = failure.status == Some(404) && !matches!(signal, Signal::Traces);
            let is_temporary = matches!(failure.status, None | Some(429 | 502..=504));
            let backoff =
                (attempt < OTLP_ATTEMPTS_MAX).then(|| OTLP_RETRY_DELAY * (1 << (attempt - 1)));
            let pause = backoff.max(failure.retry_after).filter(|_| is_temporary);
            let pause = pause.unwrap_or_default().min(OTLP_RETRY_AFTER_MAX);

            self.exporter
                .set_problem(signal, (!is_unwanted).then_some(failure.reason), pause);
            if !is_temporary {
                break;
            }
            sleep(pause).await;
        }
        self.exporter.count_dropped(records as u64);
    }

    /// The responses for all three signals have the same fields. Rejected records must not be sent again.
    fn note_rejection(&self, signal: Signal, answer: &[u8]) {
        let response = ExportTraceServiceResponse::decode(answer).unwrap_or_default();
        let partial = response.partial_success.unwrap_or_default();
        let Ok(rejected @ 1..) = u32::try_from(partial.rejected_spans) else {
            return;
        };

        let noun = match signal {
            Signal::Traces => "span",
            Signal::Metrics => "data point",
            Signal::Logs => "log line",
        };
        if !matches!(signal, Signal::Metrics) {
            self.exporter.count_dropped(rejected.into());
        }
        let reason = self.poster.quoted(&self.endpoint, &partial.error_message);
        let text = format!("{}{reason}", count(rejected as usize, noun));
        *self.exporter.rejection.lock() = Some((Instant::now(), text));
    }
}

fn headers() -> Result<HeaderMap, String> {
    let text = std::env::var(HEADERS_VARIABLE).unwrap_or_default();
    parse_headers(&text).ok_or_else(|| {
        format!("invalid {HEADERS_VARIABLE}: use NAME=VALUE, with commas between several")
    })
}

fn parse_headers(text: &str) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for pair in text.split(',').filter(|pair| !pair.trim().is_empty()) {
        let (name, value) = pair.split_once('=')?;
        let mut value =
            HeaderValue::from_bytes(&Vec::from_iter(percent_decode_str(value.trim()))).ok()?;
        value.set_sensitive(true);
        headers
            .try_append(HeaderName::try_from(name.trim()).ok()?, value)
            .ok()?;
    }
    Some(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_a_base_without_secrets() {
        for text in [
            "http://otel:4318",
            " HTTP://otel:4318/\r\n",
            "http://otel:4318/v1/traces",
        ] {
            assert_eq!(parse_endpoint(text).unwrap(), "http://otel:4318");
        }
        for text in [
            "otel:4318",
            "grpc://otel",
            "http://",
            "http://a:secret@otel",
            "http://otel?secret",
        ] {
            assert!(
                !parse_endpoint(text).unwrap_err().contains("secret"),
                "{text}"
            );
        }
    }

    #[test]
    fn headers_have_the_format_of_opentelemetry() {
        let headers = parse_headers("Authorization=Basic%20YQ==, x-team = a,").unwrap();
        assert_eq!(headers["authorization"], "Basic YQ==");
        assert_eq!(headers["x-team"], "a");
        assert_eq!(parse_headers("token").or(parse_headers("a=b%0Ac")), None);
    }
}
