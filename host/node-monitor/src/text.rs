//! Numbers, times and names in sentences.
use std::time::Duration;

use minicloud_core::id::{NodeId, ServiceId};
use minicloud_core::state::ClusterState;

/// The number of names that a sentence lists.
const NAMES_SHOWN: usize = 5;

/// For example `1 task` or `3 tasks`.
pub(crate) fn count(number: usize, noun: &str) -> String {
    match (number, noun) {
        (1, _) => format!("1 {noun}"),
        (_, "copy") => format!("{number} copies"),
        _ => format!("{number} {noun}s"),
    }
}

/// For example `a, b and c`.
pub(crate) fn list(mut names: Vec<String>) -> String {
    if names.len() > NAMES_SHOWN {
        let more = names.split_off(NAMES_SHOWN - 1).len();
        names.push(format!("{more} more"));
    }
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

/// With one decimal below 10.
pub(crate) fn number(value: f64) -> String {
    let text = format!("{value:.0$}", usize::from(value < 9.95));
    text.trim_end_matches(".0").to_owned()
}

pub(crate) fn seconds(seconds: f64) -> String {
    match seconds {
        ..0.001 => format!("{:.2} ms", seconds * 1e3),
        ..1.0 => format!("{} ms", number(seconds * 1e3)),
        _ => format!("{} s", number(seconds)),
    }
}

pub(crate) fn percent(share: f64) -> String {
    format!("{:.0} %", share.min(1.0) * 100.0)
}

pub fn span(duration: Duration) -> String {
    let seconds = usize::try_from(duration.as_secs()).unwrap_or(usize::MAX);
    match seconds {
        ..120 => count(seconds.max(1), "second"),
        120..7_200 => count(seconds / 60, "minute"),
        7_200..172_800 => count(seconds / 3_600, "hour"),
        _ => count(seconds / 86_400, "day"),
    }
}

/// Turns a message into a sentence.
pub(crate) fn sentence(message: &str) -> String {
    let mut letters = message.trim_end_matches('.').chars();
    let first = letters.next().unwrap_or_default().to_ascii_uppercase();
    format!("{first}{}.", letters.as_str())
}

/// Replaces the control characters in a text that a task or a stranger has chosen.
pub(crate) fn printable(text: &str) -> String {
    text.replace(char::is_control, " ")
}

pub(crate) fn node_name(state: &ClusterState, id: NodeId) -> String {
    let node = state.nodes.get(&id);
    node.map_or_else(|| id.to_string(), |node| node.hostname.clone())
}

pub(crate) fn service_name(state: &ClusterState, id: ServiceId) -> String {
    let service = state.services.get(&id);
    service.map_or_else(|| id.to_string(), |service| service.spec.name.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_lists_read_as_english() {
        assert_eq!(
            [0.04, 2.0, 9.96, 120.4].map(number),
            ["0", "2", "10", "120"]
        );
        assert_eq!(
            [0.000_25, 0.104, 2.5].map(seconds),
            ["0.25 ms", "104 ms", "2.5 s"]
        );

        let names = |last| list(Vec::from_iter(('a'..last).map(String::from)));
        assert_eq!(['a', 'b', 'd'].map(names), ["", "a", "a, b and c"]);
        assert_eq!(names('h'), "a, b, c, d and 3 more");
    }
}
