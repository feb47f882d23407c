//! The parts of an image that tables, reports and templates show.
use std::collections::BTreeMap;

use minicloud_client::types::ImageSummary;
use minicloud_core::time::Timestamp;

use super::ago;

/// When the image got its name, such as `3 seconds ago`, or `bundled`.
pub(crate) fn named_at(image: &ImageSummary, now_ms: u64) -> String {
    match image.named_at_ms {
        Some(at_ms) => ago(Timestamp(at_ms), now_ms),
        None if image.bundled => "bundled".to_owned(),
        None => String::new(),
    }
}

pub(crate) fn is_nameless(image: &ImageSummary) -> bool {
    image.name == image.digest.to_string()
}

/// Splits the name into repository and tag, as Docker does.
pub(crate) fn split(image: &ImageSummary) -> (String, String) {
    if is_nameless(image) {
        return ("<none>".to_owned(), "<none>".to_owned());
    }
    match image.name.rsplit_once(':') {
        Some((repository, tag)) if !tag.contains('/') => (repository.to_owned(), tag.to_owned()),
        _ => (image.name.clone(), "latest".to_owned()),
    }
}

/// Groups interfaces by package, such as `wasi:cli@0.2.6: environment, exit`.
pub(crate) fn by_package(names: &[String]) -> Vec<String> {
    let mut packages: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for name in names {
        let (path, version) = name.split_once('@').unwrap_or((name, ""));
        let (package, interface) = path.split_once('/').unwrap_or((path, ""));
        let package = if version.is_empty() {
            package.to_owned()
        } else {
            format!("{package}@{version}")
        };
        packages.entry(package).or_default().push(interface);
    }

    packages
        .into_iter()
        .map(|(package, interfaces)| format!("{package}: {}", interfaces.join(", ")))
        .collect()
}
