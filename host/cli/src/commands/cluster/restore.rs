//! `init --from-backup`: continues a cluster from a backup, with this machine as its only manager.
use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_client::types::{BackupSummary, BackupVolume};
use minicloud_core::state::Role;
use minicloud_node::node::Start as NodeStart;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::restore::{ContinuousVolume, RestoreOptions, VolumeSource, restore};
use minicloud_node_base::env::Env;

use super::new_node::print_how_to_join;
use super::{Init, RestoreArgs};
use crate::backup;
use crate::format::render::iso_time;
use crate::local_node::launch::{Creates, launch_request, remove_failed_node};
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};

impl RestoreArgs {
    /// Fails if `--passphrase-file` is used without `--from-backup`.
    pub(crate) fn check_without_backup(&self) -> anyhow::Result<()> {
        if self.passphrase.is_given() {
            bail!("--passphrase-file has no effect without --from-backup");
        }
        Ok(())
    }
}

impl Init {
    pub(super) fn restore(self, folder: &Path) -> anyhow::Result<()> {
        let place = self.restore.from_backup.context("there is no backup")?;
        let keep_workers = !self.restore.without_workers;
        let options = RestoreOptions {
            addresses: self.addresses.resolve(None)?,
            availability: self.availability,
            hostname: self.hostname,
            keep_workers,
        };
        let advertised = options.addresses.advertise;
        let source = backup::open(&place, &self.restore.passphrase)?;

        let existed = folder.is_dir();
        let restored = DataDir::lock(folder).map_err(Into::into).and_then(|dir| {
            block_on(restore(&Env::real(), &dir, source, options))
                .with_context(|| format!("cannot restore the backup {place}"))
        });
        if restored.is_err() {
            remove_failed_node(folder, existed);
        }
        let mut report = restored?;

        let is_continuous = |name: &str| report.continuous.iter().any(|volume| volume.name == name);
        (report.summary.volumes).retain(|volume| !is_continuous(&volume.name));
        let is_lost = |volume: &BackupVolume| report.waiting.contains(&volume.name);
        let advice = "their tasks wait, and 'minicloud why' shows how to continue";
        warn(&backup::missing(&report.summary, is_lost, advice));
        warn(&warnings(&report.summary, keep_workers, advertised));
        report.continuous.iter().for_each(print_source);
        if !report.paused.is_empty() {
            warn(&[format!(
                "these backups are paused, because the original cluster may still write there: {}; 'minicloud why' shows how to resume them with --take-over",
                report.paused.join(", ")
            )]);
        }
        let client = launch_request(
            self.addresses.request(folder, NodeStart::Open),
            self.foreground,
            Creates::Nothing,
        )?;
        if let Some(client) = client {
            let info = block_on(client.info())?;
            say!(
                "Cluster {} continues from the backup: this node ({}) is now its only manager.\n",
                info.cluster_id,
                info.node_id
            );
            print_how_to_join(folder, &client)?;
        }
        Ok(())
    }
}

fn print_source(
    ContinuousVolume {
        name, url, source, ..
    }: &ContinuousVolume,
) {
    match source {
        VolumeSource::Bucket(at) => eprintln!(
            "Restored volume {name} from {url}, as it was at {}",
            iso_time(at.0)
        ),
        VolumeSource::ClusterBackup => eprintln!(
            "Restored volume {name} from the backup of the cluster; {url} has no later change"
        ),
        VolumeSource::ClusterBackupInstead(reason) => warn(&[format!(
            "volume '{name}' has the data in the backup of the cluster, because {url} cannot be restored: {reason}; to get newer data from there, run 'minicloud volume restore --force --from {url} {name}'"
        )]),
        VolumeSource::Folder => warn(&[format!(
            "volume '{name}' keeps the folder that the data directory already has, and is not restored from {url}"
        )]),
        VolumeSource::Missing(reason) => warn(&[format!(
            "cannot restore volume '{name}' from {url}: {reason}; its tasks wait until you run 'minicloud volume restore --from {url} {name}'"
        )]),
        _ => {}
    }
}

/// Returns warnings about volumes whose data in the backup is not used, and about
/// workers that cannot find the new manager.
fn warnings(summary: &BackupSummary, keep_workers: bool, address: SocketAddr) -> Vec<String> {
    let is_kept = |hostname: &Option<String>| {
        let mut nodes = summary.nodes.iter();
        keep_workers
            && nodes
                .any(|node| Some(&node.hostname) == hostname.as_ref() && node.role == Role::Worker)
    };
    let mut warnings = Vec::new();

    let mut unused = Vec::new();
    for volume in summary.volumes.iter().filter(|volume| volume.has_data) {
        if is_kept(&volume.node) {
            let node = volume.node.as_deref().unwrap_or_default();
            unused.push(format!("{} (on {node})", volume.name));
        }
    }
    if !unused.is_empty() {
        warnings.push(format!(
            "these volumes keep the data that their workers have now, not the data in the backup: {}; if a worker has lost its data, unpack it from the backup; docs/operate/backups.md explains how",
            unused.join(", ")
        ));
    }

    let mut managers = Vec::new();
    for node in summary
        .nodes
        .iter()
        .filter(|node| node.role == Role::Manager)
    {
        managers.push(node.address);
    }
    let has_workers = summary.nodes.len() > managers.len();
    if keep_workers && has_workers && !managers.contains(&address) {
        let addresses: Vec<String> = managers.iter().map(ToString::to_string).collect();
        warnings.push(format!(
            "the workers in the backup expect a manager at {}, but this node has another address; join the workers again as new nodes",
            addresses.join(", ")
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::BackupNode;
    use minicloud_core::id::{ClusterId, Index, VolumeId};
    use minicloud_core::time::Timestamp;

    use super::*;

    #[test]
    fn volumes_whose_data_is_not_used_are_named() {
        let address = ([127, 0, 0, 1], 2377).into();
        let node = |hostname: &str, role| BackupNode {
            hostname: hostname.to_owned(),
            role,
            address,
        };
        let volume = |id, name: &str, node: &str| BackupVolume {
            id: VolumeId(id),
            name: name.to_owned(),
            node: Some(node.to_owned()),
            has_data: true,
            omission: None,
        };
        let summary = BackupSummary {
            format: 1,
            version: String::new(),
            cluster_id: ClusterId(1),
            created_at_ms: Timestamp(0),
            index: Index(0),
            nodes: vec![node("node1", Role::Manager), node("node2", Role::Worker)],
            services: Vec::new(),
            networks: Vec::new(),
            secrets: Vec::new(),
            configs: Vec::new(),
            volumes: vec![volume(1, "near", "node1"), volume(2, "far", "node2")],
            images: Vec::new(),
            missing_images: Vec::new(),
        };

        let [warning] = &warnings(&summary, true, address)[..] else {
            panic!("there is one warning");
        };
        assert!(
            warning.contains("in the backup: far (on node2);"),
            "{warning}"
        );
        assert!(warnings(&summary, false, address).is_empty());
    }
}
