//! Reads and writes sizes and durations, for flags, compose files and messages.
//!
//! The grammars are those of Docker, so that its commands and files mean the same here:
//!
//! ```text
//! size     = number [" "] [unit]     b, k, m, g or t in any case, with an optional "b" or "ib"
//! duration = "0" | (number unit)+    ns, us, ms, s, m, h, d or w, in any order
//! ```
//!
//! Libraries for times reject some of these durations, such as `.5s`, `1.5d` and `30s1m`.

const SIZE_UNITS: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];
/// Each unit of time, in nanoseconds.
const TIME_UNITS: [(&str, f64); 9] = [
    ("ns", 1.0),
    ("us", 1e3),
    ("µs", 1e3),
    ("ms", 1e6),
    ("s", 1e9),
    ("m", 60e9),
    ("h", 3_600e9),
    ("d", 86_400e9),
    ("w", 604_800e9),
];
/// Larger values could overflow in sums.
const VALUE_MAX: f64 = i64::MAX as f64;

/// Reads a size such as `64m`, in bytes. Units are powers of 1024.
pub fn parse_size(text: &str) -> Result<u64, String> {
    let invalid = || format!("invalid size '{text}': use for example 64m, 1.5g or 1GiB");
    let (number, unit) = split_number(text.trim()).ok_or_else(invalid)?;
    let exponent = match unit.trim_start().to_ascii_lowercase().as_str() {
        "" | "b" => 0,
        "k" | "kb" | "kib" => 1,
        "m" | "mb" | "mib" => 2,
        "g" | "gb" | "gib" => 3,
        "t" | "tb" | "tib" => 4,
        _ => return Err(invalid()),
    };

    let bytes = number * 1024_f64.powi(exponent);
    if bytes >= VALUE_MAX {
        return Err(format!(
            "size '{text}' is too large: use for example 64m, 1.5g or 1GiB"
        ));
    }
    Ok(bytes as u64)
}

/// Reads a duration such as `1m30s`, in milliseconds. A number without a unit is ambiguous, so only 0 is valid.
pub fn parse_duration_ms(text: &str) -> Result<u64, String> {
    let invalid = || format!("invalid duration '{text}': use for example 500ms, 5s or 1m30s");
    let mut rest = match text.trim() {
        "" => return Err(invalid()),
        "0" => return Ok(0),
        terms => terms,
    };

    let mut nanoseconds = 0.0;
    while !rest.is_empty() {
        let (number, after) = split_number(rest).ok_or_else(invalid)?;
        rest = after.trim_start_matches(char::is_alphabetic);
        let written = &after[..after.len() - rest.len()];
        let unit = TIME_UNITS.iter().find(|(name, _)| *name == written);
        nanoseconds += number * unit.ok_or_else(invalid)?.1;
    }

    let milliseconds = (nanoseconds / 1e6).round();
    if milliseconds >= VALUE_MAX {
        return Err(invalid());
    }
    if milliseconds == 0.0 && nanoseconds > 0.0 {
        return Err(format!(
            "duration '{text}' is too short: the minimum is 1ms"
        ));
    }
    Ok(milliseconds as u64)
}

/// Writes a size as `64 MiB` or `1.5 KiB`.
pub fn format_size(bytes: u64) -> String {
    let (mut value, mut unit) = (bytes as f64, 0);
    while value >= 1024.0 && unit + 1 < SIZE_UNITS.len() {
        value /= 1024.0;
        unit += 1;
    }

    let number = format!("{value:.1}");
    let number = number.strip_suffix(".0").unwrap_or(&number);
    format!("{number} {}", SIZE_UNITS[unit])
}

/// Splits a decimal number without a sign or an exponent from the text after it.
fn split_number(text: &str) -> Option<(f64, &str)> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    Some((text[..text.len() - rest.len()].parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_powers_of_1024() {
        for (text, bytes) in [
            ("0", 0),
            ("100", 100),
            ("100b", 100),
            ("1.5k", 1_536),
            ("64m", 64 << 20),
            ("64M", 64 << 20),
            ("64MB", 64 << 20),
            ("64 MiB", 64 << 20),
            ("1GiB", 1 << 30),
            ("1.5g", 3 << 29),
            ("2t", 2 << 40),
        ] {
            assert_eq!(parse_size(text), Ok(bytes), "{text}");
        }
    }

    #[test]
    fn invalid_sizes_are_explained() {
        for text in [
            "", "m", "-1m", "1.2.3m", "64q", "64mm", "m64", "1e3", "ten", ".",
        ] {
            let expected = format!("invalid size '{text}': use for example 64m, 1.5g or 1GiB");
            assert_eq!(parse_size(text), Err(expected));
        }
        assert!(
            parse_size("99999999999t")
                .unwrap_err()
                .contains("is too large")
        );
    }

    #[test]
    fn durations_have_units() {
        for (text, milliseconds) in [
            ("0", 0),
            ("0s", 0),
            ("500ms", 500),
            (".5s", 500),
            ("1.5s", 1_500),
            ("1m30s", 90_000),
            ("30s1m", 90_000),
            ("1h5m30s20ms", 3_930_020),
            ("1.5d", 129_600_000),
            ("1w", 604_800_000),
        ] {
            assert_eq!(parse_duration_ms(text), Ok(milliseconds), "{text}");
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
            "10 s",
            "1.2.3s",
            "soon",
            "99999999999999999999s",
        ] {
            let expected = format!("invalid duration '{text}': use for example 500ms, 5s or 1m30s");
            assert_eq!(parse_duration_ms(text), Err(expected));
        }
        assert!(parse_duration_ms("5us").unwrap_err().contains("too short"));
    }

    #[test]
    fn a_size_is_written_in_the_largest_unit() {
        let sizes = [0, 1_536, 64 << 20, u64::MAX].map(format_size);
        assert_eq!(sizes, ["0 B", "1.5 KiB", "64 MiB", "16777216 TiB"]);
    }
}
