//! Parses and formats numbers in the same way as Redis.

use std::hash::{BuildHasher, RandomState};

/// Parses a 64-bit integer in canonical form: without `+`, leading zeros or spaces.
pub fn parse_integer(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    let is_canonical = match digits {
        [b'0'] => text.len() == 1,
        [b'1'..=b'9', rest @ ..] => rest.iter().all(u8::is_ascii_digit),
        _ => false,
    };

    if !is_canonical {
        return None;
    }
    std::str::from_utf8(text).ok()?.parse().ok()
}

/// Parses an integer that is not negative.
pub fn parse_count(text: &[u8]) -> Option<usize> {
    parse_integer(text)
        .filter(|count| *count >= 0)
        .map(magnitude)
}

pub fn parse_positive(text: &[u8]) -> Option<usize> {
    parse_count(text).filter(|count| *count > 0)
}

/// The absolute value, limited to `usize`, which has 32 bits in a component.
pub fn magnitude(number: i64) -> usize {
    usize::try_from(number.unsigned_abs()).unwrap_or(usize::MAX)
}

/// A random position in a table with `length` entries. It comes from the seed of the hash tables.
pub fn random_below(length: usize) -> usize {
    RandomState::new().hash_one(length) as usize % length.max(1)
}

/// Parses a double. NaN and numbers that are too large for a double are rejected.
pub fn parse_float(text: &[u8]) -> Option<f64> {
    let text = std::str::from_utf8(text).ok()?;
    let value: f64 = text.parse().ok()?;
    if value.is_nan() {
        return None;
    }

    // Only `inf` and `infinity` contain an `i`. Any other infinite value is a number that is too
    // large.
    let is_infinity_by_name = text.bytes().any(|byte| byte.eq_ignore_ascii_case(&b'i'));
    (value.is_finite() || is_infinity_by_name).then_some(value)
}

/// Formats a double as the shortest text that parses to the same value, in the format of `d2string`
/// in Redis.
pub fn format_float(value: f64) -> String {
    const INTEGER_MAX: f64 = 4_503_599_627_370_496.0;

    if value.is_infinite() {
        return if value > 0.0 { "inf" } else { "-inf" }.to_owned();
    }
    if value == 0.0 {
        return if value.is_sign_negative() { "-0" } else { "0" }.to_owned();
    }
    if value.fract() == 0.0 && value.abs() < INTEGER_MAX {
        return format!("{value:.0}");
    }

    let scientific = format!("{value:e}");
    match scientific.split_once('e') {
        Some((mantissa, exponent)) => layout(mantissa, exponent.parse().unwrap_or(0)),
        None => scientific,
    }
}

/// Chooses between plain and exponent notation, with the same rules as `fpconv` in Redis.
fn layout(mantissa: &str, exponent: i32) -> String {
    let (sign, mantissa) = match mantissa.strip_prefix('-') {
        Some(mantissa) => ("-", mantissa),
        None => ("", mantissa),
    };

    let digits = mantissa.replace('.', "");
    let count = i32::try_from(digits.len()).unwrap_or(i32::MAX);
    let shift = exponent - (count - 1);

    if shift >= 0 && exponent < count + 7 {
        return format!("{sign}{digits}{}", zeros(shift));
    }
    if shift < 0 && (shift > -7 || exponent.abs() < 4) {
        let whole = count + shift;
        if whole <= 0 {
            return format!("{sign}0.{}{digits}", zeros(-whole));
        }
        let (whole, fraction) = digits.split_at(usize::try_from(whole).unwrap_or(0));
        return format!("{sign}{whole}.{fraction}");
    }

    let exponent_sign = if exponent < 0 { '-' } else { '+' };
    format!("{sign}{mantissa}e{exponent_sign}{}", exponent.abs())
}

fn zeros(count: i32) -> String {
    "0".repeat(usize::try_from(count).unwrap_or(0))
}

/// Adds two decimal numbers for `INCRBYFLOAT`.
///
/// The sum is exact if both numbers are plain decimals of moderate size. Otherwise, it is the sum
/// of two doubles. Returns `None` if an argument is not a number or if the sum is not finite.
pub fn add_decimals(left: &[u8], right: &[u8]) -> Option<String> {
    let left_float = parse_float(left)?;
    let right_float = parse_float(right)?;

    if let (Some(left), Some(right)) = (fixed_point(left), fixed_point(right)) {
        return left.checked_add(right).map(format_fixed_point);
    }

    let sum = left_float + right_float;
    sum.is_finite().then(|| format!("{sum}"))
}

/// The number of digits after the decimal point in exact sums, as in Redis.
const FRACTION_DIGITS: usize = 17;

/// Parses a plain decimal and returns it multiplied by 10^17. Returns `None` if it is too large or
/// has another form.
fn fixed_point(text: &[u8]) -> Option<i128> {
    let text = std::str::from_utf8(text).ok()?;
    let (negative, digits) = match text.strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };

    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.len() > 18 || fraction.len() > FRACTION_DIGITS || !plain(whole) || !plain(fraction) {
        return None;
    }

    let value: i128 = format!("{whole}{fraction:0<FRACTION_DIGITS$}")
        .parse()
        .ok()?;
    Some(if negative { -value } else { value })
}

fn format_fixed_point(value: i128) -> String {
    const SCALE: i128 = 10_i128.pow(17);
    let sign = if value < 0 { "-" } else { "" };
    let whole = value.abs() / SCALE;
    let fraction = value.abs() % SCALE;
    let text = format!("{sign}{whole}.{fraction:017}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_canonical_integers_are_accepted() {
        assert_eq!(parse_integer(b"0"), Some(0));
        assert_eq!(parse_integer(b"-12"), Some(-12));
        assert_eq!(parse_integer(b"9223372036854775807"), Some(i64::MAX));
        assert_eq!(parse_integer(b"-9223372036854775808"), Some(i64::MIN));
        for text in [
            "",
            "-",
            "-0",
            "+1",
            "01",
            " 1",
            "1 ",
            "1.0",
            "9223372036854775808",
            "x",
        ] {
            assert_eq!(parse_integer(text.as_bytes()), None, "{text:?}");
        }
    }

    #[test]
    fn floats_are_accepted_if_they_are_numbers_in_range() {
        assert_eq!(parse_float(b"1.5"), Some(1.5));
        assert_eq!(parse_float(b"-inf"), Some(f64::NEG_INFINITY));
        for text in ["", "nan", "1e400", " 1", "1x"] {
            assert_eq!(parse_float(text.as_bytes()), None, "{text:?}");
        }
    }

    #[test]
    fn floats_are_formatted_as_in_redis() {
        let cases = [
            (0.0, "0"),
            (1.0, "1"),
            (-3.0, "-3"),
            (1.5, "1.5"),
            (100_000_000.0, "100000000"),
            (1e20, "1e+20"),
            (0.000_01, "0.00001"),
            (1.5e-7, "1.5e-7"),
            (-0.1, "-0.1"),
            (3.333_333_333_333_333_5, "3.3333333333333335"),
            (f64::INFINITY, "inf"),
        ];
        for (value, text) in cases {
            assert_eq!(format_float(value), text);
        }
    }

    #[test]
    fn sums_of_decimals_are_exact() {
        let add = |left: &str, right: &str| add_decimals(left.as_bytes(), right.as_bytes());
        assert_eq!(add("10.50", "0.1").as_deref(), Some("10.6"));
        assert_eq!(add("0.1", "0.2").as_deref(), Some("0.3"));
        assert_eq!(add("5.0e3", "2.0e2").as_deref(), Some("5200"));
        assert_eq!(add("3", "-3").as_deref(), Some("0"));
        assert_eq!(add("-0.5", "0.25").as_deref(), Some("-0.25"));
        assert_eq!(add("x", "1"), None);
        assert_eq!(add("1e308", "1e308"), None);
    }
}
