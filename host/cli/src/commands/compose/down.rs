//! `compose down`: removes the services of a project.
use clap::Args;
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::RemoveVolume;
use minicloud_core::spec::Labels;

use super::labels;
use super::node::ProjectNode;
use super::remaining::Remaining;
use crate::flags::service::WaitFlags;
use crate::format::render::volume::kept;
use crate::local_node::data_dir::Choice;
use crate::project::files::{self, Names, title};
use crate::project::load::ProjectArgs;
use crate::rollout::progress;
use crate::runtime::block_on;
use crate::terminal::output::warn;

#[derive(Args, Debug)]
pub struct Down {
    /// Remove the volumes of the project too; their data is kept for a day
    #[arg(short, long)]
    volumes: bool,
    /// Delete that data at once, and that of the project's volumes that were removed earlier
    #[arg(long, requires = "volumes")]
    purge: bool,
    /// Accepted for compatibility with Docker; such services are always removed
    #[arg(long, hide = true)]
    remove_orphans: bool,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Down {
    pub fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let name = self.project.within(outer).name()?;
        let node = ProjectNode::find(choice, &name)?;
        let has_node = node.exists() && (node.is_running() || node.is_own());
        if !has_node {
            return Ok(());
        }

        // A stopped node of the project must run to remove the objects on it.
        let (node, client) = ProjectNode::ensure(choice, &name, None)?;
        block_on(self.remove(&client, &name))?;
        if node.is_own() {
            node.release(&block_on(Remaining::find(&client, &name))?)?;
        }
        Ok(())
    }

    /// Removes all objects of the project.
    async fn remove(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let services = labels::services(client, name).await?;
        let removals = services.iter().map(async |service| {
            client.remove_service(&service.name).await?;
            progress::wait_for_removal(client, &service.name, WaitFlags::QUIET).await?;
            eprintln!("Service {}  removed", labels::key(service));
            anyhow::Ok(())
        });
        try_join_all(removals).await?;

        let is_own = |labels: &Labels| labels::is_of(labels, name);
        for file in files::prune(client, is_own, &Names::default()).await? {
            eprintln!("{} {}  removed", title(file.kind), file.name);
        }
        for network in client.networks().await? {
            if is_own(&network.labels) {
                client.remove_network(&network.name).await?;
                eprintln!("Network {}  removed", network.name);
            }
        }

        if self.volumes {
            for volume in client.volumes().await? {
                if is_own(&volume.labels) {
                    self.remove_volume(client, &volume.name).await?;
                }
            }
        }
        if self.purge {
            for volume in client.deleted_volumes().await? {
                if is_own(&volume.labels) {
                    self.remove_volume(client, &volume.id.to_string()).await?;
                }
            }
        }
        Ok(())
    }

    async fn remove_volume(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let mut request = RemoveVolume::default();
        request.purge = self.purge;
        let removed = client.remove_volume_with(name, &request).await?;

        eprintln!("Volume {name}  removed");
        warn(&removed.warnings);
        if let Some(volume) = &removed.kept {
            eprintln!("{}", kept(volume, "minicloud volume undelete"));
        }
        Ok(())
    }
}
