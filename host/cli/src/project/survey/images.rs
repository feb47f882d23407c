//! The usual container images in a compose file, and what takes their place.
use std::collections::BTreeSet;

use minicloud_build::{Findings, Proxy};
use minicloud_compose::{MountSource, Service, Source};
use minicloud_core::external::usual_port;
use minicloud_node_base::text_file;

use crate::image::argument::has_registry;
use crate::project::image::is_file;

const REDIS: [&str; 7] = [
    "dragonfly",
    "keydb",
    "redis",
    "redis-stack",
    "redis-stack-server",
    "redismod",
    "valkey",
];
const PROXIES: [&str; 6] = [
    "caddy",
    "haproxy",
    "nginx",
    "nginx-proxy",
    "nginx-unprivileged",
    "traefik",
];
/// These have only containers under the names above. Another registry can have a component with such a name.
const PUBLIC_REGISTRIES: [&str; 4] = [
    "docker.io/",
    "docker.elastic.co/",
    "public.ecr.aws/",
    "quay.io/",
];

/// `known` has the images of the cluster. Returns whether the image is certainly a single program.
pub fn examine(
    service: &mut Service,
    dependents: &[String],
    known: Option<&BTreeSet<String>>,
    findings: &mut Findings,
) -> bool {
    let Source::Image(image) = service.source.clone() else {
        return false;
    };
    let is_same =
        |name: &str| name.trim_end_matches(":latest") == image.trim_end_matches(":latest");
    if is_file(&image) || minicloud_bundled::IMAGES.iter().any(|it| is_same(it.name)) {
        return true;
    }
    let is_public =
        !has_registry(&image) || PUBLIC_REGISTRIES.iter().any(|it| image.starts_with(it));
    if !is_public
        || image.starts_with("sha256:")
        || known.is_some_and(|all| all.iter().any(|it| is_same(it)))
    {
        return false;
    }

    let (key, path) = (
        &service.key,
        image.split([':', '@']).next().unwrap_or_default(),
    );
    let name = path.rsplit('/').next().unwrap_or_default();
    let external = |port| {
        format!(
            "write compose.override.yml with 'services: {{{key}: {{x-minicloud: {{external: \"HOST:{port}\"}}}}}}'"
        )
    };
    let others = dependents
        .iter()
        .map(|other| format!(", {other}: {{depends_on: {{{key}: !reset null}}}}"));
    let without = format!(
        "'services: {{{key}: !reset null{}}}'",
        String::from_iter(others)
    );

    if REDIS.contains(&name) {
        findings.note(format!(
            "the bundled Redis server replaces {image}. It lacks Lua, streams and modules, which Celery, RQ, Dramatiq, BullMQ and \
             Django Channels need; for a server of your own, {}",
            external(6379)
        ));
        use_bundled_redis(service, &image);
        return true;
    } else if PROXIES.contains(&name) {
        findings.obstacle(format!(
            "{image} cannot run: {}. To remove the service, write compose.override.yml with {without}",
            advice_for_proxy(service, name)
        ));
    } else if let Some(port) = usual_port(name) {
        findings.obstacle(format!(
            "{image} cannot run in WebAssembly: run that server outside the cluster, and {}",
            external(port)
        ));
    } else if known.is_none() && minicloud_bundled::require_image(&image).is_ok() {
        findings.obstacle(format!(
            "{image} must be an image of the cluster, because a container image cannot run: if you have its source code, write compose.override.yml with 'services: {{{key}: {{build: FOLDER}}}}'; \
             for a server outside the cluster, use '{{x-minicloud: {{external: \"HOST:PORT\"}}}}' there, and to remove the service, {without}"
        ));
    }
    false
}

fn use_bundled_redis(service: &mut Service, image: &str) {
    service.source = Source::Image("redis".to_owned());
    if service
        .args
        .first()
        .is_some_and(|program| program.ends_with("-server"))
    {
        service.args.remove(0);
    }

    // Only Bitnami's images take the password from a variable.
    let password = ["REDIS_PASSWORD", "VALKEY_PASSWORD"]
        .iter()
        .find_map(|name| service.env.get(*name));
    if let Some(password) = password.filter(|it| !it.is_empty() && image.contains("bitnami")) {
        service
            .args
            .extend(["--requirepass".to_owned(), password.clone()]);
    }
}

fn advice_for_proxy(service: &Service, name: &str) -> String {
    match name {
        "caddy" => Proxy::of_caddy(&mounted_text(service, "/etc/caddy")).advice(),
        "traefik" => {
            "every node is a proxy already, and the labels for Traefik become its routes".to_owned()
        }
        _ => Proxy::of_nginx(&mounted_text(service, "/etc/nginx")).advice(),
    }
}

/// Returns the text of the files that are mounted in a folder.
fn mounted_text(service: &Service, folder: &str) -> String {
    let mut text = String::new();
    for mount in service
        .mounts
        .iter()
        .filter(|mount| mount.target.starts_with(folder))
    {
        if let MountSource::Host { path, .. } = &mount.source {
            let inside = std::fs::read_dir(path)
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| entry.path());
            let files = inside.chain([path.clone()]).filter(|path| path.is_file());
            text.extend(files.filter_map(|path| Some(text_file::read(&path).ok()? + "\n")));
        }
    }
    text
}
