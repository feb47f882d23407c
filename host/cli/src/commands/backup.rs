//! `backup`: saves the state of the cluster in an encrypted file, and shows what is in such a file.
//! `init --from-backup` restores it.
mod create;
mod inspect;
mod schedule;

use clap::Subcommand;
use minicloud_client::Client;
use minicloud_core::version::ClusterVersion;

use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::runtime::block_on;

#[derive(Subcommand)]
pub(super) enum Backup {
    /// Save the services, networks, secrets, configs and images of the cluster in an encrypted file
    Create(create::Create),
    /// Check a backup, and show what it contains
    Inspect(inspect::Inspect),
    /// Let the cluster upload backups to S3 on a schedule, or show that schedule
    Schedule(schedule::Schedule),
}

impl Backup {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        match self {
            Backup::Create(create) => {
                block_on(async { create.run(&connect::client(choice).await?).await })
            }
            Backup::Inspect(inspect) => block_on(inspect.run()),
            Backup::Schedule(schedule) => {
                block_on(async { schedule.run(&connect::client(choice).await?).await })
            }
        }
    }
}

/// A node of version 0.5 saves no volume unless it is asked to.
async fn omits_volumes(client: &Client) -> anyhow::Result<bool> {
    let version = client.version().await?.version;
    Ok(ClusterVersion::of_program(&version) < Some(ClusterVersion::V0_6))
}
