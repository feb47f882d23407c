//! Prints a project as text. Defaults are left out.
use minicloud_compose::{Content, Mode, MountSource, Probe, Project, Service, Source, Update};
use minicloud_core::spec::{
    EndpointMode, Labels, PublishMode, PublishedPort, Resources, RestartPolicy,
};

pub(crate) fn project(project: &Project) -> String {
    let mut lines = vec![format!(
        "project {} in {}",
        project.name,
        project.folder.display()
    )];

    for network in &project.networks {
        let mut line = format!("network {}", network.name);
        for (word, is_set) in [
            (" external", network.external),
            (" internal", network.internal),
            (" attachable", network.attachable),
        ] {
            if is_set {
                line.push_str(word);
            }
        }
        if let Some(subnet) = &network.subnet {
            line.push_str(&format!(" {subnet}"));
        }
        lines.push(line + &labels(&network.labels));
    }

    for volume in &project.volumes {
        let external = if volume.external { " external" } else { "" };
        let labels = labels(&volume.labels);
        lines.push(format!("volume {}{external}{labels}", volume.name));
    }

    for (noun, files) in [("secret", &project.secrets), ("config", &project.configs)] {
        for file in files {
            let content = match &file.content {
                None => "external".to_owned(),
                Some(Content::File(path)) => format!("from {}", path.display()),
                Some(Content::Text(text)) => format!("{text:?}"),
            };
            let labels = labels(&file.labels);
            lines.push(format!("{noun} {} {content}{labels}", file.name));
        }
    }

    for service in &project.services {
        lines.push(format!(
            "service {} ({}): {}",
            service.name,
            service.key,
            source(&service.source)
        ));
        for line in details(service) {
            lines.push(format!("  {line}"));
        }
    }

    if !project.disabled.is_empty() {
        lines.push(format!("disabled: {}", project.disabled.join(" ")));
    }
    lines.join("\n") + "\n"
}

/// The labels, without those that `compose` adds and those for Traefik.
fn labels(labels: &Labels) -> String {
    let is_added = |name: &str| {
        [
            "project", "service", "network", "volume", "secret", "config",
        ]
        .iter()
        .any(|noun| name == format!("com.docker.compose.{noun}"))
    };

    labels
        .iter()
        .filter(|(name, _)| !is_added(name) && !name.starts_with("traefik."))
        .map(|(name, value)| format!(" {name}={value}"))
        .collect()
}

fn source(source: &Source) -> String {
    let build = match source {
        Source::Image(image) => return format!("image {image}"),
        Source::Build(build) => build,
    };

    let mut text = format!("build {}", build.folder.display());
    if let Some(image) = &build.image {
        text.push_str(&format!(" as {image}"));
    }
    for (name, value) in &build.args {
        text.push_str(&format!(" {name}={value}"));
    }
    if build.always {
        text.push_str(" always");
    }
    text
}

fn details(service: &Service) -> Vec<String> {
    let mut lines = Vec::new();

    if !service.args.is_empty() {
        lines.push(format!("args {:?}", service.args));
    }
    for (name, value) in &service.env {
        lines.push(format!("env {name}={value:?}"));
    }
    match service.mode {
        Mode::Replicated { replicas: 1 } => {}
        mode => lines.push(format!("{mode:?}")),
    }
    if let Some(hostname) = &service.hostname {
        lines.push(format!("hostname {hostname}"));
    }
    if let Some(pull) = service.pull {
        lines.push(format!("pull {pull:?}"));
    }

    for network in &service.networks {
        let aliases = network.aliases.join(" ");
        lines.push(format!("network {} as {aliases}", network.network));
    }
    if service.endpoint_mode != EndpointMode::Vip {
        lines.push("endpoint mode dnsrr".to_owned());
    }
    for port in &service.ports {
        lines.push(format!("port {}", self::port(port)));
    }

    for mount in &service.mounts {
        let source = match &mount.source {
            MountSource::Volume(name) => format!("volume {name}"),
            MountSource::Host { path, make: true } => format!("folder {}", path.display()),
            MountSource::Host { path, make: false } => {
                format!("existing folder {}", path.display())
            }
        };
        let mut mode = if mount.read_only { " read-only" } else { "" }.to_owned();
        if let Some(bytes) = mount.size_bytes {
            mode += &format!(" with {bytes} bytes");
        }
        lines.push(format!("mount {source} at {}{mode}", mount.target));
    }
    for (noun, files) in [("secret", &service.secrets), ("config", &service.configs)] {
        for file in files {
            lines.push(format!("{noun} {} at {}", file.name, file.target));
        }
    }

    if !labels(&service.labels).is_empty() {
        lines.push(format!("labels{}", labels(&service.labels)));
    }
    for constraint in &service.constraints {
        lines.push(format!("constraint {constraint}"));
    }
    for spread in &service.spread {
        lines.push(format!("spread over {spread}"));
    }
    if let Some(max) = service.max_per_node {
        lines.push(format!("at most {max} on a node"));
    }
    if service.resources != Resources::default() {
        lines.push(format!("{:?}", service.resources));
    }

    if service.restart != RestartPolicy::default() {
        let restart = service.restart;
        lines.push(format!(
            "restart {:?} delay {:?} attempts {} window {}",
            restart.condition, restart.delay_ms, restart.max_attempts, restart.window_ms
        ));
    }
    for (noun, update) in [("update", &service.update), ("rollback", &service.rollback)] {
        if *update != Update::default() {
            lines.push(format!("{noun} {update:?}"));
        }
    }
    if let Some(health) = &service.health {
        let probe = match &health.probe {
            Probe::Http { port, path, .. } => format!("http {port:?} {path}"),
            Probe::Tcp { port } => format!("tcp {port}"),
        };
        lines.push(format!(
            "health {probe} interval {:?} timeout {:?} retries {:?} start period {:?}",
            health.interval_ms, health.timeout_ms, health.retries, health.start_period_ms
        ));
    }
    if let Some(grace) = service.stop_grace_ms {
        lines.push(format!("stop grace period {grace} ms"));
    }

    if service.concurrency.is_some() || service.http_port.is_some() {
        lines.push(format!(
            "concurrency {:?} http port {:?}",
            service.concurrency, service.http_port
        ));
    }
    for route in &service.routes {
        lines.push(format!("route {route}"));
    }
    if let Some(weight) = service.weight {
        lines.push(format!("weight {weight}"));
    }
    for rule in &service.egress.rules {
        lines.push(format!("egress {rule}"));
    }
    for pem in &service.egress.authorities_add {
        lines.push(format!("egress CA {}", pem.trim()));
    }
    if let Some(timeout) = service.request_timeout_ms {
        lines.push(format!("request timeout {timeout} ms"));
    }
    for bucket in &service.keyvalue {
        lines.push(format!("bucket {bucket}"));
    }
    for need in &service.needs {
        let optional = if need.required { "" } else { " (optional)" };
        lines.push(format!(
            "depends on {} {:?}{optional}",
            need.key, need.condition
        ));
    }
    if !service.attach {
        lines.push("not attached".to_owned());
    }
    lines
}

fn port(port: &PublishedPort) -> String {
    let address = port
        .address
        .map_or_else(String::new, |address| format!("{address}:"));
    let mode = match port.mode {
        PublishMode::Host => " host",
        PublishMode::Ingress => "",
    };
    format!(
        "{address}{}:{}/{}{mode}",
        port.published, port.target, port.protocol
    )
}
