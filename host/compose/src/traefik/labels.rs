//! Groups labels such as `traefik.http.routers.NAME.rule` by the object that they describe.
use std::collections::BTreeMap;

use minicloud_core::spec::Labels;

/// The options of one router, service or middleware. Their keys are in lower case.
pub(super) type Options = BTreeMap<String, String>;
/// Objects by their name, in lower case.
pub(super) type Objects = BTreeMap<String, Options>;

/// Returns the objects of a kind, such as `http.routers`.
pub(super) fn objects<'a>(
    labels: impl IntoIterator<Item = (&'a String, &'a String)>,
    kind: &str,
) -> Objects {
    let prefix = format!("traefik.{kind}.");
    let mut objects = Objects::new();

    for (key, value) in labels {
        let key = key.to_lowercase();
        let rest = key.strip_prefix(&prefix).unwrap_or_default();
        if let Some((name, option)) = rest.split_once('.') {
            let options = objects.entry(name.to_owned()).or_default();
            options.insert(option.to_owned(), value.trim().to_owned());
        }
    }
    objects
}

/// Returns the items of an option, which is written as `key=a,b` or as `key[0]=a`.
pub(super) fn items(options: &Options, key: &str) -> impl Iterator<Item = String> {
    let lists = options
        .iter()
        .filter(move |(option, _)| option.split('[').next() == Some(key));
    let items = lists.flat_map(|(_, list)| list.split(',')).map(str::trim);
    items.filter(|item| !item.is_empty()).map(str::to_owned)
}

/// The same for the names of objects.
pub(super) fn names(options: &Options, key: &str) -> Vec<String> {
    items(options, key).map(|name| local_name(&name)).collect()
}

/// Returns `None` without the label `traefik.enable`.
pub(super) fn is_enabled(labels: &Labels) -> Option<bool> {
    let found = labels
        .iter()
        .find(|(key, _)| key.eq_ignore_ascii_case("traefik.enable"));
    found.map(|(_, value)| is_true(value))
}

/// The key of a label in `traefik.keys`. Returns `None` for the label of another tool, and for a middleware, which
/// matters only to the routers that use it.
pub(super) fn key_of(label: &str) -> Option<String> {
    let label = label.to_lowercase();
    let rest = label.strip_prefix("traefik.")?;
    let key = match Vec::from_iter(rest.splitn(4, '.'))[..] {
        ["http", "middlewares", ..] => return None,
        ["http", kind, _, option] => format!("{kind}.{option}"),
        [protocol @ ("tcp" | "udp"), kind, ..] => format!("{protocol}.{kind}"),
        _ => rest.to_owned(),
    };
    key.split('[').next().map(str::to_owned)
}

pub(super) fn is_true(value: &str) -> bool {
    matches!(value.to_lowercase().as_str(), "true" | "t" | "1")
}

pub(super) fn is_false(value: &str) -> bool {
    matches!(value.to_lowercase().as_str(), "false" | "f" | "0")
}

/// Removes the provider from a name if that provider reads labels.
fn local_name(name: &str) -> String {
    let name = name.trim().to_lowercase();
    match name.split_once('@') {
        Some((local, "docker" | "swarm")) => local.to_owned(),
        _ => name,
    }
}
