//! What a program that cannot run a node says instead of starting one.
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::Path;
use std::process::ExitCode;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;

const NEEDS_LINUX: &str = "a node needs Linux, so none runs on this machine; create a cluster on a server with 'minicloud init --ssh USER@HOST', or use one with 'minicloud login'";

/// Takes the place of a command for the node of this machine.
#[derive(Args)]
#[command(after_help = "This command needs Linux.")]
pub(crate) struct NeedsLinux {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    words: Vec<OsString>,
}

impl NeedsLinux {
    pub(crate) fn run<T>(self, _: T) -> anyhow::Result<()> {
        refuse()
    }
}

pub(crate) fn refuse<T>() -> anyhow::Result<T> {
    bail!(NEEDS_LINUX)
}

pub(crate) fn not_running(_folder: &Path) -> String {
    NEEDS_LINUX.to_owned()
}

pub(crate) fn is_free(folder: &Path) -> bool {
    !folder.exists()
}

pub(crate) fn start_again(_folder: &Path) -> anyhow::Result<Client> {
    refuse()
}

pub(crate) fn create_for_project(_folder: &Path, _ip: IpAddr) -> anyhow::Result<Client> {
    refuse()
}

pub(crate) fn run_hidden(_words: &[OsString]) -> Option<anyhow::Result<ExitCode>> {
    None
}
