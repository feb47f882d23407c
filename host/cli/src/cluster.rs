//! `init`, `join`, `start`, `stop` and `leave`: the process of a node, and its cluster membership.
mod another_node;
mod info;
mod join_token;
mod leave;
pub mod leftovers;
mod recover;
mod restore;
mod start;
mod update;
mod version;

use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_core::state::{Availability, Role};
use minicloud_core::task::LogStream;
use minicloud_daemon::{DaemonRequest, LOG_FILE};
use minicloud_node::disk::remove_tree;
use minicloud_node::node::{Addresses, DnsListen, Start as NodeStart};
use tokio::time::timeout;

use crate::address::{Flags, Machine};
use crate::connect::{self, holds_node};
use crate::data_dir::{Choice, process_id, program};
use crate::node;
use crate::output::{Escaping, LogWriter, say, warn};
use crate::{address, data_dir, parse};

pub use info::ShowInfo;
pub use join_token::JoinTokenArgs;
pub use leave::Leave;
pub use recover::Recover;
use restore::RestoreArgs;
pub use start::Start;
pub use update::Update;
pub use version::ShowVersion;

/// Longest wait for a node to stop gracefully.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between checks whether the process of the node has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Longest wait for a killed process to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for a running node to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Args)]
pub struct AddressArgs {
    /// Address that other nodes use for this node: an IP address or the name of an interface, with
    /// or without a port
    #[arg(long, value_name = "ADDR")]
    advertise_addr: Option<String>,
    /// Address on which this node listens for other nodes (UDP): an IP address or the name of an
    /// interface, with or without a port; 0.0.0.0 includes IPv6 if the node advertises it
    #[arg(long, value_name = "ADDR", default_value = "0.0.0.0:2377")]
    listen_addr: String,
    /// IP address on which published ports listen [default: the IP address of --listen-addr]
    #[arg(long, value_name = "IP", value_parser = address::local_ip)]
    ingress_addr: Option<IpAddr>,
    /// Address of the DNS server that resolves service names, or 'off' [default: port 5300 on a
    /// loopback address]
    #[arg(long, value_name = "ADDR", value_parser = address::dns)]
    dns_addr: Option<DnsListen>,
}

impl AddressArgs {
    /// `manager` is the one through which the node joins.
    fn resolve(&self, manager: Option<SocketAddr>) -> anyhow::Result<Addresses> {
        let flags = Flags {
            advertise: self.advertise_addr.as_deref(),
            listen: Some(&self.listen_addr),
            ingress: self.ingress_addr,
            dns: self.dns_addr,
        };
        flags.for_new_node(&Machine::REAL, manager)
    }
}

#[derive(Args)]
pub struct Init {
    #[command(flatten)]
    addresses: AddressArgs,
    /// Availability of the node: only an active node gets new tasks
    #[arg(long, value_name = "STATE", value_parser = node::availability(), default_value = "active")]
    availability: Availability,
    /// Address pool for the subnets of networks
    #[arg(long, value_name = "CIDR", value_parser = parse::subnet, default_value = "10.0.0.0/8")]
    default_addr_pool: ipnet::Ipv4Net,
    /// Hostname of the node in the cluster [default: that of this machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Run the node in the foreground, and log to the terminal
    #[arg(long)]
    foreground: bool,
    #[command(flatten)]
    restore: RestoreArgs,
}

impl Init {
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let folder = choice.for_new()?;
        refuse_existing(&folder, || another_node::init(&program(), &folder))?;
        if self.restore.from_backup.is_some() {
            return self.restore(&folder);
        }
        self.restore.check_without_backup()?;

        let start = NodeStart::CreateCluster {
            addresses: self.addresses.resolve(None)?,
            availability: self.availability,
            address_pool: self.default_addr_pool,
            hostname: self.hostname,
        };

        if let Some(client) = launch(&folder, start, self.foreground, Creates::Cluster)? {
            let info = block_on(client.info())?;
            say!(
                "Cluster {} initialized: this node ({}) is now a manager.\n",
                info.cluster_id,
                info.node_id
            );
            print_how_to_join(&folder, &client)?;
        }
        Ok(())
    }
}

#[derive(Args)]
pub struct Join {
    #[command(flatten)]
    addresses: AddressArgs,
    /// Join token, which also sets the role of the node; 'minicloud join-token' prints it
    #[arg(long, value_parser = crate::parse::token())]
    token: String,
    /// Availability of the node: only an active node gets new tasks
    #[arg(long, value_name = "STATE", value_parser = node::availability(), default_value = "active")]
    availability: Availability,
    /// Hostname of the node in the cluster [default: that of this machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Run the node in the foreground, and log to the terminal
    #[arg(long)]
    foreground: bool,
    /// Address of a manager: an IP address or a host name, with or without a port
    #[arg(value_name = "ADDR")]
    manager: String,
}

impl Join {
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let folder = choice.for_new()?;
        let manager = Machine::REAL.remote(&self.manager)?;
        refuse_existing(&folder, || {
            another_node::join(&program(), &folder, &self.token, manager)
        })?;
        let start = NodeStart::Join {
            addresses: self.addresses.resolve(Some(manager))?,
            availability: self.availability,
            manager,
            token: self.token,
            hostname: self.hostname,
        };

        if let Some(client) = launch(&folder, start, self.foreground, Creates::Member)? {
            let info = block_on(client.info())?;
            say!(
                "This node ({}) joined the cluster as a {}.",
                info.node_id,
                info.role
            );
            warn(&info.connection_problems);
        }
        Ok(())
    }
}

/// Runs `minicloud stop`.
pub fn stop(choice: &Choice) -> anyhow::Result<()> {
    let folder = choice.for_running()?;
    let pid = process_id(&folder).filter(|_| data_dir::process_lives(&folder));
    let Some(pid) = pid else {
        bail!(connect::not_running(&folder))
    };

    stop_node(&folder, pid)?;
    say!(
        "The node in {} is stopped; start it again with '{}{} start'.",
        folder.display(),
        program(),
        data_dir::flag(&folder)
    );
    Ok(())
}

/// Stops the node gracefully, and waits until its process has ended.
pub fn stop_node(folder: &Path, pid: rustix::process::Pid) -> anyhow::Result<()> {
    if let Err(error) = block_on(async { Client::connect_data_dir(folder).await?.stop().await }) {
        // SIGTERM has the same effect, and works even if the API does not answer.
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).with_context(|| {
            format!(
                "{error:#}; cannot send SIGTERM to process {}",
                pid.as_raw_nonzero()
            )
        })?;
    }
    wait_for_end(pid, folder)
}

/// Waits until the process of the node in `folder` has ended.
pub fn wait_for_end(pid: rustix::process::Pid, folder: &Path) -> anyhow::Result<()> {
    let deadline = Instant::now() + STOP_TIMEOUT;
    while data_dir::lives(pid) {
        if Instant::now() > deadline {
            bail!(
                "process {pid} has not ended after {} s; see its log: {}",
                STOP_TIMEOUT.as_secs(),
                folder.join(LOG_FILE).display(),
                pid = pid.as_raw_nonzero()
            );
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    data_dir::unregister(folder);
    Ok(())
}

/// Whether a node runs in `folder`. A node that does not answer may have been killed a moment ago,
/// so its process gets time to end.
fn is_running(folder: &Path) -> bool {
    let info = async || Client::connect_data_dir(folder).await?.info().await;
    let answers = || {
        block_on(async {
            timeout(ANSWER_TIMEOUT, info())
                .await?
                .map_err(anyhow::Error::from)
        })
        .is_ok()
    };

    let deadline = Instant::now() + KILL_TIMEOUT;
    while data_dir::process_lives(folder) {
        if answers() || Instant::now() > deadline {
            return true;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    false
}

/// Fails if `folder` already has a node. The error contains `another`, the command that adds
/// another node on this machine.
fn refuse_existing(folder: &Path, another: impl Fn() -> String) -> anyhow::Result<()> {
    let shown = folder.display();
    if data_dir::process_lives(folder) {
        bail!(
            "a node is already running in {shown}; to add another node on this machine, run: {}",
            another()
        );
    }
    if holds_node(folder) {
        let start = format!("{}{} start", program(), data_dir::flag(folder));
        bail!(
            "a node already exists in {shown}; start it with '{start}'; to add another node on this machine, run: {}",
            another()
        );
    }
    leftovers::remove(folder)
}

/// What starting the node creates. If the start fails, the files of a created node are removed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Creates {
    Cluster,
    /// A member of an existing cluster. Once the node has joined, its files are kept even if the
    /// start fails, because the cluster already lists it as a member.
    Member,
    Nothing,
}

/// Starts a node in the background, and returns a client of it. With `foreground`, this runs the
/// node until it stops, and then returns `None`.
pub fn launch(
    folder: &Path,
    start: NodeStart,
    foreground: bool,
    creates: Creates,
) -> anyhow::Result<Option<Client>> {
    launch_request(DaemonRequest::new(folder, start), foreground, creates)
}

fn launch_request(
    request: DaemonRequest,
    foreground: bool,
    creates: Creates,
) -> anyhow::Result<Option<Client>> {
    let folder = &request.data_dir.clone();
    let existed = folder.is_dir();
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .with_context(|| {
            format!(
                "cannot create the directory {} (choose another one with --data-dir)",
                folder.display()
            )
        })?;
    data_dir::register(folder);

    let result = if foreground {
        minicloud_daemon::foreground(request, || {
            Box::new(LogWriter::new(LogStream::Stderr, Escaping::OnTerminal))
        })
    } else {
        minicloud_daemon::spawn(&request).map(|warnings| warn(&warnings))
    };
    let result = result.map_err(|error| with_last_log_line(error, folder));

    let has_node = holds_node(folder);
    if foreground || result.is_err() {
        data_dir::unregister(folder);
    }

    match creates {
        Creates::Member if has_node => result.with_context(|| {
            format!(
                "this node has joined the cluster, but it is not running; start it with '{}{} start'",
                program(),
                data_dir::flag(folder)
            )
        })?,
        Creates::Cluster | Creates::Member if result.is_err() => {
            remove_failed_node(folder, existed);
            result?;
        }
        _ => result?,
    }

    if foreground {
        Ok(None)
    } else {
        Ok(Some(block_on(Client::connect_data_dir(folder))?))
    }
}

/// Adds the last line of the log to an error that refers to the log, because the log may be
/// removed.
fn with_last_log_line(error: anyhow::Error, folder: &Path) -> anyhow::Error {
    let path = folder.join(LOG_FILE);
    if !error.to_string().contains(&path.display().to_string()) {
        return error;
    }

    let log = std::fs::read(&path).unwrap_or_default();
    match String::from_utf8_lossy(&log)
        .lines()
        .rfind(|line| !line.trim().is_empty())
    {
        Some(line) => anyhow::anyhow!("{error:#}: {line}"),
        None => error,
    }
}

/// Removes the files of a node that could not be created. The directory itself is removed too,
/// unless it `existed` before.
fn remove_failed_node(folder: &Path, existed: bool) {
    // This fails if a process uses the directory, such as another `init` that was faster.
    if leftovers::clear(folder).is_ok() && !existed {
        let _ = std::fs::remove_dir(folder);
    }
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .collect()
}

fn remove(path: &Path) -> std::io::Result<()> {
    if path.is_dir() {
        remove_tree(path)
    } else {
        std::fs::remove_file(path)
    }
}

fn print_how_to_join(folder: &Path, client: &Client) -> anyhow::Result<()> {
    let token = block_on(client.join_token(Role::Worker))?;
    say!("{}\n", join_token::instructions(&token, &program(), folder));
    say!(
        "To add a manager, run '{}{} join-token manager' and follow the instructions.",
        program(),
        data_dir::flag(folder)
    );
    Ok(())
}

/// Runs an asynchronous call, such as a request to the node, and waits for its result.
pub fn block_on<T, E: Into<anyhow::Error>>(
    future: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;

    // All commands share one compiled event loop, because they pass the same type to it.
    let future: Pin<&mut dyn Future<Output = Result<T, E>>> = pin!(future);
    runtime.block_on(future).map_err(Into::into)
}
