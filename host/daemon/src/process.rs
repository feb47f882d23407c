//! The process of the node. `init`, `join` and `start` start it in the background, or run it in the
//! foreground with `--foreground`.
//!
//! The parent process writes a [`DaemonRequest`] to the standard input of the daemon. The daemon
//! answers with one line of JSON on standard output: `ready`, or the error. Its standard error is
//! its log file.
use std::fs::OpenOptions;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use anyhow::{Context, bail};
use futures::FutureExt;
use minicloud_node::node::{Node, NodeOptions, Reopen, Start};
use minicloud_node::worker::program::Programs;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use crate::bundled;
use crate::executor::EngineExecutor;
use crate::log::{LOG, LogMode, LogWriter, start_log};
use crate::log_file::{self, LOG_FILE};
use crate::supervisor::Supervisor;
use crate::systemd::feed_watchdog;

/// Name of the hidden subcommand that runs the node in the background.
pub const SUBCOMMAND: &str = "daemon";

/// Which node to run, and how it starts.
#[derive(Debug, Serialize, Deserialize)]
pub struct DaemonRequest {
    pub data_dir: PathBuf,
    pub start: Start,
    /// Except for the address for metrics, it applies only to [`Start::Open`].
    #[serde(default)]
    pub reopen: Reopen,
    /// Set by the process that supervises the node after an upgrade. It can have another version.
    #[serde(default)]
    pub(crate) supervised: Option<LogMode>,
}

impl DaemonRequest {
    pub fn new(data_dir: &Path, start: Start) -> DaemonRequest {
        DaemonRequest {
            data_dir: data_dir.to_owned(),
            start,
            reopen: Reopen::default(),
            supervised: None,
        }
    }
}

/// The answer of the daemon to its parent process.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Answer {
    Ready,
    Error(String),
}

/// Starts the node in the background and returns when it is ready. Returns the warnings for the user.
pub fn spawn(request: &DaemonRequest) -> anyhow::Result<Vec<String>> {
    let log_path = request.data_dir.join(LOG_FILE);
    let log = log_file::open(&log_path)
        .with_context(|| format!("cannot open the log {}", log_path.display()))?;
    let program = std::env::current_exe().context("cannot find the path of this program")?;

    let mut child = Command::new(program)
        .arg(SUBCOMMAND)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(log)
        .spawn()
        .context("cannot start the process of the node")?;

    let mut stdin = child
        .stdin
        .take()
        .context("the process of the node has no standard input")?;
    stdin.write_all(&serde_json::to_vec(request)?)?;
    drop(stdin);

    let mut line = String::new();
    if let Some(stdout) = child.stdout.take() {
        BufReader::new(stdout).read_line(&mut line)?;
    }

    let answer = serde_json::from_str(&line);
    if !matches!(answer, Ok(Answer::Ready)) {
        // The daemon has failed, but it locks its data directory until its process has ended.
        let _ = child.kill().and_then(|()| child.wait());
    }

    match answer {
        Ok(Answer::Ready) => Ok(Vec::from_iter(minicloud_engine::address_space_warning())),
        Ok(Answer::Error(message)) => bail!(message),
        Err(_) => bail!(
            "the node stopped before it was ready; see its log: {}",
            log_path.display()
        ),
    }
}

/// Runs the hidden subcommand [`SUBCOMMAND`].
pub fn background() -> anyhow::Result<()> {
    let mut text = String::new();
    std::io::stdin().read_to_string(&mut text)?;
    let request: DaemonRequest = serde_json::from_str(&text)
        .context("'minicloud daemon' is for internal use; use 'minicloud start'")?;

    if request.supervised.is_some() {
        let _ = rustix::process::set_parent_process_death_signal(Some(Signal::TERM));
    } else {
        // In a session of its own, the node does not receive a Ctrl-C from the terminal of its parent.
        let _ = rustix::process::setsid();
    }

    let mode = request.supervised.unwrap_or(LogMode::File);
    let result = serve(request, mode, stdout, || send(&Answer::Ready, mode));
    if let Err(error) = &result {
        tracing::error!("{error:#}");
        LOG.drain();
        send(&Answer::Error(format!("{error:#}")), mode);
    }
    result
}

/// Runs the node for `--foreground`: it logs to the terminal, and Ctrl-C stops it. `terminal` creates
/// the writer for each line of the log.
pub fn foreground(request: DaemonRequest, terminal: fn() -> Box<dyn Write>) -> anyhow::Result<()> {
    serve(request, LogMode::Output, terminal, || {
        tracing::info!("ready")
    })
}

pub(crate) fn stdout() -> Box<dyn Write> {
    Box::new(std::io::stdout())
}

/// Sends the answer to the parent process, and closes the pipe to it unless it carries the log.
fn send(answer: &Answer, mode: LogMode) {
    let mut stdout = std::io::stdout().lock();
    if let Ok(line) = serde_json::to_string(answer) {
        let _ = writeln!(stdout, "{line}");
        let _ = stdout.flush();
    }

    if mode == LogMode::File
        && let Ok(null) = OpenOptions::new().write(true).open("/dev/null")
    {
        let _ = rustix::stdio::dup2_stdout(&null);
    }
}

/// Runs the node until it stops for good: in this process, or after an upgrade in a child.
pub(crate) fn serve(
    request: DaemonRequest,
    mode: LogMode,
    output: LogWriter,
    ready: impl FnOnce(),
) -> anyhow::Result<()> {
    let _log = start_log(&request.data_dir, mode, output)?;
    if request.supervised.is_some() {
        return run_node(request, ready).map(drop);
    }

    // The path changes when an upgrade replaces the file.
    let installed = std::env::current_exe().context("cannot find the path of this program")?;
    let supervisor = Supervisor::new(&request.data_dir, installed, mode);
    if matches!(request.start, Start::Open) && supervisor.has_newer_program() {
        return supervisor.run(request.reopen, output, ready);
    }

    match run_node(request, ready)? {
        Stop::ByNode => supervisor.replace_process_if_requested(),
        Stop::BySignal => Ok(()),
    }
}

enum Stop {
    BySignal,
    ByNode,
}

fn run_node(request: DaemonRequest, ready: impl FnOnce()) -> anyhow::Result<Stop> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(node_threads())
        .thread_name("node")
        .on_thread_park(minicloud_heap::trim_thread)
        .enable_all()
        .build()?;

    runtime.block_on(async {
        tokio::spawn(feed_watchdog());
        if request.supervised.is_some() {
            Programs::of(&request.data_dir).check_trial().await?;
        }

        let executor = Arc::new(EngineExecutor::new(&request.data_dir)?);
        let options = NodeOptions {
            data_dir: request.data_dir,
            executor,
            bundled: bundled::images(),
            page: minicloud_bundled::DASHBOARD,
            has_space: minicloud_engine::has_space,
        };

        let node = Node::start(options, request.start, request.reopen).await?;
        ready();
        // This thread has built the node, and only waits from here on.
        minicloud_heap::trim_thread();

        // A signal also counts if it comes while the node stops for another reason.
        let signal = tokio::spawn(termination()).map(drop).shared();
        node.run(signal.clone().boxed()).await?;
        Ok(signal
            .now_or_never()
            .map_or(Stop::ByNode, |()| Stop::BySignal))
    })
}

/// Number of threads for Raft, QUIC and the API: half of the cores, rounded up. Tasks have threads
/// of their own. More threads than the work needs only cause more wake-ups, both when the node is
/// idle and for each packet.
fn node_threads() -> usize {
    std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2))
}

/// Resolves when the process receives SIGTERM or SIGINT.
pub(crate) async fn termination() {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut terminate), Ok(mut interrupt)) = (
        signal(SignalKind::terminate()),
        signal(SignalKind::interrupt()),
    ) else {
        return std::future::pending().await;
    };

    tokio::select! {
        _ = terminate.recv() => tracing::info!("received SIGTERM"),
        _ = interrupt.recv() => tracing::info!("received SIGINT"),
    }
}
