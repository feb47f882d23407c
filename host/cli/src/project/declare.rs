//! Creates the networks, volumes, secrets, configs and services of a project. Networks and volumes
//! that exist already are not changed, and `check` refuses a network that differs.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context, anyhow, bail};
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::{
    CreateNetwork, CreateService, CreateVolume, Declared, Mode as ApiMode, UpdateService,
};
use minicloud_compose::{Loaded, Mode, MountSource, Project, Service};
use minicloud_core::spec::{FileKind, Mount, MountKind, UpdateOrder};

use super::files::{self, ChangedFile, Names};
use super::image::Resolved;
use super::workers::works_alone;
use crate::flags::parse;
use crate::image::data_paths;
use crate::terminal::output::warn;

/// An object that was created.
pub(crate) enum Created {
    Network(String),
    Volume(String),
    File(ChangedFile),
}

impl fmt::Display for Created {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Created::Network(name) => write!(f, "Network {name}"),
            Created::Volume(name) => write!(f, "Volume {name}"),
            Created::File(file) => write!(f, "{} {}", files::title(file.kind), file.name),
        }
    }
}

/// Replaces the tasks of a service that has not changed.
pub(crate) async fn restart(client: &Client, service: &str) -> anyhow::Result<()> {
    let force = UpdateService {
        force: true,
        ..UpdateService::default()
    };
    client.update_service(service, &force).await?;
    Ok(())
}

/// Creates the networks, volumes, secrets and configs that do not exist. [`check`] must come first.
/// Returns what was created, and the names of secrets and configs.
pub(crate) async fn dependencies(
    client: &Client,
    project: &Project,
) -> anyhow::Result<(Vec<Created>, Names)> {
    let (networks, volumes, (names, files)) = tokio::try_join!(
        networks(client, project),
        volumes(client, project),
        files::declare(client, project)
    )?;

    let mut created = networks;
    created.extend(volumes);
    created.extend(files.into_iter().map(Created::File));
    Ok((created, names))
}

async fn network_names(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let networks = client.networks().await?;
    Ok(networks.into_iter().map(|network| network.name).collect())
}

async fn volume_names(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let volumes = client.volumes().await?;
    Ok(volumes.into_iter().map(|volume| volume.name).collect())
}

async fn networks(client: &Client, project: &Project) -> anyhow::Result<Vec<Created>> {
    let mut existing = network_names(client).await?;
    let rules = project
        .services
        .iter()
        .flat_map(|service| &service.egress.rules);

    let mut created = Vec::new();
    for network in &project.networks {
        if network.external || !existing.insert(network.name.clone()) {
            continue;
        }

        let subnet = network.subnet.as_deref().map(parse::subnet).transpose();
        let subnet = subnet.map_err(|message| anyhow!("network {}: {message}", network.name))?;
        let request = CreateNetwork {
            name: network.name.clone(),
            driver: None,
            subnet,
            avoid: rules.clone().cloned().collect(),
            internal: network.internal,
            attachable: network.attachable,
            labels: network.labels.clone(),
        };
        client.create_network(&request).await?;
        created.push(Created::Network(network.name.clone()));
    }
    Ok(created)
}

async fn volumes(client: &Client, project: &Project) -> anyhow::Result<Vec<Created>> {
    let mut existing = volume_names(client).await?;
    let mut created = Vec::new();
    for volume in &project.volumes {
        if volume.external || !existing.insert(volume.name.clone()) {
            continue;
        }

        client
            .create_volume(&CreateVolume {
                name: volume.name.clone(),
                driver: None,
                labels: volume.labels.clone(),
                ..CreateVolume::default()
            })
            .await?;
        created.push(Created::Volume(volume.name.clone()));
    }
    Ok(created)
}

/// Lets the cluster check the project before anything is created.
pub(crate) async fn check(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    images: &BTreeMap<String, Resolved>,
) -> anyhow::Result<()> {
    let checks = project.services.iter().map(async |service| {
        let request = request(
            loaded,
            service,
            &images[service.key.as_str()],
            &Names::default(),
        );
        let checked = client.check_service(&request).await;
        checked.with_context(|| format!("service {}", service.key))?;
        anyhow::Ok(mount_warnings(client, service, &request).await)
    });
    warn(&try_join_all(checks).await?.concat());

    super::networks::check_unchanged(client, project).await?;
    check_external(client, project).await?;
    files::check_external(client, project).await
}

async fn mount_warnings(
    client: &Client,
    service: &Service,
    request: &CreateService,
) -> Vec<String> {
    let warnings = data_paths::warnings(client, &request.image, &request.mounts, &request.args);
    let named = |warning| format!("service {}: {warning}", service.key);
    warnings.await.into_iter().map(named).collect()
}

/// Fails if an external network or volume does not exist.
async fn check_external(client: &Client, project: &Project) -> anyhow::Result<()> {
    let existing = network_names(client).await?;
    for network in project.networks.iter().filter(|network| network.external) {
        let name = &network.name;
        if !existing.contains(name) {
            let at = network
                .at
                .as_ref()
                .map_or_else(String::new, |at| format!("{at}: "));
            bail!(
                "{at}the external network '{name}' does not exist; create it with 'minicloud network create {name}'"
            );
        }
    }

    let existing = volume_names(client).await?;
    for volume in project.volumes.iter().filter(|volume| volume.external) {
        let (at, name) = (&volume.at, &volume.name);
        if !existing.contains(name) {
            bail!(
                "{at}: the external volume '{name}' does not exist; create it with 'minicloud volume create {name}'"
            );
        }
    }
    Ok(())
}

/// Creates the service, or updates it to match the project.
pub(crate) async fn service(
    client: &Client,
    loaded: &Loaded,
    service: &Service,
    image: &Resolved,
    names: &Names,
) -> anyhow::Result<Declared> {
    let request = request(loaded, service, image, names);
    let declared = client.declare_service(&request).await;
    declared.with_context(|| format!("service {}", service.key))
}

/// The request for the API.
pub(crate) fn request(
    loaded: &Loaded,
    service: &Service,
    image: &Resolved,
    names: &Names,
) -> CreateService {
    let (mode, replicas) = match service.mode {
        Mode::Replicated { replicas } => (ApiMode::Replicated, Some(replicas)),
        Mode::Global => (ApiMode::Global, None),
        Mode::ReplicatedJob { completions } => (ApiMode::ReplicatedJob, Some(completions)),
        Mode::GlobalJob => (ApiMode::GlobalJob, None),
    };

    let mut change = service.change();
    if works_alone(loaded, service) {
        change.update.order.get_or_insert(UpdateOrder::StopFirst);
        change.rollback.order.get_or_insert(UpdateOrder::StopFirst);
    }

    CreateService {
        name: Some(service.name.clone()),
        image: image.image.clone(),
        image_name: image.name.clone(),
        mode,
        replicas,
        networks: service
            .networks
            .iter()
            .map(|attachment| attachment.network.clone())
            .collect(),
        aliases: service
            .networks
            .iter()
            .map(|attachment| (attachment.network.clone(), attachment.aliases.clone()))
            .collect(),
        endpoint_mode: service.endpoint_mode,
        ports: service.ports.clone(),
        routes: service.routes.clone(),
        weight: service.weight,
        env: service.env.clone(),
        args: service.args.clone(),
        mounts: service.mounts.iter().map(mount).collect(),
        secrets: names.uses(service, FileKind::Secret),
        configs: names.uses(service, FileKind::Config),
        keyvalue: names.buckets(service),
        constraints: service
            .constraints
            .iter()
            .map(ToString::to_string)
            .collect(),
        labels: service.labels.clone(),
        placement_preferences: service
            .spread
            .iter()
            .map(|label| format!("spread={label}"))
            .collect(),
        change,
        ..CreateService::default()
    }
}

fn mount(mount: &minicloud_compose::VolumeMount) -> Mount {
    let (kind, source) = match &mount.source {
        MountSource::Volume(name) => (MountKind::Volume, name.clone()),
        MountSource::Host { path, .. } => (MountKind::Bind, path.display().to_string()),
    };
    Mount {
        kind,
        source,
        target: mount.target.clone(),
        read_only: mount.read_only,
        size_bytes: mount.size_bytes,
        copies: mount.copies,
    }
}
