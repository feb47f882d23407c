//! The flags for the settings of tasks, grouped by the commands that have them.
use clap::Args;
use minicloud_core::spec::ServiceChange;
use minicloud_core::spec::settings::HostEntry;

use super::egress::EgressFlags;
use super::parse;

#[derive(Clone, Debug)]
struct Entrypoint(Vec<String>);

/// The flags that are the same in `service create`, `service update` and `run`.
#[derive(Args, Debug)]
struct CommonSettings {
    #[command(flatten)]
    egress: EgressFlags,
    /// Hostname of the tasks [default: SERVICE-SLOT]
    #[arg(long)]
    hostname: Option<String>,
    /// Replace the ENTRYPOINT of an image with programs; an empty text removes it
    #[arg(long, value_name = "COMMAND", value_parser = |text: &str| parse::words(text).map(Entrypoint))]
    entrypoint: Option<Entrypoint>,
    /// Replace the WORKDIR of an image with programs
    #[arg(short, long, value_name = "DIR")]
    workdir: Option<String>,
    /// Use the volumes together with the other tasks that have this setting; they then run on one node
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    share_volumes: Option<bool>,
}

/// The flags of `service create` and `run`, which give a list its first entries.
#[derive(Args, Debug)]
pub(crate) struct CreateSettings {
    #[command(flatten)]
    common: CommonSettings,
    /// Resolve a name to this address in the tasks; can be repeated
    #[arg(long, visible_alias = "add-host", value_name = "NAME:IP")]
    host: Vec<HostEntry>,
}

/// The flags of `service update`, which add and remove entries.
#[derive(Args, Debug)]
pub(crate) struct UpdateSettings {
    #[command(flatten)]
    common: CommonSettings,
    /// Resolve a name to this address in the tasks
    #[arg(long, value_name = "NAME:IP")]
    host_add: Vec<HostEntry>,
    /// Remove a name, or one of its addresses
    #[arg(long, value_name = "NAME[:IP]")]
    host_rm: Vec<String>,
}

impl CommonSettings {
    fn set(self, change: &mut ServiceChange) {
        change.egress = self.egress.change();
        change.hostname = self.hostname;
        change.settings.entrypoint = self.entrypoint.map(|words| words.0);
        change.settings.workdir = self.workdir;
        change.settings.share_volumes = self.share_volumes;
    }
}

impl CreateSettings {
    pub(crate) fn set(self, change: &mut ServiceChange) {
        self.common.set(change);
        change.settings.hosts_add = self.host;
    }
}

impl UpdateSettings {
    pub(crate) fn set(self, change: &mut ServiceChange) {
        self.common.set(change);
        change.settings.hosts_add = self.host_add;
        change.settings.hosts_rm = self.host_rm;
    }
}
