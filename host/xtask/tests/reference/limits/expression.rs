//! Evaluates the expression of a constant: integers, durations, other constants and arithmetic.

/// Returns the value of another constant.
type Lookup<'a> = &'a dyn Fn(&str) -> Option<u128>;

/// From the lowest precedence to the highest.
const OPERATORS: &[&[&str]] = &[&[" << "], &[" + ", " - "], &[" * ", " / "]];

/// The constructors of `Duration`, with their unit in nanoseconds.
const DURATIONS: &[(&str, u128)] = &[
    ("Duration::from_nanos", 1),
    ("Duration::from_micros", 1_000),
    ("Duration::from_millis", 1_000_000),
    ("Duration::from_secs", 1_000_000_000),
    ("Duration::from_mins", 60_000_000_000),
    ("Duration::from_hours", 3_600_000_000_000),
];

/// Returns one number, the items of a list, or both ends of a range. A duration is in nanoseconds.
pub(super) fn evaluate(text: &str, lookup: Lookup<'_>) -> Option<Vec<u128>> {
    let parts: Vec<&str> = match text.strip_prefix("&[") {
        Some(list) => list.trim_end_matches([']', ',', ' ']).split(',').collect(),
        None => text.split("..=").collect(),
    };
    parts.iter().map(|part| number(part, lookup)).collect()
}

fn number(text: &str, lookup: Lookup<'_>) -> Option<u128> {
    let text = text.trim();

    // The page describes a release build.
    if let Some(branches) = text.strip_prefix("if cfg!(debug_assertions)") {
        let (_, release) = branches.split_once("else {")?;
        return number(release.strip_suffix('}')?, lookup);
    }

    if let Some((left, operator, right)) = split(text) {
        let (left, right) = (number(left, lookup)?, number(right, lookup)?);
        return match operator.trim() {
            "<<" => left.checked_shl(right.try_into().ok()?),
            "+" => left.checked_add(right),
            "-" => left.checked_sub(right),
            "*" => left.checked_mul(right),
            _ => left.checked_div(right),
        };
    }

    if let Some((value, kind)) = text.rsplit_once(" as ")
        && !kind.contains(')')
    {
        return number(value, lookup);
    }

    if let Some((function, inner)) = text.strip_suffix(')').and_then(|text| text.split_once('(')) {
        let unit = match function {
            "" => 1,
            _ => {
                DURATIONS
                    .iter()
                    .find(|(name, _)| function.ends_with(name))?
                    .1
            }
        };
        return number(inner, lookup)?.checked_mul(unit);
    }

    let literal = text.replace('_', "").parse().ok();
    literal.or_else(|| lookup(text.rsplit("::").next()?))
}

/// Splits at the operator that is applied last.
fn split(text: &str) -> Option<(&str, &str, &str)> {
    for operators in OPERATORS {
        for (at, _) in text.rmatch_indices(' ') {
            let (left, rest) = text.split_at(at);
            let is_outside = left.matches('(').count() == left.matches(')').count();
            let operator = operators
                .iter()
                .find(|operator| rest.starts_with(**operator));

            if is_outside && let Some(operator) = operator {
                return Some((left, operator, &rest[operator.len()..]));
            }
        }
    }
    None
}

#[test]
fn expressions_have_the_value_that_rust_gives_them() {
    let value = |text| evaluate(text, &|name| (name == "A").then_some(100));

    for (text, expected) in [
        ("1 << 2 + 1", &[8][..]),
        ("A - 10 - (2 << 2) * 3", &[66]),
        ("1_000 / 10 * crate::limits::A as usize", &[10_000]),
        ("Duration::from_micros(2 * 3)", &[6_000]),
        (
            "Duration::from_nanos(if cfg!(debug_assertions) { 9 } else { 3 })",
            &[3],
        ),
        ("&[1, 2 * 3]", &[1, 6]),
        ("1..=A", &[1, 100]),
    ] {
        assert_eq!(value(text).as_deref(), Some(expected), "{text}");
    }
    for text in ["B", "A.pow(2)", "1 % 2"] {
        assert_eq!(value(text), None, "{text}");
    }
}
