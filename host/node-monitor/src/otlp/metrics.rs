//! Turns the metrics of a node into those of OTLP, with the names and units of its conventions.
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use minicloud_core::time::Timestamp;
use minicloud_net::monitor::Counts;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::{
    AggregationTemporality, Gauge, Histogram, HistogramDataPoint, Metric, NumberDataPoint,
    ResourceMetrics, ScopeMetrics, Sum, number_data_point,
};
use opentelemetry_semantic_conventions::{attribute, metric as standard};

use super::resource::{Producer, scope, text};
use crate::metrics::{Family, Labels, Metrics, SERVICE, Value, cumulative};

/// The start of the counters and the current time, in nanoseconds since 1970.
type Period = (u64, u64);

pub(super) fn request(
    metrics: &Metrics,
    started: Timestamp,
    hostname: &str,
) -> ExportMetricsServiceRequest {
    let now = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    let period = (started.0.saturating_mul(1_000_000), now.as_nanos() as u64);

    let mut by_producer: BTreeMap<Producer, Vec<Metric>> = BTreeMap::new();
    for family in &metrics.families {
        let mut by_service: BTreeMap<Option<String>, Vec<_>> = BTreeMap::new();
        for (labels, value) in &family.points {
            let service = labels
                .iter()
                .find(|(key, _)| *key == SERVICE)
                .map(|(_, name)| name.clone());
            by_service
                .entry(service)
                .or_default()
                .push((attributes(labels), value));
        }
        for (service, points) in by_service {
            let producer = Producer {
                service,
                task: None,
            };
            by_producer
                .entry(producer)
                .or_default()
                .push(metric(family, points, period));
        }
    }

    let resources = by_producer
        .into_iter()
        .map(|(producer, metrics)| ResourceMetrics {
            resource: producer.resource(hostname),
            scope_metrics: vec![ScopeMetrics {
                scope: scope(),
                metrics,
                ..ScopeMetrics::default()
            }],
            ..ResourceMetrics::default()
        });
    ExportMetricsServiceRequest {
        resource_metrics: resources.collect(),
    }
}

fn metric(family: &Family, points: Vec<(Vec<KeyValue>, &Value)>, period: Period) -> Metric {
    let (mut numbers, mut histograms) = (Vec::new(), Vec::new());
    for (attributes, value) in points {
        match value {
            Value::Durations(counts) => histograms.push(histogram(attributes, counts, period)),
            Value::Number(number) => numbers.push(NumberDataPoint {
                attributes,
                start_time_unix_nano: period.0,
                time_unix_nano: period.1,
                value: Some(number_data_point::Value::AsDouble(*number)),
                ..NumberDataPoint::default()
            }),
        }
    }

    let aggregation_temporality = AggregationTemporality::Cumulative.into();
    let data = if !histograms.is_empty() {
        Data::Histogram(Histogram {
            data_points: histograms,
            aggregation_temporality,
        })
    } else if family.is_counter() {
        Data::Sum(Sum {
            data_points: numbers,
            aggregation_temporality,
            is_monotonic: true,
        })
    } else {
        Data::Gauge(Gauge {
            data_points: numbers,
        })
    };

    let (name, unit) = name_and_unit(family.name);
    Metric {
        name,
        description: family.help.to_owned(),
        unit: unit.to_owned(),
        data: Some(data),
        ..Metric::default()
    }
}

fn histogram(attributes: Vec<KeyValue>, counts: &Counts, period: Period) -> HistogramDataPoint {
    let (explicit_bounds, mut totals): (Vec<_>, Vec<_>) = cumulative(counts).unzip();
    totals.insert(0, 0);
    totals.push(counts.requests());

    HistogramDataPoint {
        attributes,
        start_time_unix_nano: period.0,
        time_unix_nano: period.1,
        count: counts.requests(),
        sum: Some(counts.duration_us as f64 / 1e6),
        bucket_counts: totals.windows(2).map(|pair| pair[1] - pair[0]).collect(),
        explicit_bounds,
        ..HistogramDataPoint::default()
    }
}

/// `service_sent_bytes_total` becomes `minicloud.service.sent`, with the unit `By`.
fn name_and_unit(name: &str) -> (String, &'static str) {
    let name = name.trim_end_matches("_total");
    let (name, unit) = match (name.strip_suffix("_seconds"), name.strip_suffix("_bytes")) {
        (Some(name), _) => (name, "s"),
        (_, Some(name)) => (name, "By"),
        _ => (name, ""),
    };

    let name = match name {
        "request_duration" => standard::HTTP_SERVER_REQUEST_DURATION.to_owned(),
        "call_duration" => standard::HTTP_CLIENT_REQUEST_DURATION.to_owned(),
        name => format!("minicloud.{}", name.replacen('_', ".", 1)),
    };
    (name, unit)
}

fn attributes(labels: &Labels) -> Vec<KeyValue> {
    let labels = labels.iter().filter(|(key, _)| *key != SERVICE);
    let named = labels.map(|(key, value)| match *key {
        "target" => text(attribute::SERVER_ADDRESS, value),
        key => text(&format!("minicloud.{key}"), value),
    });
    named.collect()
}
