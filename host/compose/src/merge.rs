//! Merges two trees: a file with the file that overrides it, and a service with the service that it
//! extends.
//!
//! The rules are those of
//! <https://github.com/compose-spec/compose-spec/blob/main/13-merge.md>, and of `override` in
//! compose-go where the specification says nothing.
use std::collections::HashSet;

use minicloud_core::limits::HOST_NAME_CHARS_MAX;

use crate::place::{Error, Place, Result};
use crate::tree::{Entry, Kind, Map, Mark, Node};

/// How two values at the same path are merged.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rule {
    /// Mappings are merged, lists appended, scalars replaced.
    Plain,
    /// The later value replaces the earlier one.
    Replace,
    /// `[A=1]` becomes `{A: 1}`, and mappings are merged.
    KeyValue,
    /// `[a]` becomes `{a: null}`, and mappings are merged.
    Names,
    /// `[a]` becomes `{a: {condition: service_started}}`, and mappings are merged.
    Dependencies,
    /// `x` becomes `{context: x}`, and mappings are merged.
    Build,
    /// `x` becomes `[x]`, and lists are appended.
    List,
    /// `{a: [x, y]}` becomes `[a=x, a=y]`, and lists are appended.
    Hosts,
    /// Mappings are merged, unless they name different drivers.
    Logging,
}

/// The paths that do not follow [`Rule::Plain`]. `*` matches every key.
const RULES: &[(&[&str], Rule)] = &[
    (&["networks", "*", "ipam", "config"], Rule::Replace),
    (&["networks", "*", "labels"], Rule::KeyValue),
    (&["volumes", "*", "labels"], Rule::KeyValue),
    (&["secrets", "*", "labels"], Rule::KeyValue),
    (&["configs", "*", "labels"], Rule::KeyValue),
    (&["services", "*", "annotations"], Rule::KeyValue),
    (&["services", "*", "build"], Rule::Build),
    (&["services", "*", "build", "args"], Rule::KeyValue),
    (&["services", "*", "build", "labels"], Rule::KeyValue),
    (
        &["services", "*", "build", "additional_contexts"],
        Rule::KeyValue,
    ),
    (&["services", "*", "build", "extra_hosts"], Rule::Hosts),
    (&["services", "*", "build", "ssh"], Rule::KeyValue),
    (&["services", "*", "build", "ulimits", "*"], Rule::Replace),
    (&["services", "*", "command"], Rule::Replace),
    (&["services", "*", "depends_on"], Rule::Dependencies),
    (&["services", "*", "deploy", "labels"], Rule::KeyValue),
    (&["services", "*", "dns"], Rule::List),
    (&["services", "*", "dns_opt"], Rule::List),
    (&["services", "*", "dns_search"], Rule::List),
    (&["services", "*", "entrypoint"], Rule::Replace),
    (&["services", "*", "env_file"], Rule::List),
    (&["services", "*", "environment"], Rule::KeyValue),
    (&["services", "*", "extra_hosts"], Rule::Hosts),
    (&["services", "*", "healthcheck", "test"], Rule::Replace),
    (&["services", "*", "label_file"], Rule::List),
    (&["services", "*", "labels"], Rule::KeyValue),
    (&["services", "*", "logging"], Rule::Logging),
    (&["services", "*", "models"], Rule::Names),
    (&["services", "*", "networks"], Rule::Names),
    (&["services", "*", "sysctls"], Rule::KeyValue),
    (&["services", "*", "tmpfs"], Rule::List),
    (&["services", "*", "ulimits", "*"], Rule::Replace),
    (&["services", "*", "x-minicloud", "egress"], Rule::Replace),
    (&["services", "*", "x-minicloud", "egress_ca"], Rule::List),
    (&["services", "*", "x-routes"], Rule::Replace),
];

/// Merges `over` into `base`. Both are at `path`, which is unchanged when the function returns.
///
/// The tags `!reset` and `!override` of `over` stay in the result. One tag can therefore apply to an
/// included file, an extended service and an earlier file.
pub(crate) fn merge(mut base: Node, over: Node, path: &mut Vec<String>) -> Result<Node> {
    remove_reset(&mut base);
    merge_values(base, over, path)
}

fn merge_values(mut base: Node, over: Node, path: &mut Vec<String>) -> Result<Node> {
    let rule = rule(path);
    if over.mark != Mark::None || rule == Rule::Replace || base.is_null() {
        return Ok(over);
    }
    // A key without a value does not change the earlier value.
    if over.is_null() {
        return Ok(base);
    }
    if rule == Rule::Logging
        && let Some(earlier) = base.get("driver")
        && let Some(later) = over.get("driver")
        && earlier.as_text() != later.as_text()
    {
        return Ok(over);
    }

    if rule == Rule::Hosts {
        remove_tagged_hosts(&mut base, &over);
    }

    let base = long_form(base, rule)?;
    let over = long_form(over, rule)?;
    match (base.kind, over.kind) {
        (Kind::Map(base), Kind::Map(other)) => Ok(Node {
            kind: Kind::Map(merge_maps(base, other, path)?),
            at: over.at,
            mark: over.mark,
        }),
        (Kind::List(mut list), Kind::List(other)) => {
            list.extend(other);
            Ok(Node {
                kind: Kind::List(list),
                at: over.at,
                mark: Mark::None,
            })
        }
        (Kind::Scalar(_), kind) => Ok(Node {
            kind,
            at: over.at,
            mark: over.mark,
        }),
        (earlier, later) => {
            let earlier = Node::new(earlier, &base.at);
            let later = Node::new(later, &over.at);
            let message = format!(
                "cannot merge {} with {} ({}:{}): use the same form, or add !override to replace the earlier value",
                later.describe(),
                earlier.describe(),
                base.at.file,
                base.at.line
            );
            Err(Error::at(&over.at, message))
        }
    }
}

fn merge_maps(mut base: Map, over: Map, path: &mut Vec<String>) -> Result<Map> {
    // A variable without a value replaces an earlier one too.
    let replaces = rule(path) == Rule::KeyValue;
    let positions = base.positions();

    for mut entry in over.entries {
        let Some(position) = positions.get(&entry.key) else {
            base.entries.push(entry);
            continue;
        };

        let earlier = &mut base.entries[*position];
        if !replaces {
            let value = std::mem::replace(&mut earlier.value, Node::null(&entry.key_at));
            path.push(entry.key.clone());
            entry.value = merge_values(value, entry.value, path)?;
            path.pop();
        }
        *earlier = entry;
    }
    Ok(base)
}

/// Removes the values with the tag `!reset`, and the tags of all others.
pub(crate) fn remove_reset(node: &mut Node) {
    node.mark = Mark::None;
    match &mut node.kind {
        Kind::Scalar(_) => {}
        Kind::List(list) => {
            list.retain(|node| node.mark != Mark::Reset);
            for node in list {
                remove_reset(node);
            }
        }
        Kind::Map(map) => {
            map.entries.retain(|entry| entry.value.mark != Mark::Reset);
            for entry in &mut map.entries {
                remove_reset(&mut entry.value);
            }
        }
    }
}

fn rule(path: &[String]) -> Rule {
    let matches = |pattern: &[&str]| {
        pattern.len() == path.len()
            && pattern
                .iter()
                .zip(path)
                .all(|(expected, key)| *expected == "*" || expected == key)
    };

    RULES
        .iter()
        .find(|(pattern, _)| matches(pattern))
        .map_or(Rule::Plain, |(_, rule)| *rule)
}

/// Converts a short form to the long form in which `rule` merges values.
fn long_form(node: Node, rule: Rule) -> Result<Node> {
    let Node { kind, at, mark } = node;
    let kind = match (rule, kind) {
        (Rule::KeyValue, Kind::List(list)) => Kind::Map(to_map(list, key_value)?),
        (Rule::Names, Kind::List(list)) => {
            Kind::Map(to_map(list, |text, at| (text, Node::null(at)))?)
        }
        (Rule::Dependencies, Kind::List(list)) => Kind::Map(to_map(list, dependency)?),
        (Rule::Build, kind @ Kind::Scalar(_)) => {
            let context = Entry {
                key: "context".to_owned(),
                key_at: at.clone(),
                value: Node::new(kind, &at),
            };
            Kind::Map(Map {
                entries: vec![context],
            })
        }
        (Rule::List, kind @ Kind::Scalar(_)) => Kind::List(vec![Node::new(kind, &at)]),
        (Rule::Hosts, Kind::Map(map)) => Kind::List(host_list(map)?),
        (_, kind) => kind,
    };
    Ok(Node { kind, at, mark })
}

/// Converts a list of strings to a mapping. `read` returns the key and value of a string.
fn to_map(list: Vec<Node>, read: impl Fn(String, &Place) -> (String, Node)) -> Result<Map> {
    let mut entries = Vec::new();
    for node in list {
        let Some(text) = node.as_text() else {
            return Err(Error::at(
                &node.at,
                format!("expected a string, found {}", node.describe()),
            ));
        };

        let (key, value) = read(text.to_owned(), &node.at);
        entries.push(Entry {
            key,
            key_at: node.at.clone(),
            value: Node {
                mark: node.mark,
                ..value
            },
        });
    }
    Ok(Map::from_entries(entries))
}

/// Removes the hosts that `over` resets or overrides from the mapping `base`.
fn remove_tagged_hosts(base: &mut Node, over: &Node) {
    let (Some(base), Some(over)) = (base.as_map_mut(), over.as_map()) else {
        return;
    };

    let tagged = over
        .entries
        .iter()
        .filter(|entry| entry.value.mark != Mark::None);
    let tagged: HashSet<&str> = tagged.map(|entry| entry.key.as_str()).collect();
    base.entries
        .retain(|entry| !tagged.contains(entry.key.as_str()));
}

/// Converts a mapping of hosts to a list with one `host=address` for each address.
fn host_list(hosts: Map) -> Result<Vec<Node>> {
    let mut list = Vec::new();
    for Entry { key, key_at, value } in hosts.entries {
        if key.len() > HOST_NAME_CHARS_MAX {
            let message =
                format!("the host name is too long: use at most {HOST_NAME_CHARS_MAX} characters");
            return Err(Error::at(&key_at, message));
        }

        let addresses = match value.kind {
            _ if value.mark == Mark::Reset => continue,
            Kind::List(addresses) => addresses,
            _ => vec![value],
        };
        for address in addresses {
            let text = address.as_text().unwrap_or_default();
            list.push(Node::text(format!("{key}={text}"), &address.at));
        }
    }
    Ok(list)
}

fn key_value(text: String, at: &Place) -> (String, Node) {
    match text.split_once('=') {
        Some((key, value)) => (key.to_owned(), Node::text(value, at)),
        None => (text, Node::null(at)),
    }
}

fn dependency(text: String, at: &Place) -> (String, Node) {
    let entry = |key: &str, value: &str| Entry {
        key: key.to_owned(),
        key_at: at.clone(),
        value: Node::text(value, at),
    };
    let entries = vec![
        entry("condition", "service_started"),
        entry("required", "true"),
    ];
    (text, Node::new(Kind::Map(Map { entries }), at))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::emit::yaml;
    use crate::parse::parse;

    fn merged(base: &str, over: &str) -> Result<String> {
        let mut node = merge(
            parse("base.yml", base)?,
            parse("over.yml", over)?,
            &mut Vec::new(),
        )?;
        remove_reset(&mut node);
        Ok(yaml(&node))
    }

    fn service(base: &str, over: &str) -> String {
        let wrapped =
            |body: &str| format!("services:\n  foo:\n    {}\n", body.replace('\n', "\n    "));
        merged(&wrapped(base), &wrapped(over))
            .unwrap()
            .replace("services:\n  foo:\n", "")
            .replace("\n    ", "\n")
            .trim_start()
            .to_owned()
    }

    /// The examples of the specification's chapter on merging.
    #[test]
    fn the_specifications_examples() {
        assert_eq!(
            service("key1: value1\nkey2: value2", "key2: VALUE\nkey3: value3"),
            "key1: value1\nkey2: VALUE\nkey3: value3\n"
        );
        assert_eq!(
            service("DNS:\n  - 1.1.1.1", "DNS:\n  - 8.8.8.8"),
            "DNS:\n  - 1.1.1.1\n  - 8.8.8.8\n"
        );
        assert_eq!(
            service(
                "command: [\"echo\", \"foo\"]",
                "command: [\"echo\", \"bar\"]"
            ),
            "command:\n  - echo\n  - bar\n"
        );
        let base = "image: myapp\nports:\n  - \"8080:80\"\nenvironment:\n  FOO: BAR";
        assert_eq!(
            service(
                base,
                "image: myapp\nports: !reset []\nenvironment:\n  FOO: !reset null"
            ),
            "image: myapp\nenvironment: {}\n"
        );
        let replaced = service(
            "image: myapp\nports:\n  - \"8080:80\"",
            "ports: !override\n  - \"8443:443\"",
        );
        assert_eq!(replaced, "image: myapp\nports:\n  - 8443:443\n");
    }

    #[test]
    fn short_and_long_forms_are_merged() {
        let environment = service(
            "environment:\n  A: 1\n  B: 2",
            "environment:\n  - B=3\n  - C",
        );
        assert_eq!(environment, "environment:\n  A: 1\n  B: \"3\"\n  C: null\n");
        assert_eq!(
            service("build: .", "build:\n  dockerfile: x"),
            "build:\n  context: .\n  dockerfile: x\n"
        );
        assert_eq!(
            service("networks: [a]", "networks:\n  b:\n    aliases: [x]"),
            "networks:\n  a: null\n  b:\n    aliases:\n      - x\n"
        );
        assert_eq!(
            service("env_file: a.env", "env_file: [b.env]"),
            "env_file:\n  - a.env\n  - b.env\n"
        );
        let needs = service(
            "depends_on: [a]",
            "depends_on:\n  b:\n    condition: service_healthy",
        );
        assert!(
            needs.contains("a:\n    condition: service_started")
                && needs.contains("b:\n    condition: service_healthy"),
            "{needs}"
        );
    }

    #[test]
    fn a_conflict_names_both_positions() {
        let error = merged("a:\n  b: 1\n", "a:\n- 1\n").unwrap_err().to_string();
        assert_eq!(
            error,
            "over.yml:2:3: cannot merge a list with a mapping (base.yml:2): use the same form, or add !override to replace the earlier value"
        );
    }
}
