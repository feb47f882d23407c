//! Removes duplicates from lists such as ports, volumes and secrets: a later entry replaces an
//! earlier one for the same port or the same path in the task.
use std::collections::BTreeMap;

use crate::tree::{Kind, Node};

/// Returns the part of an entry that identifies it in its list.
type Key = fn(&Node) -> Option<String>;

/// The lists, by their path in a service.
const LISTS: &[(&[&str], Key)] = &[
    (&["ports"], port),
    (&["volumes"], mount),
    (&["secrets"], secret),
    (&["configs"], config),
    (&["env_file"], env_file),
    (&["devices"], device),
    (&["profiles"], text),
    (&["expose"], text),
    (&["links"], text),
    (&["cap_add"], text),
    (&["cap_drop"], text),
    (&["dns"], text),
    (&["dns_opt"], text),
    (&["dns_search"], text),
    (&["extra_hosts"], text),
    (&["tmpfs"], text),
    (&["label_file"], text),
    (&["build", "extra_hosts"], text),
    (&["build", "tags"], text),
    (&["networks", "*", "aliases"], text),
    (&["networks", "*", "link_local_ips"], text),
];

/// Removes duplicates from the lists of every service. The services are in their long form, in
/// which a range of ports has one entry for each port.
pub(crate) fn enforce(root: &mut Node) {
    root.visit(&["services", "*"], &mut |service| {
        for (path, key) in LISTS {
            service.visit(path, &mut |node| {
                if let Kind::List(list) = &mut node.kind {
                    keep_last(list, *key);
                }
            });
        }
    });
}

/// Keeps the last entry of each key, at the position of the first one.
fn keep_last(list: &mut Vec<Node>, key: Key) {
    let mut positions = BTreeMap::new();
    for node in std::mem::take(list) {
        let position = match key(&node) {
            Some(key) => *positions.entry(key).or_insert(list.len()),
            None => list.len(),
        };
        match list.get_mut(position) {
            Some(earlier) => *earlier = node,
            None => list.push(node),
        }
    }
}

fn text(node: &Node) -> Option<String> {
    node.as_text().map(str::to_owned)
}

fn field(node: &Node, name: &str) -> Option<String> {
    node.get(name).and_then(text)
}

fn port(node: &Node) -> Option<String> {
    let field_or = |name, default: &str| {
        let value = field(node, name).filter(|value| !value.is_empty());
        value.unwrap_or_else(|| default.to_owned())
    };

    Some(format!(
        "{}:{}:{}/{}",
        field_or("host_ip", "0.0.0.0"),
        field_or("published", "0"),
        field(node, "target")?,
        field_or("protocol", "tcp")
    ))
}

/// A volume is identified by its path in the task.
fn mount(node: &Node) -> Option<String> {
    field(node, "target")
}

/// A device is identified by the target in `SOURCE[:TARGET[:PERMISSIONS]]`.
fn device(node: &Node) -> Option<String> {
    match node.as_text() {
        Some(text) => Some(text.split(':').nth(1).unwrap_or(text).to_owned()),
        None => field(node, "target"),
    }
}

fn secret(node: &Node) -> Option<String> {
    file(node, "/run/secrets/")
}

fn config(node: &Node) -> Option<String> {
    file(node, "/")
}

/// A secret or config is identified by its path in the task.
fn file(node: &Node, folder: &str) -> Option<String> {
    let name = field(node, "target").or_else(|| field(node, "source"))?;
    if name.starts_with('/') {
        Some(name)
    } else {
        Some(format!("{folder}{name}"))
    }
}

fn env_file(node: &Node) -> Option<String> {
    field(node, "path")
}
