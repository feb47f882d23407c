//! Times, sizes and other values in the forms in which Docker's templates print them.
use minicloud_core::spec::Labels;
use minicloud_core::time::Timestamp;
use serde::Serialize;

use crate::format::render::iso_time;
use crate::format::template::Field;

/// The name that a value of an enum has in JSON, such as `on-failure`.
pub(crate) fn variant(value: impl Serialize) -> Field {
    let json = serde_json::to_value(value).unwrap_or_default();
    json.as_str().into()
}

/// The text of a value, or an empty one.
pub(crate) fn or_empty(value: Option<impl ToString>) -> Field {
    value.map_or_else(|| "".into(), Field::text)
}

/// Labels in a list: `disk=ssd,rack=`.
pub(crate) fn joined(labels: &Labels) -> Field {
    pairs(labels).join(",").into()
}

/// `KEY=VALUE` for each entry.
pub(crate) fn pairs(map: &Labels) -> Vec<String> {
    let pairs = map.iter().map(|(key, value)| format!("{key}={value}"));
    pairs.collect()
}

/// A time: `2026-01-31 14:00:00.5 +0000 UTC`, and RFC 3339 in JSON.
pub(crate) fn time(at: Timestamp) -> Field {
    let at = i64::try_from(at.0).unwrap_or(i64::MAX);
    let at = jiff::Timestamp::from_millisecond(at).unwrap_or(jiff::Timestamp::MAX);
    let json = at.to_string();
    Field::Typed {
        text: json.replace('T', " ").replace('Z', " +0000 UTC"),
        json: json.into(),
    }
}

/// A time in a list: `2026-01-31 14:00:00 +0000 UTC`.
pub(crate) fn time_in_seconds(at: Timestamp) -> Field {
    let text = iso_time(at.0).replace('T', " ");
    let seconds = text.split('.').next().unwrap_or_default();
    format!("{seconds} +0000 UTC").into()
}

/// A duration: `1m30s`, and nanoseconds in JSON.
pub(crate) fn duration(total_ms: u64) -> Field {
    let (hours, minutes) = (total_ms / 3_600_000, total_ms / 60_000 % 60);
    let seconds = (total_ms % 60_000) as f64 / 1e3;
    let text = match total_ms {
        1..1_000 => format!("{total_ms}ms"),
        0 | 1_000..60_000 => format!("{seconds}s"),
        60_000..3_600_000 => format!("{minutes}m{seconds}s"),
        _ => format!("{hours}h{minutes}m{seconds}s"),
    };
    Field::Typed {
        text,
        json: total_ms.saturating_mul(1_000_000).into(),
    }
}

/// A size on a disk or a network: `1.54kB`.
pub(crate) fn decimal_size(bytes: u64) -> String {
    size(bytes, 1000.0, ["B", "kB", "MB", "GB", "TB"], 3)
}

/// A size in memory: `1.504KiB`.
pub(crate) fn binary_size(bytes: u64) -> String {
    size(bytes, 1024.0, ["B", "KiB", "MiB", "GiB", "TiB"], 4)
}

fn size(bytes: u64, base: f64, units: [&str; 5], digits: i32) -> String {
    let (mut value, mut unit) = (bytes as f64, 0);
    while value >= base && unit + 1 < units.len() {
        value /= base;
        unit += 1;
    }

    let whole_digits = value.max(1.0).log10() as i32 + 1;
    let scale = 10_f64.powi((digits - whole_digits).max(0));
    format!("{}{}", (value * scale).round() / scale, units[unit])
}

/// The name of a processor architecture in Go, such as `amd64` for `x86_64`.
pub(crate) fn go_architecture(name: &str) -> &str {
    match name {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn forms(field: Field) -> (String, String) {
        match field {
            Field::Typed { text, json } => (text, json.to_string()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn values_have_the_forms_of_go() {
        for (total_ms, text) in [
            (0, "0s"),
            (500, "500ms"),
            (1_500, "1.5s"),
            (60_000, "1m0s"),
            (3_723_004, "1h2m3.004s"),
        ] {
            let nanoseconds = (total_ms * 1_000_000).to_string();
            assert_eq!(forms(duration(total_ms)), (text.into(), nanoseconds));
        }

        let (text, json) = forms(time(Timestamp(86_400_500)));
        assert_eq!(text, "1970-01-02 00:00:00.5 +0000 UTC");
        assert_eq!(json, r#""1970-01-02T00:00:00.5Z""#);

        assert_eq!(
            [0, 999, 1_540, 163_400, 2_000_000].map(decimal_size),
            ["0B", "999B", "1.54kB", "163kB", "2MB"]
        );
        assert_eq!([1_540, 64 << 20].map(binary_size), ["1.504KiB", "64MiB"]);
    }
}
