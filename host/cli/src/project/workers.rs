//! Recognises a service that works alone and serves nobody, such as a scheduler.
//!
//! No client gains anything if its new task starts before the old one stops, and its work would be done twice meanwhile.
use minicloud_compose::{Loaded, Mode, Service, Source};

use super::scrub;

/// Whether the service has one replica, and nothing in the files shows that it has clients.
pub(super) fn works_alone(loaded: &Loaded, service: &Service) -> bool {
    let Some(model) = loaded.compose.services.get(&service.key) else {
        return false;
    };
    let is_reachable = !service.ports.is_empty()
        || !service.routes.is_empty()
        || !model.value.expose.0.is_empty()
        || service.http_port.is_some()
        || service
            .networks
            .iter()
            .any(|network| network.aliases.len() > 1);

    matches!(service.mode, Mode::Replicated { replicas: 1 })
        && !scrub::is_job(loaded, &service.key)
        && !is_reachable
        && !is_bundled_server(service)
        && !is_named_by_others(loaded, &service.key)
}

fn is_bundled_server(service: &Service) -> bool {
    let Source::Image(name) = &service.source else {
        return false;
    };
    let mut servers = minicloud_bundled::IMAGES
        .iter()
        .filter(|it| it.name != "worker");
    servers.any(|it| it.name == name.trim_end_matches(":latest"))
}

/// Whether another service depends on it, or has an address with its name in a variable.
fn is_named_by_others(loaded: &Loaded, key: &str) -> bool {
    let is_separator = |c: char| !(c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    let names_it = |text: &str| text.split(is_separator).any(|word| word == key);

    let mut others = loaded
        .compose
        .services
        .iter()
        .filter(|(other, _)| *other != key);
    others.any(|(_, other)| {
        let other = &other.value;
        other.depends_on.contains_key(key)
            || other.links.iter().any(|link| names_it(&link.value))
            || other
                .environment
                .0
                .values()
                .flatten()
                .any(|value| names_it(value))
    })
}
