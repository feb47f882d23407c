//! Queues the output of tasks, and turns it and the access log into log records.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use minicloud_core::id::TaskId;
use minicloud_core::task::LogStream;
use minicloud_core::view::Routes;
use minicloud_heap::Account;
use minicloud_net::monitor::RequestRecord;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::common::v1::AnyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs};
use opentelemetry_semantic_conventions::attribute::LOG_IOSTREAM;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::resource::{Producer, of_request, scope, text};
use crate::access_log;
use crate::limits::{OTLP_BATCH_MAX, OTLP_LOG_BYTES_MAX};

/// The lines that wait for the collector. It takes none while there is no collector.
#[derive(Default)]
pub struct LogQueue {
    is_open: AtomicBool,
    waiting: Mutex<Waiting>,
    filled: Notify,
    /// A slow collector must not make a task exceed its memory limit.
    account: Account,
}

#[derive(Default)]
struct Waiting {
    lines: Vec<Line>,
    bytes: usize,
    missed: u64,
}

/// The task that writes a line.
pub struct LogSource(Arc<Producer>);

pub(super) struct Line {
    producer: Arc<Producer>,
    at: SystemTime,
    stream: LogStream,
    text: String,
}

/// Keeps the queue open until it is dropped.
pub(super) struct Reader<'a>(&'a LogQueue);

impl LogSource {
    pub fn new(service: Option<String>, task: TaskId) -> LogSource {
        LogSource(Arc::new(Producer {
            service,
            task: Some(task),
        }))
    }
}

impl LogQueue {
    /// `output` consists of whole lines. This never waits for the collector.
    pub fn push(&self, source: &LogSource, stream: LogStream, output: &[u8]) {
        if !self.is_open.load(Ordering::Relaxed) {
            return;
        }

        self.account.charge(|| {
            let mut waiting = self.waiting.lock();
            for text in String::from_utf8_lossy(output).lines() {
                if waiting.lines.len() >= OTLP_BATCH_MAX
                    || waiting.bytes + text.len() > OTLP_LOG_BYTES_MAX
                {
                    waiting.missed += 1;
                    continue;
                }
                waiting.bytes += text.len();
                let (producer, at) = (source.0.clone(), SystemTime::now());
                waiting.lines.push(Line {
                    producer,
                    at,
                    stream,
                    text: text.to_owned(),
                });
            }
        });
        self.filled.notify_one();
    }

    pub(super) fn open(&self) -> Reader<'_> {
        self.is_open.store(true, Ordering::Relaxed);
        Reader(self)
    }
}

impl Reader<'_> {
    pub(super) async fn wait(&self) {
        while self.0.waiting.lock().lines.is_empty() {
            self.0.filled.notified().await;
        }
    }

    /// Also returns the number of lines that had no room.
    pub(super) fn take(&self) -> (Vec<Line>, u64) {
        let waiting = std::mem::take(&mut *self.0.waiting.lock());
        (waiting.lines, waiting.missed)
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        self.0.is_open.store(false, Ordering::Relaxed);
        self.take();
    }
}

pub(super) fn of_output(lines: Vec<Line>, hostname: &str) -> ExportLogsServiceRequest {
    let mut by_producer: BTreeMap<Arc<Producer>, Vec<LogRecord>> = BTreeMap::new();
    for line in lines {
        let stream = if line.stream == LogStream::Stdout {
            "stdout"
        } else {
            "stderr"
        };
        let at = line.at.duration_since(UNIX_EPOCH).unwrap_or_default();
        let mut record = record(at.as_nanos() as u64, line.text);
        record.attributes = vec![text(LOG_IOSTREAM, stream)];
        by_producer.entry(line.producer).or_default().push(record);
    }

    let resources = by_producer
        .into_iter()
        .map(|(producer, records)| resource_logs(&producer, records, hostname));
    ExportLogsServiceRequest {
        resource_logs: resources.collect(),
    }
}

pub(super) fn of_routes(
    requests: &[Arc<RequestRecord>],
    routes: &Routes,
    hostname: &str,
) -> ExportLogsServiceRequest {
    let records = requests.iter().map(|request| LogRecord {
        event_name: "minicloud.access".to_owned(),
        attributes: of_request(request),
        trace_id: request.span.iter().flat_map(|span| span.trace).collect(),
        span_id: request
            .span
            .iter()
            .flat_map(|span| span.id.to_be_bytes())
            .collect(),
        ..record(
            request.began_us * 1_000,
            access_log::entry(request, routes).to_string(),
        )
    });
    let logs = resource_logs(&Producer::default(), records.collect(), hostname);
    ExportLogsServiceRequest {
        resource_logs: vec![logs],
    }
}

fn record(at_ns: u64, text: String) -> LogRecord {
    LogRecord {
        time_unix_nano: at_ns,
        observed_time_unix_nano: at_ns,
        body: Some(AnyValue {
            value: Some(Value::StringValue(text)),
        }),
        ..LogRecord::default()
    }
}

fn resource_logs(producer: &Producer, log_records: Vec<LogRecord>, hostname: &str) -> ResourceLogs {
    ResourceLogs {
        resource: producer.resource(hostname),
        scope_logs: vec![ScopeLogs {
            scope: scope(),
            log_records,
            ..ScopeLogs::default()
        }],
        ..ResourceLogs::default()
    }
}
