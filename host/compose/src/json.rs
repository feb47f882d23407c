//! Prints a project as JSON for `compose config --format json`.
//!
//! Scripts read this output, so a key has the same type however the file spells it, and where possible
//! the type that Docker Compose gives it. As in the YAML output, dollar signs are doubled.
use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::load::Loaded;
use crate::model::Test;
use crate::project::{Project, Service};
use crate::translate::DEFAULT_NETWORK;
use crate::tree::{Kind, Node, Scalar};

/// Keys whose values are numbers. Those of all other keys are strings, except in extensions.
const NUMBERS: &[&str] = &[
    "cpu_count",
    "cpu_percent",
    "cpu_shares",
    "cpus",
    "gw_priority",
    "hard",
    "max_attempts",
    "max_failure_ratio",
    "max_replicas_per_node",
    "mem_swappiness",
    "oom_score_adj",
    "parallelism",
    "pids",
    "pids_limit",
    "priority",
    "replicas",
    "retries",
    "scale",
    "soft",
    "target",
];
const BOOLEANS: &[&str] = &[
    "attach",
    "attachable",
    "create_host_path",
    "disable",
    "enable_ipv4",
    "enable_ipv6",
    "external",
    "init",
    "internal",
    "no_cache",
    "nocopy",
    "oom_kill_disable",
    "privileged",
    "pull",
    "read_only",
    "required",
    "stdin_open",
    "tty",
];
/// Keys whose values are a list of `NAME=VALUE` or a mapping. Both become a mapping of strings.
const PAIRS: &[&str] = &[
    "annotations",
    "args",
    "driver_opts",
    "labels",
    "options",
    "sysctls",
];
/// Keys whose values map names of the user to definitions.
const NAMED: &[&str] = &[
    "configs",
    "depends_on",
    "networks",
    "secrets",
    "services",
    "volumes",
];

/// The enabled services of the project and its declarations, as JSON with a final line break.
pub fn json(loaded: &Loaded, project: &Project) -> String {
    let mut root = value(&loaded.tree, "");
    root["name"] = json!(project.name);

    let mut declared = root["services"].take();
    let mut services = Map::new();
    for service in &project.services {
        let mut printed = declared[&service.key].take();
        complete(&mut printed, service, loaded);
        services.insert(service.key.clone(), printed);
    }
    root["services"] = Value::Object(services);

    let mut name = |section: &str, key: &str, name: &str| root[section][key]["name"] = json!(name);
    for network in &project.networks {
        name("networks", &network.key, &network.name);
    }
    for volume in &project.volumes {
        if loaded.compose.volumes.contains_key(&volume.key) {
            name("volumes", &volume.key, &volume.name);
        }
    }
    for (section, files) in [("secrets", &project.secrets), ("configs", &project.configs)] {
        for file in files {
            name(section, &file.key, &file.name);
        }
    }
    format!("{root:#}\n")
}

/// Replaces the values that the translation has resolved or split.
fn complete(printed: &mut Value, service: &Service, loaded: &Loaded) {
    let Some(model) = loaded.compose.services.get(&service.key) else {
        return;
    };
    let model = &model.value;

    let mut env: BTreeMap<&String, Value> = model
        .environment
        .0
        .keys()
        .map(|name| (name, Value::Null))
        .collect();
    env.extend(
        service
            .env
            .iter()
            .map(|(name, value)| (name, string(value))),
    );
    if let Some(keys) = printed.as_object_mut() {
        keys.remove("env_file");
        keys.remove("environment");
    }
    if !env.is_empty() {
        printed["environment"] = env
            .into_iter()
            .map(|(name, value)| (name.clone(), value))
            .collect();
    }

    if model.command.is_some() {
        printed["command"] = service.args.iter().map(|word| string(word)).collect();
    }
    if let Some(check) = &model.healthcheck
        && let Some(Test::Shell(text)) = check.value.test.as_ref().map(|test| &test.value)
    {
        printed["healthcheck"]["test"] = json!(["CMD-SHELL", string(text)]);
    }
    if model.networks.is_none() && !service.networks.is_empty() {
        printed["networks"] = json!({DEFAULT_NETWORK: null});
    }

    // Only the target of a port is a number.
    for section in ["secrets", "configs"] {
        let mounts = printed.get_mut(section).and_then(Value::as_array_mut);
        for target in mounts
            .into_iter()
            .flatten()
            .filter_map(|mount| mount.get_mut("target"))
        {
            if target.is_number() {
                *target = json!(target.to_string());
            }
        }
    }
}

/// Converts the value of `key`.
fn value(node: &Node, key: &str) -> Value {
    match &node.kind {
        _ if node.is_null() => Value::Null,
        _ if key.starts_with("x-") => extension(node),
        Kind::List(list) if PAIRS.contains(&key) => {
            list.iter().filter_map(Node::as_text).map(pair).collect()
        }
        Kind::List(list) => list.iter().map(|item| value(item, "")).collect(),
        Kind::Map(map) => {
            let has_names = PAIRS.contains(&key) || NAMED.contains(&key);
            let entries = map.entries.iter().map(|entry| {
                let key = if has_names { "" } else { entry.key.as_str() };
                (entry.key.clone(), value(&entry.value, key))
            });
            entries.collect()
        }
        Kind::Scalar(Scalar { text, .. }) => {
            let typed = if NUMBERS.contains(&key) {
                number(text.trim())
            } else if BOOLEANS.contains(&key) {
                crate::de::boolean(text).map(Value::Bool)
            } else {
                None
            };
            typed.unwrap_or_else(|| string(text))
        }
    }
}

/// In an extension, the spelling decides the type.
fn extension(node: &Node) -> Value {
    match &node.kind {
        _ if node.is_null() => Value::Null,
        Kind::List(list) => list.iter().map(extension).collect(),
        Kind::Map(map) => {
            let entries = map.entries.iter();
            entries
                .map(|entry| (entry.key.clone(), extension(&entry.value)))
                .collect()
        }
        Kind::Scalar(Scalar { text, plain: false }) => string(text),
        Kind::Scalar(Scalar { text, .. }) => match text.as_str() {
            "true" | "True" | "TRUE" => json!(true),
            "false" | "False" | "FALSE" => json!(false),
            _ => number(text).unwrap_or_else(|| string(text)),
        },
    }
}

fn pair(text: &str) -> (String, Value) {
    match text.split_once('=') {
        Some((name, value)) => (name.to_owned(), string(value)),
        None => (text.to_owned(), Value::Null),
    }
}

fn number(text: &str) -> Option<Value> {
    match text.parse::<i64>() {
        Ok(integer) => Some(json!(integer)),
        Err(_) => serde_json::Number::from_f64(text.parse().ok()?).map(Value::Number),
    }
}

fn string(text: &str) -> Value {
    Value::String(text.replace('$', "$$"))
}
