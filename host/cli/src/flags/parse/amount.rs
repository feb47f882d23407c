//! Parses numbers of cores and ratios, such as `0.5`.

/// Parses a number of CPU cores into thousandths of a core. 0 means no limit.
pub(crate) fn cpu(text: &str) -> Result<u32, String> {
    let invalid = || format!("invalid number of cores '{text}': use for example 0.5 or 2");
    let cores = decimal(text).ok_or_else(invalid)?;
    let millis = (cores * 1000.0).round();
    if millis > f64::from(u32::MAX) {
        return Err(invalid());
    }
    if cores > 0.0 && millis < 1.0 {
        return Err(format!(
            "number of cores '{text}' is too small: the minimum is 0.001"
        ));
    }
    Ok(millis as u32)
}

/// Parses a ratio from 0 to 1 into thousandths.
pub(crate) fn ratio(text: &str) -> Result<u32, String> {
    match decimal(text) {
        Some(ratio) if ratio <= 1.0 => Ok((ratio * 1000.0).round() as u32),
        _ => Err(format!(
            "invalid ratio '{text}': use a number from 0 to 1, for example 0.2"
        )),
    }
}

/// Parses a plain decimal number, without a sign or an exponent. `inf` is invalid too.
fn decimal(text: &str) -> Option<f64> {
    let is_plain = text.bytes().all(|c| c.is_ascii_digit() || c == b'.');
    text.parse().ok().filter(|_| is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cores_are_parsed_into_thousandths() {
        assert_eq!(cpu("0.5"), Ok(500));
        assert_eq!(cpu("2"), Ok(2000));
        assert_eq!(cpu(".25"), Ok(250));
        assert_eq!(cpu("0"), Ok(0));
        for text in ["", "-1", "500m", "inf", "NaN", "1e3", "half", "99999999999"] {
            assert_eq!(
                cpu(text),
                Err(format!(
                    "invalid number of cores '{text}': use for example 0.5 or 2"
                ))
            );
        }
        assert!(cpu("0.0001").unwrap_err().contains("the minimum is 0.001"));
    }

    #[test]
    fn ratios_are_at_most_1() {
        assert_eq!(ratio("0.25"), Ok(250));
        assert_eq!(ratio("1"), Ok(1000));
        assert!(ratio("1.5").unwrap_err().contains("for example 0.2"));
        assert!(ratio("-0.5").is_err());
    }
}
