//! Gives variables, build arguments and labels the text that Docker Compose gives them.
//!
//! Compose reads a value without quotes as a boolean, a number or a date if it can, and then prints that as Go does. So
//! `True` becomes `true`, and `3.10` becomes `3.1`. This happens before the interpolation, whose results stay text.
use jiff::civil::DateTime;

use crate::tree::{Kind, Node};

const MAPS: [&[&str]; 4] = [
    &["services", "*", "environment", "*"],
    &["services", "*", "labels", "*"],
    &["services", "*", "build", "args", "*"],
    &["services", "*", "deploy", "labels", "*"],
];

pub(crate) fn respell(document: &mut Node) {
    for path in MAPS {
        document.visit(path, &mut |node| {
            if let Kind::Scalar(scalar) = &mut node.kind
                && scalar.plain
                && let Some(text) = respelled(&scalar.text)
            {
                scalar.text = text;
            }
        });
    }
}

/// Whether this text needs quotes to stay as it is.
pub(crate) fn would_change(text: &str) -> bool {
    respelled(text).is_some_and(|it| it != text)
}

fn respelled(text: &str) -> Option<String> {
    match text {
        "True" | "TRUE" | "False" | "FALSE" => Some(text.to_lowercase()),
        "-0" => None,
        _ if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) => None,
        _ => {
            let number = text.replace('_', "");
            (date(text).or_else(|| integer(&number))).or_else(|| float(&number))
        }
    }
}

/// Only a day, or a time in UTC with whole seconds.
fn date(text: &str) -> Option<String> {
    let shape = text.replace(|c: char| c.is_ascii_digit(), "0");
    // The library accepts a leap second, which Go does not.
    let is_valid =
        || text.trim_end_matches('Z').parse::<DateTime>().is_ok() && !text.ends_with(":60Z");
    match shape.as_str() {
        "0000-00-00" if is_valid() => Some(format!("{text} 00:00:00 +0000 UTC")),
        "0000-00-00T00:00:00Z" if is_valid() => {
            Some(format!("{} {} +0000 UTC", &text[..10], &text[11..19]))
        }
        _ => None,
    }
}

fn integer(text: &str) -> Option<String> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text).to_lowercase();
    let (radix, digits) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (16, digits),
        Some(("0o", digits)) => (8, digits),
        Some(("0b", digits)) => (2, digits),
        _ if unsigned.starts_with('0') => (8, unsigned.as_str()),
        _ => (10, unsigned.as_str()),
    };

    let size = u64::from_str_radix(digits, radix).ok()?;
    let sign = if text.starts_with('-') { "-" } else { "" };
    (!digits.starts_with('+')).then(|| format!("{sign}{size}"))
}

fn float(text: &str) -> Option<String> {
    let value = text.parse::<f64>().ok().filter(|it| it.is_finite())?;
    let scientific = format!("{value:e}");
    let (digits, exponent) = scientific.split_once('e')?;

    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => value.to_string(),
        exponent => format!("{digits}e{exponent:+03}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `docker compose config` prints the right side.
    #[test]
    fn values_are_spelled_as_in_docker() {
        let changed = "True=true|FALSE=false|1.0=1|1.10=1.1|010=8|-010=-8|089=89|1_000=1000|1_0.5=10.5|1e3=1000|\
            0X1f=31|0o17=15|0b11=3|+5=5|.5=0.5|1.=1|1e21=1e+21|0.00001=1e-05|-.5e-7=-5e-08|1234567.5=1.2345675e+06|\
            123456789012345678901234=1.2345678901234569e+23|2024-01-02=2024-01-02 00:00:00 +0000 UTC|\
            2024-01-02T03:04:05Z=2024-01-02 03:04:05 +0000 UTC";
        for (written, read) in changed.split('|').filter_map(|it| it.split_once('=')) {
            assert_eq!(respelled(written).as_deref(), Some(read));
        }

        let kept = "yes tRue 0 -0 8000 0.0001 12345678901234567890 12e3456 _1 1.2.3 12:30 2024-13-45 2024-02-30 2024-01-01T25:00:00Z -inf ${A} 1é";
        for text in kept.split(' ') {
            assert_eq!(respelled(text).as_deref().unwrap_or(text), text);
        }
    }
}
