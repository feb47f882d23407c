//! The settings of tasks from version 0.4 on: what is stored, how it changes, which values are valid,
//! and how `service inspect` shows them.
//!
//! The API, the log, the node and the engine pass these types on as a whole, and name no field.
//! Older settings are fields of [`super::TaskTemplate`], because released programs use them there.
use std::fmt;

use serde::{Deserialize, Serialize};

/// The stored values. The JSON leaves out a setting that has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
#[non_exhaustive]
pub struct TaskSettings {}

/// A change to the settings. A node rejects a field that it does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct SettingsChange {}

/// Why a change does not fit a service.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    #[error("{0}")]
    Invalid(String),
    /// The change removes something that the service does not have.
    #[error("{0}")]
    NotFound(String),
}

/// A value as `service inspect` shows it. An empty one means the default.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Shown {
    Text(String),
    List(Vec<String>),
}

impl TaskSettings {
    pub fn is_empty(&self) -> bool {
        *self == TaskSettings::default()
    }

    /// Every setting, with the name and in the form that it has in Docker's `ContainerSpec`.
    pub fn shown(&self) -> Vec<(&'static str, Shown)> {
        Vec::new()
    }

    /// Returns what is wrong with the values, and what to do.
    pub(crate) fn check(&self) -> Result<(), String> {
        Ok(())
    }
}

impl SettingsChange {
    pub fn is_empty(&self) -> bool {
        *self == SettingsChange::default()
    }

    pub(super) fn apply(self, _settings: &mut TaskSettings) -> Result<(), ChangeError> {
        Ok(())
    }
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Shown::Text(text) => f.write_str(text),
            Shown::List(items) => f.write_str(&items.join(", ")),
        }
    }
}
