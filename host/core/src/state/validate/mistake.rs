//! A mistake in a spec, and the setting that it concerns.
//!
//! `apply` turns a mistake into a rejection, which advises flags of the command line. `compose` uses
//! the setting to find the key in the file.
use crate::command::Rejection;

/// Why a spec is invalid in every cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    pub setting: Option<Setting>,
    /// The index of the wrong entry, if the setting is a list.
    pub entry: Option<usize>,
    /// What is wrong. It names no flag.
    pub message: String,
    with_flags: Option<String>,
}

/// A part of a spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    Name,
    Labels,
    Replicas,
    ReplicasPerNode,
    Preferences,
    Networks,
    Ports,
    Routes,
    Weight,
    Update,
    Rollback,
    UpdateDelay,
    RollbackDelay,
    UpdateMonitor,
    RollbackMonitor,
    RollbackFailureAction,
    Args,
    Env,
    Hostname,
    Mounts,
    Secrets,
    Configs,
    Buckets,
    EgressRules,
    EgressAuthorities,
    HealthProbe,
    HealthInterval,
    HealthTimeout,
    HealthStartPeriod,
    HealthRetries,
    HttpPort,
    Concurrency,
    RequestTimeout,
    MemoryLimit,
    StopGrace,
    RestartDelay,
    Subnet,
    Content,
    IdleTimeout,
    Autoscale,
    AutoscaleCpu,
    Schedule,
    UpdateLimits,
}

pub(crate) type Checked = Result<(), Mistake>;

impl Setting {
    /// Attributes a mistake to this setting, unless it has a more precise one.
    pub(super) fn of(self, checked: Checked) -> Checked {
        checked.map_err(|mistake| Mistake {
            setting: mistake.setting.or(Some(self)),
            ..mistake
        })
    }

    /// Like [`Setting::of`], for one entry of a list.
    pub(super) fn of_entry(self, index: usize, checked: Checked) -> Checked {
        self.of(checked).map_err(|mistake| Mistake {
            entry: Some(index),
            ..mistake
        })
    }

    pub(super) fn invalid(self, message: String) -> Checked {
        self.of(invalid(message))
    }

    /// A value that breaks a rule, such as `must be at least 1`.
    pub(super) fn breaks(self, flag: &str, rule: &str) -> Checked {
        self.worded(format!("the value {rule}"), format!("{flag} {rule}"))
    }

    /// A problem whose advice has two forms: a general one, and one that names flags.
    pub(super) fn advise(self, problem: &str, advice: &str, with_flags: &str) -> Checked {
        self.worded(
            format!("{problem} {advice}"),
            format!("{problem} {with_flags}"),
        )
    }

    pub(super) fn worded(self, message: String, with_flags: String) -> Checked {
        self.invalid(message).map_err(|mistake| Mistake {
            with_flags: Some(with_flags),
            ..mistake
        })
    }
}

pub(super) fn invalid(message: String) -> Checked {
    Err(Mistake {
        setting: None,
        entry: None,
        message,
        with_flags: None,
    })
}

impl From<Mistake> for Rejection {
    fn from(mistake: Mistake) -> Rejection {
        Rejection::Invalid(mistake.with_flags.unwrap_or(mistake.message))
    }
}
