//! Converts short forms to long ones, so that the model needs only one form of each value and
//! `config` prints only one.
use std::path::Path;

use crate::files::normal;
use crate::limits::{Budget, PORT_RANGE_MAX, Size};
use crate::paths::is_path;
use crate::place::{Error, Place, Result};
use crate::tree::{Entry, Kind, Map, Node};

/// More than the length of any IP address.
const ADDRESS_CHARS_MAX: usize = 64;

/// Converts the services of the merged tree to their long form.
pub(crate) fn canonical(root: &mut Node, budget: &Budget) -> Result<()> {
    let services = root.as_map_mut().and_then(|root| root.get_mut("services"));
    let Some(services) = services.and_then(Node::as_map_mut) else {
        return Ok(());
    };
    for service in &mut services.entries {
        if let Some(map) = service.value.as_map_mut() {
            self::service(map, budget)?;
        }
    }
    Ok(())
}

fn service(map: &mut Map, budget: &Budget) -> Result<()> {
    if let Some(build) = map.get_mut("build")
        && let Some(context) = build.as_text().map(str::to_owned)
    {
        *build = mapping(&[("context", &context)], &build.at);
    }

    // Each word of a command becomes a value.
    if let Some(command) = map.get("command") {
        let values = command
            .as_text()
            .unwrap_or_default()
            .split_whitespace()
            .count();
        budget.charge_at(Size { values, bytes: 0 }, &command.at)?;
    }

    if let Some(networks) = map.get_mut("networks") {
        names_to_map(networks, Node::null)?;
        // As in Docker, an empty list means the default network.
        if networks.as_map().is_some_and(|map| map.entries.is_empty()) {
            map.remove("networks");
        }
    }
    if let Some(dependencies) = map.get_mut("depends_on") {
        names_to_map(dependencies, |at| {
            mapping(&[("condition", "service_started")], at)
        })?;
    }

    if let Some(files) = map.get_mut("env_file")
        && (files.as_text().is_some() || files.as_map().is_some())
    {
        let at = files.at.clone();
        let only = std::mem::replace(files, Node::null(&at));
        files.kind = Kind::List(vec![only]);
    }
    expand(map, "env_file", budget, env_file)?;

    expand(map, "ports", budget, port)?;
    expand(map, "volumes", budget, volume)?;
    clean_targets(map);
    expand(map, "secrets", budget, source)?;
    expand(map, "configs", budget, source)
}

/// Gives each target of a volume one spelling: `/data/` becomes `/data`.
fn clean_targets(service: &mut Map) {
    let Some(Kind::List(volumes)) = service.get_mut("volumes").map(|node| &mut node.kind) else {
        return;
    };
    for volume in volumes {
        volume.visit(&["target"], &mut |target| {
            if let Some(path) = target.as_text() {
                *target = Node::text(normal(Path::new(path)).display().to_string(), &target.at);
            }
        });
    }
}

/// A mapping of strings, all at the same position.
fn mapping(entries: &[(&str, &str)], at: &Place) -> Node {
    let mut map = Map {
        entries: Vec::with_capacity(entries.len()),
    };
    for (key, text) in entries {
        map.entries.push(Entry {
            key: (*key).to_owned(),
            key_at: at.clone(),
            value: Node::text(*text, at),
        });
    }
    Node::new(Kind::Map(map), at)
}

/// Converts a list of names to a mapping from each name to the result of `value`.
fn names_to_map(node: &mut Node, value: impl Fn(&Place) -> Node) -> Result<()> {
    let Kind::List(list) = &node.kind else {
        return Ok(());
    };

    let mut entries = Vec::new();
    for name in list {
        let Some(text) = name.as_text() else {
            return Err(Error::at(
                &name.at,
                format!("expected a name, found {}", name.describe()),
            ));
        };
        entries.push(Entry {
            key: text.to_owned(),
            key_at: name.at.clone(),
            value: value(&name.at),
        });
    }
    node.kind = Kind::Map(Map::from_entries(entries));
    Ok(())
}

/// Replaces every string in the list `key` with its long forms, which `read` returns.
fn expand(
    service: &mut Map,
    key: &str,
    budget: &Budget,
    read: impl Fn(&Node, &str) -> Result<Vec<Node>>,
) -> Result<()> {
    let Some(Kind::List(list)) = service.get_mut(key).map(|node| &mut node.kind) else {
        return Ok(());
    };

    let mut long = Vec::with_capacity(list.len());
    for node in list.drain(..) {
        match node.as_text() {
            Some(text) => {
                for form in read(&node, text)? {
                    budget.charge_at(Size::of(&form), &node.at)?;
                    long.push(form);
                }
            }
            None => long.push(node),
        }
    }
    *list = long;
    Ok(())
}

fn env_file(node: &Node, text: &str) -> Result<Vec<Node>> {
    Ok(vec![mapping(&[("path", text)], &node.at)])
}

/// A secret or config.
fn source(node: &Node, text: &str) -> Result<Vec<Node>> {
    Ok(vec![mapping(&[("source", text)], &node.at)])
}

/// Reads `[IP:][PUBLISHED:]TARGET[/PROTOCOL]`, where both ports may be ranges.
fn port(node: &Node, text: &str) -> Result<Vec<Node>> {
    let invalid = || {
        Error::at(
            &node.at,
            format!(
                "invalid port '{text}': use for example \"8000:80\", \"127.0.0.1:8000:80\" or \"53:53/udp\""
            ),
        )
    };

    let (ports, protocol) = text.rsplit_once('/').unwrap_or((text, "tcp"));
    let protocol = protocol.to_ascii_lowercase();
    if protocol != "tcp" && protocol != "udp" {
        return Err(Error::at(
            &node.at,
            format!("invalid port protocol '{protocol}': use tcp or udp"),
        ));
    }

    let (rest, target) = ports.rsplit_once(':').unwrap_or(("", ports));
    let (host, published) = rest.rsplit_once(':').unwrap_or(("", rest));
    let host = host.trim_start_matches('[').trim_end_matches(']');

    // Each port of a range gets a copy of the address.
    if host.len() > ADDRESS_CHARS_MAX {
        return Err(invalid());
    }

    let (first, last) = range(target).ok_or_else(invalid)?;
    let published = if published.is_empty() || published == "0" {
        None
    } else {
        Some(range(published).ok_or_else(invalid)?)
    };

    let mut nodes = Vec::new();
    for target in first..=last {
        let published = match published {
            None => None,
            Some((from, to)) if to - from == last - first => {
                Some((from + (target - first)).to_string())
            }
            // A range for a single port of the task: one port of the range is published.
            Some((from, to)) if first == last => Some(format!("{from}-{to}")),
            Some(_) => {
                return Err(Error::at(
                    &node.at,
                    format!("invalid port '{text}': both ranges must have the same length"),
                ));
            }
        };

        let target = target.to_string();
        let mut entries = vec![("target", target.as_str()), ("protocol", protocol.as_str())];
        if let Some(published) = &published {
            entries.push(("published", published));
        }
        if !host.is_empty() {
            entries.push(("host_ip", host));
        }
        nodes.push(mapping(&entries, &node.at));
    }
    Ok(nodes)
}

/// Reads `80` or `80-90`, and returns the first and last port.
pub(crate) fn range(text: &str) -> Option<(u16, u16)> {
    let number = |text: &str| {
        if text.bytes().all(|c| c.is_ascii_digit()) {
            text.parse::<u16>().ok().filter(|port| *port > 0)
        } else {
            None
        }
    };

    let (from, to) = text.split_once('-').unwrap_or((text, text));
    let (from, to) = (number(from)?, number(to)?);
    (from <= to && to - from < PORT_RANGE_MAX).then_some((from, to))
}

/// Reads `[SOURCE:]TARGET[:OPTIONS]`.
fn volume(node: &Node, text: &str) -> Result<Vec<Node>> {
    let invalid = || {
        Error::at(
            &node.at,
            format!("invalid volume '{text}': use for example data:/data or ./files:/files:ro"),
        )
    };

    let parts: Vec<&str> = text.split(':').collect();
    let (source, target, options) = match parts.as_slice() {
        [target] => (None, *target, ""),
        [source, target] if target.starts_with('/') => (Some(*source), *target, ""),
        [target, options] if target.starts_with('/') => (None, *target, *options),
        [source, target, options] => (Some(*source), *target, *options),
        _ => return Err(invalid()),
    };
    if !target.starts_with('/') || source.is_some_and(str::is_empty) {
        return Err(invalid());
    }

    let kind = if source.is_some_and(is_path) {
        "bind"
    } else {
        "volume"
    };
    let mut entries = vec![("type", kind), ("target", target)];
    if let Some(source) = source {
        entries.push(("source", source));
    }

    for option in options.split(',').filter(|option| !option.is_empty()) {
        match option {
            "ro" if entries.contains(&("read_only", "true")) => {}
            "ro" => entries.push(("read_only", "true")),
            // These are the default, or concern only SELinux, macOS or mount propagation.
            "rw" | "z" | "Z" | "cached" | "delegated" | "consistent" | "nocopy" | "rprivate"
            | "private" | "rshared" | "shared" | "rslave" | "slave" => {}
            _ => {
                return Err(Error::at(
                    &node.at,
                    format!("invalid volume option '{option}': use ro or rw"),
                ));
            }
        }
    }
    Ok(vec![mapping(&entries, &node.at)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::emit::yaml;

    fn place() -> Place {
        Place {
            file: "f.yml".into(),
            line: 4,
            column: 9,
        }
    }

    fn ports(text: &str) -> Result<Vec<String>> {
        let node = Node::text(text, &place());
        Ok(port(&node, text)?
            .iter()
            .map(|node| yaml(node).trim().replace('\n', " ").replace('"', ""))
            .collect())
    }

    #[test]
    fn every_form_of_a_port() {
        assert_eq!(ports("3000").unwrap(), ["target: 3000 protocol: tcp"]);
        assert_eq!(
            ports("8000:80").unwrap(),
            ["target: 80 protocol: tcp published: 8000"]
        );
        assert_eq!(
            ports("127.0.0.1:8001:8001").unwrap(),
            ["target: 8001 protocol: tcp published: 8001 host_ip: 127.0.0.1"]
        );
        assert_eq!(
            ports("127.0.0.1::5000").unwrap(),
            ["target: 5000 protocol: tcp host_ip: 127.0.0.1"]
        );
        assert_eq!(
            ports("6060:6060/udp").unwrap(),
            ["target: 6060 protocol: udp published: 6060"]
        );
        assert!(ports("[::1]:80:81").unwrap()[0].contains("::1"));
        assert_eq!(ports("9090-9091:8080-8081").unwrap().len(), 2);
        assert_eq!(ports("3000-3005").unwrap().len(), 6);
        assert_eq!(
            ports("8000-8010:80").unwrap(),
            ["target: 80 protocol: tcp published: 8000-8010"]
        );

        for wrong in [
            "", "80x", "0", "70000", "80:", "1-3:5-6", "9-1", "80/sctp", "+80", "1-60000",
        ] {
            assert!(
                ports(wrong)
                    .unwrap_err()
                    .to_string()
                    .starts_with("f.yml:4:9: "),
                "{wrong}"
            );
        }
    }

    #[test]
    fn every_form_of_a_volume() {
        let read = |text: &str| {
            volume(&Node::text(text, &place()), text)
                .map(|nodes| yaml(&nodes[0]).trim().replace('\n', " "))
        };
        assert_eq!(read("/data").unwrap(), "type: volume target: /data");
        assert_eq!(
            read("data:/data").unwrap(),
            "type: volume target: /data source: data"
        );
        assert_eq!(
            read("/host:/data:ro,z").unwrap(),
            "type: bind target: /data source: /host read_only: \"true\""
        );
        assert_eq!(
            read("/data:ro").unwrap(),
            "type: volume target: /data read_only: \"true\""
        );

        for wrong in ["data", "", "a:b", "a:b:c:d", ":/data", "a:/b:exec"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
