//! Finds the field that makes a schedule invalid. The errors of `croner` name none.
use croner::parser::CronParser;

const FORMAT: &str =
    "use 'MINUTE HOUR DAY MONTH WEEKDAY', such as '30 3 * * MON-FRI' or '*/5 * * * *'";

/// The name and the bounds of each field. The first one is optional.
const FIELDS: [(&str, u32, u32); 6] = [
    ("second", 0, 59),
    ("minute", 0, 59),
    ("hour", 0, 23),
    ("day", 1, 31),
    ("month", 1, 12),
    ("weekday", 0, 7),
];

/// Says what is wrong with an expression that the parser has refused, and what to write instead.
pub(super) fn explain(parser: &CronParser, expression: &str) -> String {
    let texts = Vec::from_iter(expression.split_whitespace());
    if !matches!(texts.len(), 5 | 6) {
        return FORMAT.to_owned();
    }

    let fields = &FIELDS[FIELDS.len() - texts.len()..];
    for (position, (text, &(name, low, high))) in texts.iter().zip(fields).enumerate() {
        let is_valid = |entry: &str| {
            let mut alone = vec!["*"; texts.len()];
            alone[position] = entry;
            entry.is_ascii() && parser.parse(&alone.join(" ")).is_ok()
        };
        if !is_valid(text) {
            let entry = text
                .split(',')
                .find(|entry| !entry.is_empty() && !is_valid(entry));
            let entry = entry.unwrap_or(text);
            return format!("the {name} '{entry:.20}' {}", of_entry(entry, low, high));
        }
    }
    FORMAT.to_owned()
}

fn of_entry(entry: &str, low: u32, high: u32) -> String {
    let (range, step) = entry
        .split_once('/')
        .map_or((entry, None), |(range, step)| (range, Some(step)));
    let numbers = Vec::from_iter(range.split('-').map(|text| text.parse::<u32>().ok()));
    let is_outside = |number: &u32| !(low..=high).contains(number);
    let is_step = |text: &str| text.parse().is_ok_and(|step| (1..=high).contains(&step));

    match (&numbers[..], step) {
        _ if numbers.iter().flatten().any(is_outside) => {
            format!("is out of range; use {low} to {high}")
        }
        (_, Some(step)) if !is_step(step) => format!("has an invalid step; use 1 to {high}"),
        ([Some(start)], Some(step)) if *start == low => {
            format!("has a step without a range; use */{step}")
        }
        ([Some(start)], Some(step)) => {
            format!("has a step without a range; use {start}-{high}/{step}")
        }
        ([Some(start), Some(end)], _) if start > end => {
            format!("runs backwards; use two ranges, as in {start}-{high},{low}-{end}")
        }
        _ => format!(
            "is invalid; use *, a number from {low} to {high}, a range such as 1-5, a step such as */2, or a list of them"
        ),
    }
}
