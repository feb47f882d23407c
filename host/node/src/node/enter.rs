//! The first step of each start: creates a cluster, joins one, or opens the existing node. Stores
//! the settings that later starts need.
use std::io::{ErrorKind, Write};
use std::net::{Ipv4Addr, Ipv6Addr, UdpSocket};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use minicloud_core::state::Role;
use minicloud_node_base::disk::write_atomic;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap::ClusterOptions;
use tracing::{info, warn};

use super::options::{Reopen, Start};
use super::settings::{Settings, place};
use super::{address_keeper, copies};
use crate::addresses::follow::{Followed, find};
use crate::addresses::{Addresses, CurrentAddresses, InterfaceAddress};
use crate::manager::join::{self, Joining};
use crate::node::data_dir::{DataDir, DataDirError, PID, STARTING};
use crate::node::member::{self, Member, MemberError};
use crate::node::restore;

/// An open node.
pub(super) struct Entered {
    pub member: Member,
    pub settings: Settings,
    pub current: CurrentAddresses,
}

/// Creates the node, unless `start` is [`Start::Open`], and opens it.
pub(super) async fn enter(
    env: &Env,
    dir: DataDir,
    start: Start,
    reopen: &Reopen,
) -> anyhow::Result<Entered> {
    let (socket, mut settings, current) = match &start {
        Start::Open => prepare_existing(env, &dir, reopen).await?,
        Start::CreateCluster {
            addresses,
            hostname,
            ..
        }
        | Start::Join {
            addresses,
            hostname,
            ..
        } => {
            let addresses = addresses.listening_in_advertised_family();
            let hostname = hostname.clone().unwrap_or_else(machine_hostname);
            let mut settings = Settings::new(dir.path(), addresses, hostname);
            let socket = prepare_new(env, &dir, start, &mut settings).await?;
            let current = CurrentAddresses::new(settings.addresses);
            (socket, settings, current)
        }
    };

    if let Some(metrics) = reopen.metrics {
        settings.metrics = metrics;
        if let Err(error) = Settings::change(dir.path(), |stored| stored.metrics = metrics) {
            warn!(error = %format_args!("{error:#}"), "cannot store the address for metrics");
        }
    }

    let member = Member::open(env, dir, socket).await?;
    if member.file.advertise != settings.addresses.advertise {
        // The disk was too full for the new address.
        member.peers.move_to(settings.addresses.advertise);
    }
    info!(
        node = %member.file.node,
        role = %member.file.role,
        cluster = %member.file.cluster,
        listen = %settings.addresses.listen,
        "the node was opened"
    );
    Ok(Entered {
        member,
        settings,
        current,
    })
}

/// Creates the files of a node, and returns its socket.
async fn prepare_new(
    env: &Env,
    dir: &DataDir,
    start: Start,
    settings: &mut Settings,
) -> anyhow::Result<UdpSocket> {
    let mut socket = member::listen(settings.addresses.listen)?;
    dir.must_be_empty()?;
    // Write the settings first. In the other order, a crash between the two steps would leave a
    // node without settings, which could not start.
    settings.write(dir.path())?;
    create(env, dir, &socket, start, settings).await?;

    // The file of the node contains the port that was chosen for port 0.
    let mut file = dir.node()?;
    let needs_ipv6 = file.managers.iter().any(|(_, address)| address.is_ipv6());
    if needs_ipv6 && file.listen.ip() == Ipv4Addr::UNSPECIFIED {
        drop(socket);
        file.listen.set_ip(Ipv6Addr::UNSPECIFIED.into());
        socket = member::listen(file.listen)?;
        dir.write_node(&file)?;
    }

    settings.addresses.listen = file.listen;
    settings.addresses.advertise = file.advertise;
    Settings::change(dir.path(), |stored| stored.addresses = settings.addresses)?;
    Ok(socket)
}

/// Finds the addresses that an existing node has on this machine, and opens its socket. Fails if the
/// node is a copy of one that runs.
async fn prepare_existing(
    env: &Env,
    dir: &DataDir,
    reopen: &Reopen,
) -> anyhow::Result<(UdpSocket, Settings, CurrentAddresses)> {
    let mut settings = Settings::read(dir.path())?;
    let file = dir.node()?;
    settings.addresses.listen = file.listen;
    settings.addresses.advertise = file.advertise;
    if let Some(original) = settings.copy_of.filter(|_| !reopen.forget_refusal) {
        bail!(copies::explain_copy(original, "minicloud"));
    }
    restore::move_volumes(dir.path())?;

    let old = settings.addresses;
    let machine = InterfaceAddress::list().unwrap_or_else(|error| {
        warn!(%error, "cannot list the addresses of this machine");
        settings.seen.clone().unwrap_or_default()
    });
    let followed = address_keeper::at_start(&settings, reopen, &machine);
    let new = followed.addresses;

    let place = place(dir.path());
    let has_stayed = place.is_some() && place == settings.place;
    let left = (!has_stayed && may_be_elsewhere(old, new, &machine)).then_some(old.advertise);
    if file.role == Role::Manager
        && let Some(suspect) = settings.copy_of.or(left)
        && copies::has_original(env, dir, suspect, new).await?
    {
        return Err(copies::give_up(dir.path(), suspect));
    }

    let problems = address_keeper::explain_lost(&followed);
    let socket = member::listen(new.listen).map_err(|error| explain_listen(error, &followed))?;
    // The node must also start while its disk is full.
    if let Err(error) = store(dir, &followed, place.clone()) {
        warn!(error = %format_args!("{error:#}"), "cannot store the addresses of the node");
    }

    let former = address_keeper::former(old, new);
    if let Some(was) = former {
        info!(advertise = %new.advertise, %was, "the node has a new address");
    }
    for problem in &problems {
        warn!("{problem}");
    }

    (settings.addresses, settings.seen, settings.place) = (new, Some(followed.seen), place);
    let current = CurrentAddresses {
        addresses: new,
        former,
        problems,
    };
    Ok((socket, settings, current))
}

/// Whether another process can have the address that this node advertised.
fn may_be_elsewhere(old: Addresses, new: Addresses, machine: &[InterfaceAddress]) -> bool {
    let ip = old.advertise.ip();
    old.advertise != new.advertise || (!ip.is_loopback() && find(machine, ip).is_none())
}

fn store(dir: &DataDir, followed: &Followed, place: Option<String>) -> anyhow::Result<()> {
    let old = dir.node()?;
    let mut new = old.clone();
    (new.listen, new.advertise) = (followed.addresses.listen, followed.addresses.advertise);
    if new != old {
        dir.write_node(&new)?;
    }

    address_keeper::store(dir, followed)?;
    Settings::change(dir.path(), |settings| {
        settings.place = place;
        settings.copy_of = None;
    })
}

/// Adds to the error of an existing node what the user can do.
fn explain_listen(error: MemberError, followed: &Followed) -> anyhow::Error {
    let kind = match &error {
        MemberError::Listen { error, .. } => Some(error.kind()),
        _ => None,
    };
    let ip = followed.addresses.listen.ip();
    match kind {
        Some(ErrorKind::AddrNotAvailable) if followed.lost.contains(&ip) => anyhow!(
            "this machine no longer has the address {ip}, and no other one clearly replaces it; restore it, or run 'minicloud start --listen-addr ADDR'"
        ),
        _ => anyhow!("{error}; to use another address, run 'minicloud start --listen-addr ADDR'"),
    }
}

async fn create(
    env: &Env,
    dir: &DataDir,
    socket: &UdpSocket,
    start: Start,
    settings: &Settings,
) -> anyhow::Result<()> {
    let (listen, hostname) = (member::local_address(socket)?, settings.hostname.clone());
    match start {
        Start::CreateCluster {
            addresses,
            availability,
            address_pool,
            ..
        } => {
            let options = ClusterOptions {
                hostname,
                availability,
                address: addresses.advertise,
                address_pool,
            };

            member::create_cluster(env, dir, listen, options)?;
        }
        Start::Join {
            addresses,
            availability,
            manager,
            token,
            ..
        } => {
            let joining = Joining {
                token: token.parse().context("--token")?,
                managers: vec![manager],
                hostname,
                availability,
                listen,
                advertise: Some(addresses.advertise.ip()),
            };

            let joining = reachable(env, joining, socket, addresses.advertise.port()).await?;
            dir.remove_raft(&*env.disk)?;
            let joined = join::join(&joining).await?;
            member::write_joined(dir, joined, listen, joining.managers)?;
        }
        Start::Open => {}
    }
    Ok(())
}

/// Returns the request with a port at which the managers reach `socket`: the advertised one, which a router can
/// forward, or else that of the socket.
async fn reachable(
    env: &Env,
    direct: Joining,
    socket: &UdpSocket,
    advertised_port: u16,
) -> anyhow::Result<Joining> {
    let nonce = || env.random.next_u64();
    if [0, direct.listen.port()].contains(&advertised_port) {
        join::check_reachable(&direct, socket, nonce()).await?;
        return Ok(direct);
    }

    let mut forwarded = direct.clone();
    forwarded.listen.set_port(advertised_port);
    let Err(error) = join::check_reachable(&forwarded, socket, nonce()).await else {
        return Ok(forwarded);
    };
    let checked = join::check_reachable(&direct, socket, nonce()).await;
    checked.map(|()| direct).map_err(|_| error)
}

/// Returns the hostname of the machine.
pub(super) fn machine_hostname() -> String {
    let name = rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned();
    if name.is_empty() {
        "localhost".to_owned()
    } else {
        name
    }
}

/// The file with the process id of the node. It is removed when this value is dropped.
pub(super) struct PidFile(PathBuf);

impl PidFile {
    pub(super) fn write(folder: &Path) -> Result<PidFile, DataDirError> {
        let path = folder.join(PID);
        let line = format!("{}\n", std::process::id());
        let written = write_atomic(&path, line.as_bytes());
        written.or_else(|error| PidFile::overwrite(&path, &line).map_err(|_| error))?;
        Ok(PidFile(path))
    }

    /// Reuses the file that a crash has left, which needs no space on the disk.
    fn overwrite(path: &Path, line: &str) -> std::io::Result<()> {
        let mut file = std::fs::File::options().write(true).open(path)?;
        file.write_all(line.as_bytes())?;
        file.set_len(line.len() as u64)
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

/// The file [`STARTING`], from which the command line knows why the API does not answer yet. It is
/// removed when this value is dropped.
pub(super) struct StartingFile(PathBuf);

impl StartingFile {
    /// Creates the file. Errors are ignored, because a node must also start while its disk is full.
    pub(super) fn create(folder: &Path) -> StartingFile {
        let path = folder.join(STARTING);
        let _ = std::fs::File::create(&path);
        StartingFile(path)
    }
}

impl Drop for StartingFile {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::state::Availability;

    use super::*;
    use crate::addresses::DnsListen;

    #[tokio::test]
    async fn a_failed_start_creates_no_node_and_can_be_repeated() {
        let temp = tempfile::tempdir().unwrap();
        let env = Env::real();
        let any: std::net::SocketAddr = "127.0.0.1:0".parse().unwrap();
        let addresses = Addresses {
            listen: any,
            advertise: any,
            ingress: any.ip(),
            dns: DnsListen::Off,
            port_offset: 0,
        };
        let reopen = Reopen::default();
        let enter = |start| enter(&env, DataDir::lock(temp.path()).unwrap(), start, &reopen);

        let join = Start::Join {
            addresses,
            availability: Availability::Active,
            manager: any,
            token: "none".into(),
            hostname: Some("a".into()),
        };
        assert!(
            enter(join)
                .await
                .err()
                .unwrap()
                .to_string()
                .contains("--token")
        );

        // The settings were stored, but the node was not created, as after a crash between the two
        // steps.
        assert_eq!(Settings::read(temp.path()).unwrap().hostname, "a");
        assert!(
            enter(Start::Open)
                .await
                .err()
                .unwrap()
                .to_string()
                .contains("there is no node in")
        );

        let create_cluster = || Start::CreateCluster {
            addresses,
            availability: Availability::Active,
            address_pool: "10.0.0.0/8".parse().unwrap(),
            hostname: Some("b".into()),
        };
        let member = enter(create_cluster()).await.unwrap().member;
        member.shutdown().await;
        drop(member);

        assert!(
            enter(create_cluster())
                .await
                .err()
                .unwrap()
                .to_string()
                .contains("start it with")
        );
        assert_eq!(Settings::read(temp.path()).unwrap().hostname, "b");
    }
}
