//! `deploy --dry-run`: prints how the services of the cluster differ from those of the project.
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, anyhow};
use minicloud_client::Client;
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::ErrorKind;
use minicloud_compose::{Loaded, Project, Service, Source};
use minicloud_core::spec::{Digest, Image, ServiceSpec};
use minicloud_service_spec::detached_spec_with;
use serde_json::{Value, json};

use crate::image::build;
use crate::project::builds::Builds;
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::{declare, files};
use crate::terminal::output::say;

/// Each setting of a service by its path, such as `env.LOG`.
type Settings = BTreeMap<String, String>;

pub async fn print(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    removed: &[String],
) -> anyhow::Result<()> {
    let mut images = Vec::new();
    for service in &project.services {
        let image = wanted_image(client, loaded, project, service).await;
        images.push(image.with_context(|| format!("service {}", service.key))?);
    }
    let names = files::find(client, project).await?;

    let existing = client.networks().await?;
    for name in project.networks.iter().map(|network| &network.name) {
        if !existing.iter().any(|network| network.name == *name) {
            say!("+ network {name}");
        }
    }
    let existing = client.volumes().await?;
    for name in project.volumes.iter().map(|volume| &volume.name) {
        if !existing.iter().any(|volume| volume.name == *name) {
            say!("+ volume {name}");
        }
    }

    for (service, (resolved, digest, defaults)) in project.services.iter().zip(images) {
        let request = declare::request(loaded, service, &resolved, &names);
        let networks = request.networks.clone();
        let name = resolved.name.unwrap_or(resolved.image);
        let wanted = detached_spec_with(request, Image { name, digest }, defaults)
            .map_err(|error| anyhow!("service {}: {}", service.key, error.error))?;
        print_service(client, wanted, &networks).await?;
    }

    for name in removed {
        say!("- service {name}");
    }
    Ok(())
}

/// Builds the image, but leaves it out of the cluster.
async fn wanted_image(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    service: &Service,
) -> anyhow::Result<(Resolved, Digest, ImageDefaults)> {
    let Source::Build(source) = &service.source else {
        let resolved = image::resolve(
            client,
            loaded,
            project,
            service,
            BuildWhen::Never,
            None,
            &mut Builds::default(),
        )
        .await?;
        let detail = client.image(&resolved.image).await?;
        return Ok((resolved, detail.summary.digest, detail.defaults));
    };

    let image = image::name(project, service);
    eprintln!("Building {image} in {}", source.folder.display());
    let options = image::options(loaded, service, source)?;
    let built = build::build(client, &source.folder, &options).await?;
    Ok((
        Resolved {
            image,
            name: None,
            built: None,
        },
        built.digest(),
        built.defaults,
    ))
}

async fn print_service(
    client: &Client,
    mut wanted: ServiceSpec,
    networks: &[String],
) -> anyhow::Result<()> {
    let name = wanted.name.clone();
    let current = match client.service(&name).await {
        Err(error) if error.kind() == Some(ErrorKind::NotFound) => {
            say!("+ service {name}");
            return Ok(());
        }
        found => found?,
    };
    wanted.keep_size_of(&current.spec);
    let wanted = settings(&wanted, networks)?;

    let networks = Vec::from_iter(current.vips.into_iter().map(|vip| vip.network));
    let current = settings(&current.spec, &networks)?;

    let mark = if current == wanted { '=' } else { '~' };
    say!("{mark} service {name}");
    for path in BTreeSet::from_iter(current.keys().chain(wanted.keys())) {
        let [old, new] =
            [&current, &wanted].map(|all| all.get(path).map_or("none", String::as_str));
        if old != new {
            say!("    {path}: {old} -> {new}");
        }
    }
    Ok(())
}

/// Has names in place of ids, because the wanted networks and files may not exist yet.
fn settings(spec: &ServiceSpec, networks: &[String]) -> anyhow::Result<Settings> {
    let task = &spec.task;
    let files = |files: &[minicloud_core::spec::FileReference]| {
        Value::from_iter(
            files
                .iter()
                .map(|file| (file.target.clone(), file.name.clone())),
        )
    };
    let aliases = spec
        .networks
        .iter()
        .map(|attachment| attachment.aliases.clone());

    let mut value = serde_json::to_value(spec)?;
    value["networks"] = Value::from_iter(networks.iter().cloned().zip(aliases));
    value["task"]["image"] = json!(format!("{:.19}", task.image.digest.to_string()));
    value["task"]["secrets"] = files(&task.secrets);
    value["task"]["configs"] = files(&task.configs);
    value["task"]["keyvalue"] =
        Value::from_iter(task.keyvalue.iter().map(|bucket| bucket.spec.to_string()));
    value["task"]["force_update"] = Value::Null;

    let mut settings = Settings::new();
    flatten("", &value, &mut settings);
    Ok(settings)
}

fn flatten(path: &str, value: &Value, settings: &mut Settings) {
    match value {
        Value::Null => {}
        Value::Object(fields) => {
            for (name, field) in fields {
                match path {
                    "" | "task" => flatten(name, field, settings),
                    _ => flatten(&format!("{path}.{name}"), field, settings),
                }
            }
        }
        _ => drop(settings.insert(path.to_owned(), value.to_string())),
    }
}
