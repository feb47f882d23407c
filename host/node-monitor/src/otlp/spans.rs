//! Turns requests into spans.
use std::collections::BTreeMap;
use std::sync::Arc;

use minicloud_core::id::ServiceId;
use minicloud_core::view::Routes;
use minicloud_net::monitor::{RequestRecord, Side};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span, Status};

use super::resource::{Producer, error_type, known_method, of_request, scope};

pub(super) fn request(
    records: &[Arc<RequestRecord>],
    routes: &Routes,
    hostname: &str,
) -> ExportTraceServiceRequest {
    let mut by_producer: BTreeMap<Producer, Vec<Span>> = BTreeMap::new();
    for record in records {
        let service = record.service.filter(|_| record.side != Side::Route);
        let name = |id: ServiceId| {
            routes
                .services
                .get(&id)
                .map_or_else(|| id.to_string(), |service| service.name.clone())
        };
        let producer = Producer {
            service: service.map(name),
            task: record.task,
        };
        by_producer
            .entry(producer)
            .or_default()
            .extend(span(record));
    }

    let resources = by_producer
        .into_iter()
        .map(|(producer, spans)| ResourceSpans {
            resource: producer.resource(hostname),
            scope_spans: vec![ScopeSpans {
                scope: scope(),
                spans,
                ..ScopeSpans::default()
            }],
            ..ResourceSpans::default()
        });
    ExportTraceServiceRequest {
        resource_spans: resources.collect(),
    }
}

/// The conventions forbid the path in the name, because the number of names must stay small.
fn span(record: &RequestRecord) -> Option<Span> {
    let ids = record.span?;
    let kind = if record.side == Side::Caller {
        SpanKind::Client
    } else {
        SpanKind::Server
    };
    Some(Span {
        trace_id: ids.trace.into(),
        span_id: ids.id.to_be_bytes().into(),
        parent_span_id: ids.parent.iter().flat_map(|id| id.to_be_bytes()).collect(),
        name: known_method(record).unwrap_or("HTTP").to_owned(),
        kind: kind.into(),
        start_time_unix_nano: record.began_us * 1_000,
        end_time_unix_nano: (record.began_us + record.duration_us) * 1_000,
        attributes: of_request(record),
        status: error_type(record).map(|_| Status {
            code: StatusCode::Error.into(),
            ..Status::default()
        }),
        ..Span::default()
    })
}
