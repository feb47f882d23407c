//! The text format of Prometheus.
use prometheus::TextEncoder;
use prometheus::proto::{
    Bucket, Counter, Gauge, Histogram, LabelPair, Metric, MetricFamily, MetricType,
};

use super::{Family, Labels, Metrics, Value, cumulative};

impl Metrics {
    pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

    pub fn text(&self) -> String {
        let families = Vec::from_iter(self.families.iter().map(family));
        let text = TextEncoder::new().encode_to_string(&families);
        text.expect("each family has a name and a value")
    }
}

fn family(own: &Family) -> MetricFamily {
    let mut family = MetricFamily::default();
    family.set_name(format!("minicloud_{}", own.name));
    family.set_help(own.help.to_owned());

    for (labels, value) in &own.points {
        let (kind, metric) = metric(own, labels, value);
        family.set_field_type(kind);
        family.mut_metric().push(metric);
    }
    family
}

fn metric(family: &Family, labels: &Labels, value: &Value) -> (MetricType, Metric) {
    let pairs = labels.iter().map(|(name, value)| {
        let mut pair = LabelPair::default();
        pair.set_name((*name).to_owned());
        pair.set_value(value.clone());
        pair
    });
    let mut metric = Metric::from_label(pairs.collect());

    let kind = match value {
        Value::Number(number) if family.is_counter() => {
            let mut counter = Counter::default();
            counter.set_value(*number);
            metric.set_counter(counter);
            MetricType::COUNTER
        }
        Value::Number(number) => {
            let mut gauge = Gauge::default();
            gauge.set_value(*number);
            metric.set_gauge(gauge);
            MetricType::GAUGE
        }
        Value::Durations(counts) => {
            let buckets = cumulative(counts).map(|(bound, requests)| {
                let mut bucket = Bucket::default();
                bucket.set_upper_bound(bound);
                bucket.set_cumulative_count(requests);
                bucket
            });
            let mut histogram = Histogram::default();
            histogram.set_bucket(buckets.collect());
            histogram.set_sample_count(counts.requests());
            histogram.set_sample_sum(counts.duration_us as f64 / 1e6);
            metric.set_histogram(histogram);
            MetricType::HISTOGRAM
        }
    };
    (kind, metric)
}
