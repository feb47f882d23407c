//! Shows the findings of all services. Each appears once, with the services that it concerns.
use std::collections::BTreeMap;

use minicloud_build::Findings;

use crate::terminal::output::shown;

/// An obstacle that ends with a setting names one of these.
const SETTINGS: [&str; 5] = [
    "'skip'",
    "x-minicloud",
    "override",
    "'healthcheck",
    "MINICLOUD_",
];

/// Prints the notes, and fails with the obstacles. Those that no setting removes come first.
pub(super) fn report(findings: &BTreeMap<String, Findings>) -> anyhow::Result<()> {
    for (note, keys) in grouped(findings, Findings::notes) {
        eprintln!("note: {}: {}", keys.join(", "), shown(&note));
    }

    let mut obstacles = grouped(findings, |found| found.obstacles.clone());
    obstacles.sort_by_key(|(text, _)| SETTINGS.iter().any(|setting| text.contains(setting)));
    let mut all = Findings::default();
    for obstacle in obstacles {
        all.obstacle(line(obstacle));
    }
    all.check()
}

pub(super) fn unchecked(findings: &BTreeMap<String, Findings>) -> Vec<String> {
    let found = grouped(findings, |found| found.unchecked.clone());
    found.into_iter().map(line).collect()
}

/// Each text with the keys of its services, in the order in which the texts first occur.
fn grouped(
    findings: &BTreeMap<String, Findings>,
    texts: fn(&Findings) -> Vec<String>,
) -> Vec<(String, Vec<&str>)> {
    let (mut groups, mut indexes) = (Vec::new(), BTreeMap::new());
    for (key, found) in findings {
        for text in texts(found) {
            let index = *indexes.entry(text.clone()).or_insert(groups.len());
            if index == groups.len() {
                groups.push((text, Vec::new()));
            }
            groups[index].1.push(key.as_str());
        }
    }
    groups
}

fn line((text, keys): (String, Vec<&str>)) -> String {
    let noun = if keys.len() == 1 {
        "service"
    } else {
        "services"
    };
    format!("{noun} {}: {text}", keys.join(", "))
}
