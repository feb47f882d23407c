//! The usual container images in a compose file, and what takes their place.
use std::collections::BTreeSet;

use minicloud_build::{Findings, Proxy};
use minicloud_compose::{Loaded, MountSource, Service, Source};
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
const PUBLIC_REGISTRIES: [&str; 6] = [
    "docker.io/",
    "docker.dragonflydb.io/",
    "docker.elastic.co/",
    "ghcr.io/valkey-io/",
    "public.ecr.aws/",
    "quay.io/",
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// It is certainly a single program.
    Single,
    /// The bundled Redis server takes its place.
    Redis,
    Other,
}

/// `services` are all of the project, and `known` has the images of the cluster.
pub(super) fn examine(
    service: &Service,
    services: &[Service],
    loaded: &Loaded,
    known: Option<&BTreeSet<String>>,
    findings: &mut Findings,
) -> Kind {
    let Source::Image(image) = &service.source else {
        return Kind::Other;
    };
    let is_same =
        |name: &str| name.trim_end_matches(":latest") == image.trim_end_matches(":latest");
    if is_same("redis") {
        return Kind::Redis;
    } else if is_file(image) || minicloud_bundled::IMAGES.iter().any(|it| is_same(it.name)) {
        return Kind::Single;
    } else if known.is_some_and(|all| all.iter().any(|it| is_same(it))) {
        return Kind::Other;
    }

    let (key, path) = (
        &service.key,
        image.split([':', '@']).next().unwrap_or_default(),
    );
    let name = path.rsplit('/').next().unwrap_or_default();
    let edit = |services: String| edit(loaded, &services);
    let external = |port| {
        edit(format!(
            "{key}: {{x-minicloud: {{external: \"HOST:{port}\"}}}}"
        ))
    };
    let dependents = services
        .iter()
        .filter(|other| other.needs.iter().any(|it| it.key == *key));
    let others =
        dependents.map(|it| format!(", {}: {{depends_on: {{{key}: !reset null}}}}", it.key));
    let without = format!("{key}: !reset null{}", String::from_iter(others));

    let is_public =
        !has_registry(image) || PUBLIC_REGISTRIES.iter().any(|it| image.starts_with(it));
    if !is_public || image.starts_with("sha256:") {
        findings.unchecked.push(format!(
            "the image {image}, which can run only if it is WebAssembly; in place of a container image, give the service 'build'"
        ));
    } else if REDIS.contains(&name) {
        findings.note(format!(
            "the bundled Redis server replaces {image}. It lacks Lua, streams and modules, which Celery, RQ, Dramatiq, BullMQ and \
             Django Channels need; for a server of your own, {}",
            external(6379)
        ));
        return Kind::Redis;
    } else if name == "nginx" && has_only_site(service) {
        let volumes = "volumes: !override [\"./SITE:/app:ro\"]";
        findings.obstacle(format!(
            "the container image {image} cannot run; the image static serves the folder at /app, so {}",
            edit(format!("{key}: {{image: static, {volumes}}}"))
        ));
    } else if PROXIES.contains(&name) {
        findings.obstacle(format!(
            "{image} cannot run: {}. To remove the service, {}",
            advice_for_proxy(service, name),
            edit(without)
        ));
    } else if let Some(port) = usual_port(name) {
        findings.obstacle(format!(
            "{image} cannot run in WebAssembly: run that server outside the cluster, and {}",
            external(port)
        ));
    } else if known.is_none() && minicloud_bundled::require_image(image).is_ok() {
        findings.obstacle(format!(
            "{image} must be an image of the cluster, because a container image cannot run: if you have its source code, {}; \
             for a server outside the cluster, use '{{x-minicloud: {{external: \"HOST:PORT\"}}}}' there, and to remove the service, 'services: {{{without}}}'",
            edit(format!("{key}: {{build: FOLDER}}"))
        ));
    }
    Kind::Other
}

/// Says how to override services, in a file that this command reads.
fn edit(loaded: &Loaded, services: &str) -> String {
    const OVERRIDE: &str = "compose.override.yml";
    let text = format!("'services: {{{services}}}'");
    let is_usual = |file: &str| file.trim_start_matches("docker-").starts_with("compose.y");
    match &loaded.files[..] {
        [only] if is_usual(only) && !loaded.folder.join(OVERRIDE).exists() => {
            format!("write {OVERRIDE} with {text}")
        }
        [only] => format!("write another file with {text}, and pass both with '-f {only} -f FILE'"),
        files => format!(
            "add {text} to the override file {}",
            files.last().map_or(OVERRIDE, String::as_str)
        ),
    }
}

/// Whether nginx would serve a mounted site with its default settings.
fn has_only_site(service: &Service) -> bool {
    matches!(&service.mounts[..], [only] if only.target.trim_end_matches('/') == "/usr/share/nginx/html")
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
