//! The variables whose values Bash provides.
use std::hash::{BuildHasher, RandomState};

use crate::commands::user_id;
use crate::run::Shell;

const RANDOM_MAX: u64 = 32_767;
/// Bash provides these too, but this shell does not.
const LACKING: &str = "BASH BASHOPTS BASHPID BASH_ARGV0 BASH_COMMAND BASH_LINENO BASH_SUBSHELL BASH_VERSINFO DIRSTACK \
    EPOCHREALTIME GROUPS HOSTTYPE LINENO MACHTYPE PIPESTATUS PPID SHELLOPTS SRANDOM";

impl Shell<'_> {
    /// Whether a parameter would have a value in Bash, but has none here.
    pub(crate) fn lacks_special(&self, parameter: &str) -> bool {
        let name = parameter.split('[').next().unwrap_or(parameter);
        let is_provided = match name {
            "FUNCNAME" => !self.frames.is_empty(),
            _ => LACKING.split_whitespace().any(|it| it == name),
        };
        self.state.is_bash && is_provided && self.variable(name).is_none()
    }

    pub(crate) fn special(&self, name: &str) -> Option<String> {
        let state = &self.state;
        Some(match name {
            "BASH_SOURCE" | "BASH_SOURCE[0]" => {
                state.source.as_ref().unwrap_or(&state.name).clone()
            }
            "RANDOM" if state.is_bash || self.is_busybox() => {
                (RandomState::new().hash_one(self.system.now()) & RANDOM_MAX).to_string()
            }
            _ if !state.is_bash => return None,
            "EPOCHSECONDS" => self.system.now().as_secs().to_string(),
            "SECONDS" => self
                .system
                .now()
                .saturating_sub(state.started)
                .as_secs()
                .to_string(),
            // A service can set these, as the user for which its script prepares files.
            _ if self.variable(name).is_some() => return None,
            "UID" | "EUID" => user_id(self).to_owned(),
            "BASH_VERSION" => "5.2.0".to_owned(),
            "OSTYPE" => "linux-gnu".to_owned(),
            _ => return None,
        })
    }
}
