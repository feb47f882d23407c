//! The variables whose values Bash provides.
use std::hash::{BuildHasher, RandomState};

use crate::commands::user_id;
use crate::run::Shell;

const RANDOM_MAX: u64 = 32_767;

impl Shell<'_> {
    pub(crate) fn special(&self, name: &str) -> Option<String> {
        let state = &self.state;
        Some(match name {
            "BASH_SOURCE" | "BASH_SOURCE[0]" => {
                state.source.as_ref().unwrap_or(&state.name).clone()
            }
            _ if !state.is_bash => return None,
            "RANDOM" => (RandomState::new().hash_one(self.system.now()) & RANDOM_MAX).to_string(),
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
