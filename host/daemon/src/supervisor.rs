//! Runs the node in a child process, once an upgrade has brought a newer program than the installed one.
//!
//! ```text
//! installed binary ── runs the node ── gets the order `Try` ────── replaces itself with the supervisor
//!                                                                    └─ programs/ID/minicloud daemon
//! ```
//!
//! The supervisor keeps the process id that systemd or a terminal knows, and is a program that has worked.
//! If a trial crashes, hangs or finds no leader, the supervisor starts the previous program, without help
//! from the cluster. Any other end of the child is the end of the node.
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use futures::FutureExt;
use futures::future::FusedFuture;
use minicloud_core::limits::UPGRADE_TRIAL_TIMEOUT;
use minicloud_node::node::{Reopen, Start};
use minicloud_node::worker::program::{Program, Programs};
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::{Instant, interval};
use tracing::{info, warn};

use crate::log::{LOG, LogMode, LogWriter, start_log};
use crate::log_file::{self, LOG_FILE};
use crate::process::{Answer, DaemonRequest, SUBCOMMAND, stdout, termination};
use crate::systemd;

/// Name of the hidden subcommand with which the process of a node replaces itself.
pub const SUPERVISOR_SUBCOMMAND: &str = "supervise";

const VERSION: &str = env!("CARGO_PKG_VERSION");
const TICK: Duration = Duration::from_secs(1);

/// Its JSON is the argument of the subcommand.
#[derive(Serialize, Deserialize)]
pub(crate) struct Supervisor {
    data_dir: PathBuf,
    installed: PathBuf,
    log: LogMode,
}

/// How a child has ended.
enum End {
    Terminated,
    Stopped,
    Failed(String),
}

/// Runs the hidden subcommand [`SUPERVISOR_SUBCOMMAND`]. `started` gets the data directory whenever the node
/// has started.
pub fn supervise(argument: &str, terminal: LogWriter, started: fn(&Path)) -> anyhow::Result<()> {
    let supervisor: Supervisor = serde_json::from_str(argument)
        .context("'minicloud supervise' is for internal use; use 'minicloud start'")?;
    let output = match supervisor.log {
        LogMode::Output => terminal,
        LogMode::File | LogMode::Both => stdout,
    };

    let _log = start_log(&supervisor.data_dir, supervisor.log, output)?;
    supervisor.run_children(Reopen::default(), output, &mut || {
        started(&supervisor.data_dir)
    })
}

impl Supervisor {
    pub(crate) fn new(data_dir: &Path, installed: PathBuf, log: LogMode) -> Supervisor {
        // The node may have been killed while it stopped for a restart.
        Programs::of(data_dir).take_restart();
        Supervisor {
            data_dir: data_dir.to_owned(),
            installed,
            log,
        }
    }

    pub(crate) fn has_newer_program(&self) -> bool {
        self.programs().chosen(VERSION).is_some()
    }

    /// A new process releases the memory, the sockets and the locks of the node.
    pub(crate) fn replace_process_if_requested(&self) -> anyhow::Result<()> {
        if !self.programs().take_restart() {
            return Ok(());
        }

        LOG.drain();
        let mut command = std::process::Command::new(self.own_program());
        command.arg0(&self.installed).arg(SUPERVISOR_SUBCOMMAND);
        Err(command.arg(serde_json::to_string(self)?).exec()).context("cannot restart the node")
    }

    pub(crate) fn run(
        &self,
        reopen: Reopen,
        output: LogWriter,
        ready: impl FnOnce(),
    ) -> anyhow::Result<()> {
        let mut ready = Some(ready);
        self.run_children(reopen, output, &mut || {
            if let Some(ready) = ready.take() {
                ready();
            }
        })
    }

    fn run_children(
        &self,
        mut reopen: Reopen,
        output: LogWriter,
        started: &mut dyn FnMut(),
    ) -> anyhow::Result<()> {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build()?.block_on(async {
            let mut terminated = pin!(termination().fuse());
            loop {
                let program = self.choose()?;
                let end = match self
                    .spawn(program.as_ref(), std::mem::take(&mut reopen))
                    .await
                {
                    Ok(child) => {
                        watch(
                            child,
                            program.as_ref(),
                            terminated.as_mut(),
                            output,
                            started,
                        )
                        .await
                    }
                    Err(error) => End::Failed(format!("{error:#}")),
                };

                let restarts = self.programs().take_restart();
                match (end, program.filter(Program::is_trial)) {
                    (End::Terminated, _) => return Ok(()),
                    _ if restarts => {}
                    (End::Stopped, _) => return Ok(()),
                    (End::Failed(reason), None) => bail!(reason),
                    (End::Failed(reason), Some(trial)) => {
                        warn!(
                            reason,
                            "the new program has failed; starting the previous one"
                        );
                        trial.fail(&format!("the new program has failed: {reason}"));
                        if trial.is_trial() {
                            bail!("cannot end the trial of {}", trial.file().display());
                        }
                    }
                }
            }
        })
    }

    /// Whoever can change the data directory must not get the rights of the user who starts the node.
    fn choose(&self) -> anyhow::Result<Option<Program>> {
        let Some(program) = self.programs().chosen(VERSION) else {
            return Ok(None);
        };
        if !program.is_own() {
            bail!(
                "an upgrade has left the newer program {}, which other users can change; start the node as the owner of that file, or install its version",
                program.file().display()
            );
        }

        let _ = self.programs().set_installed(&self.installed);
        Ok(Some(program))
    }

    async fn spawn(&self, program: Option<&Program>, reopen: Reopen) -> anyhow::Result<Child> {
        let path = program.map_or_else(|| self.own_program(), Program::file);
        info!(program = %path.display(), "starting the node");

        let mut command = Command::new(&path);
        command.arg(SUBCOMMAND).env_remove("WATCHDOG_PID");
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        if self.log != LogMode::Output {
            command.stderr(log_file::open(&self.data_dir.join(LOG_FILE))?);
        }
        let child = command.spawn();
        let mut child = child.with_context(|| format!("cannot start {}", path.display()))?;

        let mut request = DaemonRequest::new(&self.data_dir, Start::Open);
        (request.reopen, request.supervised) = (reopen, Some(self.log));
        let mut input = child.stdin.take().ok_or_else(|| anyhow!("no input"))?;
        // If the child has ended already, its status says more.
        let _ = input.write_all(&serde_json::to_vec(&request)?).await;
        Ok(child)
    }

    /// The installed binary can have been replaced since this process has started.
    fn own_program(&self) -> PathBuf {
        let own = Path::new("/proc/self/exe");
        let identity = |path: &Path| path.metadata().map(|file| (file.dev(), file.ino())).ok();
        match identity(own) {
            Some(file) if identity(&self.installed) != Some(file) => own.to_owned(),
            _ => self.installed.clone(),
        }
    }

    fn programs(&self) -> Programs {
        Programs::of(&self.data_dir)
    }
}

/// Waits for the end of a child, and passes its log on.
async fn watch(
    mut child: Child,
    program: Option<&Program>,
    mut terminated: Pin<&mut impl FusedFuture<Output = ()>>,
    output: LogWriter,
    started: &mut dyn FnMut(),
) -> End {
    let stdout = child.stdout.take().expect("the output is a pipe");
    let mut lines = BufReader::new(stdout).split(b'\n');
    let (deadline, mut ticks) = (Instant::now() + UPGRADE_TRIAL_TIMEOUT, interval(TICK));
    let (mut is_ready, mut has_output, mut failure) = (false, true, None);

    let status = loop {
        tokio::select! {
            biased;
            () = &mut terminated, if !terminated.is_terminated() => {
                if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
                    let _ = kill_process(pid, Signal::TERM);
                }
            }
            _ = ticks.tick() => {
                let is_unproven = program.is_some_and(|own| own.is_trial() && !own.has_passed());
                if is_unproven || !is_ready {
                    systemd::notify_watchdog();
                }
                if is_unproven && Instant::now() > deadline {
                    let seconds = UPGRADE_TRIAL_TIMEOUT.as_secs();
                    failure = Some(format!("it was not healthy within {seconds} s"));
                    let _ = child.start_kill();
                }
            }
            line = lines.next_segment(), if has_output => match line {
                Ok(Some(line)) => match serde_json::from_slice(&line) {
                    Ok(Answer::Ready) => {
                        is_ready = true;
                        started();
                    }
                    Ok(Answer::Error(message)) => failure = Some(message),
                    Err(_) => drop(output().write_all(&[&line[..], b"\n"].concat())),
                },
                _ => has_output = false,
            },
            status = child.wait() => break status,
        }
    };

    match (status, failure) {
        _ if terminated.is_terminated() => End::Terminated,
        (_, Some(failure)) => End::Failed(failure),
        (Ok(status), None) if status.success() && is_ready => End::Stopped,
        (Ok(status), None) => End::Failed(ended_with(status)),
        (Err(error), None) => End::Failed(error.to_string()),
    }
}

fn ended_with(status: ExitStatus) -> String {
    format!("its process has ended with {status}; see {LOG_FILE}")
}
