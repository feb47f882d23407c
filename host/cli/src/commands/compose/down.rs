//! `compose down`: removes the services of a project.
use std::collections::BTreeSet;

use anyhow::ensure;
use clap::Args;
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::{RemoveVolume, ServiceSummary};
use minicloud_compose::Flavour;
use minicloud_core::copies::EXTERNAL_LABEL;
use minicloud_core::spec::Labels;
use minicloud_service_spec::volume_of_image;

use super::external::label_volumes;
use super::labels;
use super::node::ProjectNode;
use super::remaining::Remaining;
use crate::flags::service::WaitFlags;
use crate::format::render::volume::kept;
use crate::local_node::data_dir::Choice;
use crate::project::files::{self, Names, title};
use crate::project::load::ProjectArgs;
use crate::project::ownership::Owner;
use crate::project::stack;
use crate::project::survey::{ANONYMOUS_LABEL, OF_IMAGE_LABEL};
use crate::rollout::progress;
use crate::runtime::block_on;
use crate::terminal::output::warn;

#[derive(Args, Debug)]
pub(super) struct Down {
    /// Remove the volumes of the project too; their data is kept for a day
    #[arg(short, long)]
    volumes: bool,
    /// Delete that data at once, and that of the project's volumes that were removed earlier
    #[arg(long, requires = "volumes")]
    purge: bool,
    /// Also remove the services that another compose file has started in the project, and running commands of 'compose run'
    #[arg(long)]
    remove_orphans: bool,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Down {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let owner = self.owner(&self.project.within(outer))?;
        let name = &owner.name;
        let node = ProjectNode::find(choice, name)?;
        let was_running = node.is_running();
        if !node.exists() || !was_running && !node.is_own() {
            return Ok(());
        }

        // A stopped node of the project must run to remove the objects on it.
        let (node, client) = ProjectNode::ensure(choice, name, None)?;
        let removed = block_on(self.remove(&client, &owner));
        let is_needed = was_running && !matches!(removed, Ok(Removed::AllServices));
        if node.is_own() && !is_needed {
            node.release(&block_on(Remaining::find(&client, name))?)?;
        }
        removed.map(drop)
    }

    /// A project can go down by its name alone. But if it has a file, only that can tell which volumes are its own.
    fn owner(&self, args: &ProjectArgs) -> anyhow::Result<Owner> {
        match (args.load(), &args.options.project_name) {
            (Ok(loaded), _) => Ok(Owner::new(args, &loaded, Flavour::Compose)),
            (Err(_), Some(name)) if !self.volumes || args.main_file().is_none() => {
                Ok(Owner::named(name, Flavour::Compose))
            }
            (Err(error), _) => Err(error),
        }
    }

    /// Removes the objects that the project owns.
    async fn remove(&self, client: &Client, owner: &Owner) -> anyhow::Result<Removed> {
        let services = labels::services(client, &owner.name).await?;
        let name = &owner.name;
        ensure!(
            !services.is_empty() || stack::services(client, name).await?.is_empty(),
            "{name} is a deployed stack, and keeps running; remove it with 'minicloud stack rm {name}'"
        );
        owner.check_directory(client, &services).await?;
        owner.release_external_files(client).await?;
        let external = owner.external(&services);
        label_volumes(client, owner, &external).await?;
        let of_images = volumes_of_images(client, &services).await?;
        let removed = self.remove_services(client, owner, &services).await?;

        let is_own = |labels: &Labels| owner.has_created(labels);
        for file in files::prune(client, is_own, &Names::default()).await? {
            eprintln!("{} {}  removed", title(file.kind), file.name);
        }

        for network in client.networks().await? {
            let name = &network.name;
            if !is_own(&network.labels) || external.contains(&format!("network/{name}")) {
                continue;
            }
            if removed == Removed::AllServices || client.network(name).await?.services.is_empty() {
                client.remove_network(name).await?;
                eprintln!("Network {name}  removed");
            }
        }

        if !self.volumes {
            for volume in client.volumes().await? {
                let is_disposable = volume.labels.contains_key(ANONYMOUS_LABEL);
                if is_disposable && is_own(&volume.labels) && removed == Removed::AllServices {
                    self.remove_volume(client, &volume.name).await?;
                }
            }
            return Ok(removed);
        }

        let is_declared = |name: &String, labels: &Labels| {
            labels.contains_key(OF_IMAGE_LABEL) && removed == Removed::AllServices
                || owner.declared.iter().all(|it| it.volumes.contains(name))
        };
        for volume in client.volumes().await? {
            let name = &volume.name;
            let is_of_node = volume.labels.is_empty() && is_named_after_service(name, owner);
            if !is_own(&volume.labels) && !is_of_node {
                continue;
            }

            let is_in_use_by_image = of_images.contains(name) && removed == Removed::AllServices;
            if external.contains(&format!("volume/{name}")) || is_external(&volume.labels) {
                eprintln!("Volume {name}  kept, because it is external");
            } else if is_of_node && !is_in_use_by_image {
                eprintln!("Volume {name}  kept, because it has no label of the project");
            } else if !is_of_node && !is_declared(name, &volume.labels) {
                eprintln!("Volume {name}  kept, because it is not in the file");
            } else {
                self.remove_volume(client, name).await?;
            }
        }

        if self.purge {
            for volume in client.deleted_volumes().await? {
                if is_own(&volume.labels)
                    && is_declared(&volume.name, &volume.labels)
                    && !is_external(&volume.labels)
                {
                    self.remove_volume(client, &volume.id.to_string()).await?;
                }
            }
        }
        Ok(removed)
    }

    async fn remove_services(
        &self,
        client: &Client,
        owner: &Owner,
        services: &[ServiceSummary],
    ) -> anyhow::Result<Removed> {
        let (mut own, mut removed) = (Vec::new(), Removed::AllServices);
        for service in services {
            let mut declared = owner.declared.iter();
            let is_orphan = declared.any(|file| !file.services.contains(&service.name));
            match owner.other_file(&service.labels) {
                Some(file) if is_orphan && !self.remove_orphans => {
                    let (key, file) = (labels::key(service), file.display());
                    eprintln!(
                        "Service {key}  kept, because it is from {file}; --remove-orphans removes it"
                    );
                    removed = Removed::SomeServices;
                }
                _ => own.push(service),
            }
        }

        // A `compose run` that was killed has left its service.
        let all = client.services().await?;
        for service in all
            .iter()
            .filter(|it| it.labels.get(labels::ONE_OFF_OF) == Some(&owner.name))
        {
            if service.replicas_running == 0 || self.remove_orphans {
                own.push(service);
            } else {
                eprintln!(
                    "Service {}  kept, because its command still runs; --remove-orphans removes it",
                    service.name
                );
                removed = Removed::SomeServices;
            }
        }

        let removals = own.iter().map(async |service| {
            client.remove_service(&service.name).await?;
            progress::wait_for_removal(client, &service.name, WaitFlags::QUIET).await?;
            eprintln!("Service {}  removed", labels::key(service));
            anyhow::Ok(())
        });
        try_join_all(removals).await?;
        Ok(removed)
    }

    async fn remove_volume(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let request = RemoveVolume { purge: self.purge };
        let removed = client.remove_volume(name, &request).await?;

        eprintln!("Volume {name}  removed");
        warn(&removed.warnings);
        if let Some(volume) = &removed.kept {
            eprintln!("{}", kept(volume, "minicloud volume undelete"));
        }
        Ok(())
    }
}

/// The volumes that the images of these services have asked for. A node creates them without labels.
async fn volumes_of_images(
    client: &Client,
    services: &[ServiceSummary],
) -> anyhow::Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for service in services {
        let task = client.service(&service.name).await?.spec.task;
        for mount in task.mounts {
            if mount.source == volume_of_image(&service.name, &mount.target)
                && let Ok(image) = client.image(&task.image.digest.to_string()).await
                && image.defaults.volumes.contains(&mount.target)
            {
                names.insert(mount.source);
            }
        }
    }
    Ok(names)
}

fn is_named_after_service(volume: &str, owner: &Owner) -> bool {
    let mut services = owner.declared.iter().flat_map(|file| &file.services);
    services.any(|service| volume.starts_with(&format!("{service}-")))
}

fn is_external(labels: &Labels) -> bool {
    labels.contains_key(EXTERNAL_LABEL)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Removed {
    AllServices,
    /// Those of another compose file remain.
    SomeServices,
}
