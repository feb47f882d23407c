//! Parses durations: `500ms`, `5s`, `1m30s`, `7d`.
use jiff::{SignedDuration, Span, SpanRelativeTo};

/// Parses a duration into milliseconds. A number without a unit is ambiguous, so only 0 is valid.
pub fn duration_ms(text: &str) -> Result<u64, String> {
    if text == "0" {
        return Ok(0);
    }

    let invalid = || format!("invalid duration '{text}': use for example 500ms, 5s or 1m30s");
    let with_days = |_| {
        text.parse::<Span>()?
            .to_duration(SpanRelativeTo::days_are_24_hours())
    };
    let duration: SignedDuration = text.parse().or_else(with_days).map_err(|_| invalid())?;
    let milliseconds = u64::try_from(duration.as_millis()).map_err(|_| invalid())?;
    if milliseconds == 0 && !duration.is_zero() {
        return Err(format!(
            "duration '{text}' is too short: the minimum is 1ms"
        ));
    }
    Ok(milliseconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units() {
        for (text, milliseconds) in [
            ("0", 0),
            ("0s", 0),
            ("500ms", 500),
            ("5s", 5_000),
            ("1.5s", 1_500),
            ("1m30s", 90_000),
            ("2h", 7_200_000),
            ("7d", 604_800_000),
            ("1h5m", 3_900_000),
        ] {
            assert_eq!(duration_ms(text), Ok(milliseconds), "{text}");
        }
    }

    #[test]
    fn invalid_durations_are_explained() {
        for text in [
            "",
            "5",
            "s",
            "-5s",
            "5x",
            "soon",
            "1s1h",
            "99999999999999999999s",
        ] {
            assert_eq!(
                duration_ms(text),
                Err(format!(
                    "invalid duration '{text}': use for example 500ms, 5s or 1m30s"
                ))
            );
        }
        assert!(duration_ms("5us").unwrap_err().contains("too short"));
    }
}
