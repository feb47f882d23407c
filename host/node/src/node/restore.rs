//! Writes the data directory of a new manager that continues a cluster from a backup. The caller
//! then starts the node like any other. The start moves the volumes to their place.
mod buckets;
mod waiting;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::net::UdpSocket;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_backup::archive::{self, Part, PartReader, Source, Unpacker};
use minicloud_client::types::BackupSummary;
use minicloud_core::command::{Command, RestoredCluster};
use minicloud_core::id::{Index, NodeId, VolumeId};
use minicloud_core::state::{Availability, ClusterState, Role, Row};
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::disk::{FileError, at, create_dir, remove_dir};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::raft::promise::Promise;
use minicloud_node_consensus::raft::recover;
use minicloud_node_transport::frame;
use minicloud_node_transport::identity::{Authority, Identity, NodeKey, Subject};

use super::data_dir::{DataDir, NodeFile, VOLUMES};
use super::enter::machine_hostname;
use super::member;
use super::settings::Settings;
use crate::addresses::{Addresses, DnsListen};
use crate::manager::seal::SealKey;
use buckets::Buckets;
pub use buckets::{ContinuousVolume, VolumeSource};

/// The folder in the data directory into which volumes are unpacked. Without a node, it is what an
/// interrupted attempt has left, and [`restore`] removes it.
const UNPACKED_VOLUMES: &str = "volumes.new";

/// The settings of the new node.
pub struct RestoreOptions {
    pub addresses: Addresses,
    pub availability: Availability,
    /// The default is the hostname of the machine.
    pub hostname: Option<String>,
    /// Whether the workers in the backup stay members of the cluster, with their volumes.
    pub keep_workers: bool,
}

/// What a restore has done.
pub struct RestoreReport {
    pub summary: BackupSummary,
    /// The volumes that had a continuous backup, and no copy on a worker that stays.
    pub continuous: Vec<ContinuousVolume>,
    /// The paths to which the cluster does not write until they are taken over.
    pub paused: Vec<String>,
    /// The volumes without a continuous backup whose data is lost. Their tasks wait.
    pub waiting: Vec<String>,
}

/// Writes the files of the new node. The data directory must not contain a node.
///
/// After an error or an interruption, the caller can try again.
pub async fn restore(
    env: &Env,
    dir: &DataDir,
    source: Source,
    options: RestoreOptions,
) -> anyhow::Result<RestoreReport> {
    dir.must_be_empty()?;
    dir.remove_raft(&*env.disk)?;
    remove_dir(&dir.path().join(UNPACKED_VOLUMES))?;

    // This fails early if an address is in use. It also chooses a port if the port is 0.
    let socket = member::listen(options.addresses.listen)?;
    let listen = member::local_address(&socket)?;
    if let DnsListen::At(address) = options.addresses.dns {
        UdpSocket::bind(address).with_context(|| format!("cannot listen on {address}"))?;
    }
    drop(socket);

    let (unpacked, summary) = Unpacked::read(dir.path(), source, options.keep_workers)?;
    let mut report = RestoreReport {
        summary,
        continuous: Vec::new(),
        paused: Vec::new(),
        waiting: Vec::new(),
    };
    create(env, dir, unpacked, &options, listen.port(), &mut report).await?;
    Ok(report)
}

/// The parts of a backup that were read. Images are already in the data directory, and volumes in
/// [`UNPACKED_VOLUMES`].
#[derive(Default)]
struct Unpacked {
    state: ClusterState,
    seal_key: Option<SealKey>,
    volumes: BTreeSet<VolumeId>,
}

impl Unpacked {
    fn read(
        dir: &Path,
        source: Source,
        keep_workers: bool,
    ) -> anyhow::Result<(Unpacked, BackupSummary)> {
        let mut unpacked = Unpacked::default();
        let volumes = dir.join(UNPACKED_VOLUMES);
        create_dir(&volumes)?;
        let mut node_folder = Unpacker::new(dir)?;
        let mut volumes_folder = Unpacker::new(&volumes)?;

        let summary = archive::read(source, |summary, part, content| match part {
            Part::State => {
                unpacked.read_state(summary, content)?;
                unpacked.choose_volumes(summary, keep_workers);
                unpacked.check(summary, dir).map_err(io::Error::other)
            }
            Part::SealKey => unpacked.read_seal_key(content),
            Part::Images => node_folder.unpack(content),
            Part::Volume(volume) if unpacked.volumes.contains(&volume) => {
                volumes_folder.unpack(content)
            }
            Part::Volume(_) => Ok(()),
        })?;
        Ok((unpacked, summary))
    }

    /// Chooses the volumes that the new node gets. Workers that stay have the others.
    fn choose_volumes(&mut self, summary: &BackupSummary, keep_workers: bool) {
        for volume in &summary.volumes {
            if volume.has_data && !(keep_workers && self.is_on_worker(volume.id)) {
                self.volumes.insert(volume.id);
            }
        }
    }

    /// Checks whether the backup can be restored. This happens before the large parts are unpacked.
    fn check(&self, summary: &BackupSummary, dir: &Path) -> anyhow::Result<()> {
        if self.state.cluster.is_none() {
            bail!("the backup contains no cluster");
        }
        if self.state.cluster_version() > ClusterVersion::CURRENT {
            bail!(
                "the backup is from a cluster of minicloud {}; use that version or a later one",
                summary.version
            );
        }

        let volumes = dir.join(VOLUMES);
        if fs::metadata(&volumes).is_ok_and(|folder| folder.dev() != disk_of(dir)) {
            bail!(
                "{} is on another disk than {}, so restored volumes cannot be moved there; choose another directory with --data-dir",
                volumes.display(),
                dir.display()
            );
        }

        let mut existing = Vec::new();
        for volume in &self.volumes {
            let folder = dir.join(VOLUMES).join(volume.to_string());
            if folder.exists() {
                existing.push(folder.display().to_string());
            }
        }
        if !existing.is_empty() {
            bail!(
                "these folders of volumes exist already: {}; move them away, or choose another directory with --data-dir",
                existing.join(", ")
            );
        }
        Ok(())
    }

    fn read_state(
        &mut self,
        summary: &BackupSummary,
        content: &mut PartReader<'_>,
    ) -> io::Result<()> {
        let mut frames = Vec::new();
        content.read_to_end(&mut frames)?;
        let mut frames = &frames[..];
        while let Some(row) = frame::take::<Row>(&mut frames)? {
            self.state.put_row(row);
        }
        self.state.set_index(summary.index);
        Ok(())
    }

    fn read_seal_key(&mut self, content: &mut PartReader<'_>) -> io::Result<()> {
        let mut bytes = zeroize::Zeroizing::new([0; SealKey::BYTES]);
        content.read_exact(&mut *bytes)?;
        self.seal_key = SealKey::from_bytes(&*bytes);
        Ok(())
    }

    fn is_on_worker(&self, volume: VolumeId) -> bool {
        let volume = self.state.volumes.get(&volume);
        let node = volume.and_then(|volume| self.state.nodes.get(&volume.node?));
        node.is_some_and(|node| node.role == Role::Worker)
    }
}

/// Returns the number of the disk that contains a folder.
fn disk_of(folder: &Path) -> u64 {
    fs::metadata(folder).map_or(0, |folder| folder.dev())
}

/// Moves restored volumes to the folder of the node's volumes. Each start of the node calls this
/// first, so an interruption does no harm.
pub(super) fn move_volumes(dir: &Path) -> Result<(), FileError> {
    let (from, to) = (dir.join(UNPACKED_VOLUMES), dir.join(VOLUMES));
    let volumes = match fs::read_dir(from.join(VOLUMES)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return remove_dir(&from),
        volumes => volumes.map_err(at(&from))?,
    };

    create_dir(&to)?;
    for volume in volumes {
        let volume = volume.map_err(at(&from))?;
        let new = to.join(volume.file_name());
        fs::rename(volume.path(), &new).map_err(at(&new))?;
    }

    // The volumes must be in their new place on disk before their old folder is removed.
    let synced = File::open(&to).and_then(|folder| folder.sync_all());
    synced.map_err(at(&to))?;
    remove_dir(&from)
}

async fn create(
    env: &Env,
    dir: &DataDir,
    unpacked: Unpacked,
    options: &RestoreOptions,
    port: u16,
    report: &mut RestoreReport,
) -> anyhow::Result<()> {
    let mut addresses = options.addresses;
    addresses.listen.set_port(port);
    if addresses.advertise.port() == 0 {
        addresses.advertise.set_port(port);
    }
    let hostname = options.hostname.clone().unwrap_or_else(machine_hostname);

    let mut state = unpacked.state.clone();
    let outcome = recover::apply(env, &mut state, |epoch| {
        Command::RestoreCluster(RestoredCluster {
            hostname: hostname.clone(),
            availability: options.availability,
            address: addresses.advertise,
            epoch,
            volumes: unpacked.volumes.iter().copied().collect(),
            keep_workers: options.keep_workers,
        })
    });
    let node = outcome?.node.context("the backup contains no cluster")?;
    let buckets = Buckets {
        env,
        dir: dir.path(),
        unpacked: &unpacked,
        node,
    };
    buckets.restore(&mut state, report).await?;
    report.waiting = waiting::hold_back_lost_volumes(&unpacked.state, &mut state, node, dir.path());
    let cluster = state
        .cluster
        .as_ref()
        .context("the backup contains no cluster")?;

    recover::restore(env, &dir.raft()?, &state, node).await?;
    if let Some(key) = &unpacked.seal_key {
        dir.seal_keys()?.keep(key)?;
    }
    dir.write_identity(&identity(env, &state, node)?)?;
    Settings::new(dir.path(), addresses, hostname).write(dir.path())?;

    // The node exists as soon as its node file does, so the images and volumes must be on disk
    // first.
    rustix::fs::sync();
    dir.write_node(&NodeFile {
        version: NodeFile::VERSION,
        node,
        role: Role::Manager,
        cluster: cluster.settings.id,
        epoch: cluster.epoch,
        listen: addresses.listen,
        advertise: addresses.advertise,
        managers: Vec::new(),
        contacts: Vec::new(),
        promise: Promise::default(),
    })?;
    Ok(())
}

/// Signs a certificate for the new node with the authority of the cluster.
fn identity(env: &Env, state: &ClusterState, node: NodeId) -> anyhow::Result<Identity> {
    let cluster = state
        .cluster
        .as_ref()
        .context("the backup contains no cluster")?;
    let settings = &cluster.settings;
    let authority = Authority::from_pem(&settings.ca_certificate, &settings.ca_key)?;
    let key = NodeKey::generate()?;
    let subject = Subject {
        node,
        role: Role::Manager,
        cluster: settings.id,
        issued: Index(node.0),
    };
    let certificate = authority.sign(&key.request_der()?, subject, env.now())?;
    Ok(key.into_identity(certificate, authority.certificate().clone())?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use minicloud_client::types::BackupVolume;
    use minicloud_core::command::Request;
    use minicloud_core::spec::{Labels, VolumeSpec};
    use minicloud_node_consensus::bootstrap::{self, ClusterOptions, FIRST_NODE};

    use super::*;
    use crate::backup::{Contents, VolumeData};
    use crate::worker::volumes::LocalVolumes;

    const DATA: [VolumeId; 2] = [VolumeId(7), VolumeId(8)];

    /// A backup of a manager with two volumes, which contain one file each.
    fn backup(env: &Env) -> Vec<u8> {
        let address = ([127, 0, 0, 1], 2377).into();
        let options = ClusterOptions {
            hostname: "lost".to_owned(),
            availability: Availability::Active,
            address,
            address_pool: "10.0.0.0/8".parse().unwrap(),
        };
        let (cluster, _) = bootstrap::prepare(env, &options).unwrap();
        let cluster_id = cluster.id;
        let mut commands = vec![
            Command::AddNode {
                hostname: options.hostname,
                role: Role::Manager,
                availability: options.availability,
                address,
            },
            Command::CreateCluster(cluster),
        ];

        let folder = tempfile::tempdir().unwrap();
        let local = Arc::new(LocalVolumes::new(folder.path().to_owned()));
        let (mut volumes, mut in_summary) = (Vec::new(), Vec::new());
        for id in DATA {
            let name = format!("data{}", id.0);
            let data = folder.path().join(id.to_string());
            fs::create_dir(&data).unwrap();
            fs::write(data.join("file"), &name).unwrap();
            volumes.push((id, VolumeData::ThisNode(local.clone())));
            in_summary.push(BackupVolume {
                id,
                name: name.clone(),
                node: Some("lost".to_owned()),
                has_data: true,
                omission: None,
            });
            let spec = VolumeSpec {
                name,
                labels: Labels::new(),
                node: Some(FIRST_NODE),
            };
            commands.push(Command::CreateVolume { id, spec });
        }

        let mut state = ClusterState::default();
        for (index, command) in (1..).zip(commands) {
            let request = Request {
                at: env.now(),
                key: None,
                command,
            };
            state.apply(Index(index), &request).0.unwrap();
        }

        let summary = BackupSummary {
            format: archive::FORMAT_VERSION,
            version: "0.3.0".to_owned(),
            cluster_id,
            created_at_ms: env.now(),
            index: state.index,
            nodes: Vec::new(),
            services: Vec::new(),
            networks: Vec::new(),
            secrets: Vec::new(),
            configs: Vec::new(),
            volumes: in_summary,
            images: Vec::new(),
            missing_images: Vec::new(),
        };
        let contents = Contents {
            summary,
            state,
            seal_key: None,
            image_names: b"{}".to_vec(),
            components: Vec::new(),
            volumes,
        };
        let mut written = Vec::new();
        crate::backup::write(contents, &mut written).unwrap();
        written
    }

    async fn restore_in(env: &Env, dir: &DataDir, backup: &[u8]) -> anyhow::Result<BackupSummary> {
        let any = ([127, 0, 0, 1], 0).into();
        let options = RestoreOptions {
            addresses: Addresses {
                listen: any,
                advertise: any,
                ingress: any.ip(),
                dns: DnsListen::Off,
                port_offset: 0,
            },
            availability: Availability::Active,
            hostname: Some("new".to_owned()),
            keep_workers: true,
        };
        let source = Box::new(io::Cursor::new(backup.to_vec()));
        Ok(restore(env, dir, source, options).await?.summary)
    }

    #[tokio::test]
    async fn an_interrupted_restore_can_be_repeated() {
        let env = Env::real();
        let backup = backup(&env);
        let folder = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(folder.path()).unwrap();

        // The last step fails, because a folder has the name of its temporary file.
        let obstacle = folder.path().join("node.new");
        fs::create_dir(&obstacle).unwrap();
        restore_in(&env, &dir, &backup).await.unwrap_err();
        fs::remove_dir(&obstacle).unwrap();
        restore_in(&env, &dir, &backup).await.unwrap();

        // The second start has nothing to move.
        for _ in 0..2 {
            move_volumes(folder.path()).unwrap();
            for id in DATA {
                let file = folder
                    .path()
                    .join(VOLUMES)
                    .join(id.to_string())
                    .join("file");
                assert_eq!(fs::read_to_string(file).unwrap(), format!("data{}", id.0));
            }
            assert!(!folder.path().join(UNPACKED_VOLUMES).exists());
        }
    }

    #[tokio::test]
    async fn existing_volumes_are_reported_together_before_anything_is_unpacked() {
        let env = Env::real();
        let folder = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(folder.path()).unwrap();
        let existing = DATA.map(|id| folder.path().join(VOLUMES).join(id.to_string()));
        for volume in &existing {
            fs::create_dir_all(volume).unwrap();
        }

        let error = restore_in(&env, &dir, &backup(&env)).await.unwrap_err();
        let error = error.to_string();
        for volume in &existing {
            assert!(error.contains(volume.to_str().unwrap()), "{error}");
        }
        assert!(!folder.path().join("images").exists());
    }
}
