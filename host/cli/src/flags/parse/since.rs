//! Parses points in time: `10m` (ago), `14:00` (today), `2026-01-31T14:00:00Z`, or seconds since the Unix epoch.
use jiff::{Timestamp, Zoned, civil, tz::TimeZone};

use super::duration_ms;

/// A point in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Since {
    /// Milliseconds since the Unix epoch.
    At(u64),
    /// Milliseconds before now.
    Ago(u64),
}

impl Since {
    /// The time in milliseconds since the Unix epoch.
    pub(crate) fn at_ms(self, now_ms: u64) -> u64 {
        match self {
            Since::At(at) => at,
            Since::Ago(ago) => now_ms.saturating_sub(ago),
        }
    }
}

/// Parses a point in time. A time without a UTC offset is in the local time zone.
pub(crate) fn since(text: &str) -> Result<Since, String> {
    let invalid = || format!("invalid time '{text}': use for example 10m or 2026-01-31T14:00:00Z");

    if let Ok(seconds) = text.parse::<f64>() {
        let is_plain = text.bytes().all(|c| c.is_ascii_digit() || c == b'.');
        return if is_plain {
            Ok(Since::At((seconds * 1000.0) as u64))
        } else {
            Err(invalid())
        };
    }
    // As a duration, `14:00:00` would be 14 hours.
    if !text.contains(':')
        && let Ok(ago) = duration_ms(text)
    {
        return Ok(Since::Ago(ago));
    }

    let at: Timestamp = if let Ok(at) = text.parse() {
        at
    } else if text.contains('[') {
        text.parse::<Zoned>().map_err(|_| invalid())?.timestamp()
    } else {
        let local = today_at(text).or_else(|| text.parse().ok());
        let local = local.ok_or_else(invalid)?;
        let zoned = local.to_zoned(TimeZone::system()).map_err(|_| invalid())?;
        zoned.timestamp()
    };
    let at_ms = u64::try_from(at.as_millisecond()).map_err(|_| invalid())?;
    Ok(Since::At(at_ms))
}

/// Parses a time of day, such as `9:30` or `14:00:00`.
fn today_at(text: &str) -> Option<civil::DateTime> {
    // The parser would accept a UTC offset, and drop it.
    let is_plain = |c: u8| c.is_ascii_digit() || c == b':' || c == b'.';
    let (hour, rest) = text
        .split_once(':')
        .filter(|_| text.bytes().all(is_plain))?;
    let hour: u8 = hour.parse().ok()?;
    let time = format!("{hour:02}:{rest}").parse().ok()?;
    Some(Zoned::now().date().to_datetime(time))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_relative_or_absolute() {
        assert_eq!(since("10m"), Ok(Since::Ago(600_000)));
        assert_eq!(since("1970-01-02T00:00:00Z"), Ok(Since::At(86_400_000)));
        assert_eq!(
            since("1970-01-02T01:00:00+01:00"),
            Ok(Since::At(86_400_000))
        );
        assert_eq!(since("86400"), Ok(Since::At(86_400_000)));
        assert_eq!(since("86400.5"), Ok(Since::At(86_400_500)));
        assert!(matches!(since("2026-01-31T14:00:00"), Ok(Since::At(_))));
        assert!(matches!(since("2026-01-31"), Ok(Since::At(_))));
        assert_eq!(Since::Ago(600).at_ms(1_000), 400);
        assert_eq!(Since::Ago(600).at_ms(100), 0);
    }

    #[test]
    fn a_time_of_day_is_today() {
        for (text, time) in [("14:00:00", "14:00:00"), ("9:30", "09:30:00")] {
            let (before, parsed, after) = (Zoned::now().date(), since(text), Zoned::now().date());
            let expected = [before, after].map(|day| since(&format!("{day}T{time}")));
            assert!(parsed.is_ok() && expected.contains(&parsed), "{text}");
        }
        for text in ["25:00:00", "14:00:00+01:00", "1d 14:00:00", ":30"] {
            assert!(since(text).is_err(), "{text}");
        }
    }

    #[test]
    fn invalid_times_are_explained() {
        for text in ["", "yesterday", "2026-13-01", "-5", "inf", "1e9", "-10m"] {
            assert!(
                since(text).unwrap_err().contains("for example 10m"),
                "{text}"
            );
        }
    }
}
