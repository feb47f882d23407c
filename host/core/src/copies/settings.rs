//! What users choose about the copies of one volume, and for all volumes.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::limits::{
    COPY_REPLACE_AFTER_DEFAULT, COPY_REPLACE_AFTER_MIN, DELETED_VOLUME_KEPT_DEFAULT,
    DELETED_VOLUME_KEPT_MAX, HOST_NAME_CHARS_MAX, VOLUME_COPIES_MAX,
};

const SPREAD_PREFIX: &str = "node.labels.";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CopySettings {
    pub copies: u32,
    /// See [`CopySettings::min_copies`].
    pub min_copies: Option<u32>,
    /// The label of nodes over whose values the copies are spread.
    pub spread: Option<String>,
}

/// A change to the copies of a volume. An absent field keeps its value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct CopiesChange {
    /// The number of nodes that keep the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copies: Option<u32>,
    /// The task waits while fewer copies are reachable. 0 selects the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_copies: Option<u32>,
    /// Keeps the copies apart by a label, such as `node.labels.zone`. `none` ends that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spread: Option<String>,
}

/// The settings of the cluster for volumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VolumeDefaults {
    /// The number of copies of a new volume.
    pub copies: u32,
    pub replace_after_ms: u64,
    /// See [`VolumeDefaults::keep_deleted`].
    #[serde(skip_serializing_if = "Option::is_none")]
    keep_deleted_ms: Option<u64>,
}

/// A change to the settings of the cluster for volumes. An absent field keeps its value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct VolumeDefaultsChange {
    /// The number of copies of a new volume.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copies: Option<u32>,
    /// A copy that is away or behind for this long is created again on another node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace_after_ms: Option<u64>,
    /// The data of a removed volume is kept for this long. With 0, it is deleted at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_deleted_ms: Option<u64>,
}

impl Default for CopySettings {
    fn default() -> CopySettings {
        CopySettings {
            copies: 1,
            min_copies: None,
            spread: None,
        }
    }
}

impl CopySettings {
    pub fn is_default(&self) -> bool {
        *self == CopySettings::default()
    }

    /// The number of copies that must be reachable: by default 1 of two, and 2 of more.
    pub fn min_copies(&self) -> u32 {
        let default = if self.copies > 2 { 2 } else { 1 };
        self.min_copies.unwrap_or(default).min(self.copies)
    }

    /// The label in the form that users write, such as `node.labels.zone`.
    pub fn shown_spread(&self) -> Option<String> {
        let label = self.spread.as_ref()?;
        Some(format!("{SPREAD_PREFIX}{label}"))
    }
}

impl CopiesChange {
    pub fn of_copies(copies: u32) -> CopiesChange {
        CopiesChange {
            copies: Some(copies),
            ..CopiesChange::default()
        }
    }

    pub fn is_empty(&self) -> bool {
        *self == CopiesChange::default()
    }

    /// Returns the changed settings, or what is wrong and what to do.
    pub fn applied_to(&self, old: &CopySettings) -> Result<CopySettings, String> {
        let copies = checked_copies(self.copies.unwrap_or(old.copies))?;

        let min_copies = match self.min_copies {
            None => old.min_copies,
            Some(0) => None,
            Some(min) if min <= copies => Some(min),
            Some(min) => {
                return Err(format!(
                    "invalid minimum of {min} copies: the volume has {copies}; use at most that many"
                ));
            }
        };
        let spread = match self.spread.as_deref() {
            None => old.spread.clone(),
            Some("none") => None,
            Some(text) => Some(label(text)?.to_owned()),
        };

        Ok(CopySettings {
            copies,
            min_copies,
            spread,
        })
    }
}

impl Default for VolumeDefaults {
    fn default() -> VolumeDefaults {
        VolumeDefaults {
            copies: 1,
            replace_after_ms: COPY_REPLACE_AFTER_DEFAULT.as_secs() * 1_000,
            keep_deleted_ms: None,
        }
    }
}

impl VolumeDefaults {
    pub fn is_default(&self) -> bool {
        *self == VolumeDefaults::default()
    }

    pub fn replace_after(&self) -> Duration {
        Duration::from_millis(self.replace_after_ms)
    }

    /// How long the data of a removed volume is kept.
    pub fn keep_deleted(&self) -> Duration {
        self.keep_deleted_ms
            .map_or(DELETED_VOLUME_KEPT_DEFAULT, Duration::from_millis)
    }
}

impl VolumeDefaultsChange {
    pub fn is_empty(&self) -> bool {
        *self == VolumeDefaultsChange::default()
    }

    pub(crate) fn applied_to(self, old: VolumeDefaults) -> Result<VolumeDefaults, String> {
        let new = VolumeDefaults {
            copies: checked_copies(self.copies.unwrap_or(old.copies))?,
            replace_after_ms: self.replace_after_ms.unwrap_or(old.replace_after_ms),
            keep_deleted_ms: self.keep_deleted_ms.or(old.keep_deleted_ms),
        };
        if new.keep_deleted() > DELETED_VOLUME_KEPT_MAX {
            return Err(format!(
                "the time for which removed volumes are kept is too long: use at most {}h",
                DELETED_VOLUME_KEPT_MAX.as_secs() / 3_600
            ));
        }
        if new.replace_after() < COPY_REPLACE_AFTER_MIN {
            return Err(format!(
                "the time until a copy is replaced is too short: use at least {}s",
                COPY_REPLACE_AFTER_MIN.as_secs()
            ));
        }
        Ok(new)
    }
}

fn checked_copies(copies: u32) -> Result<u32, String> {
    if !(1..=VOLUME_COPIES_MAX).contains(&copies) {
        return Err(format!(
            "invalid number of copies {copies}: use 1 to {VOLUME_COPIES_MAX}"
        ));
    }
    Ok(copies)
}

fn label(text: &str) -> Result<&str, String> {
    match text.strip_prefix(SPREAD_PREFIX) {
        Some(label) if (1..=HOST_NAME_CHARS_MAX).contains(&label.len()) => Ok(label),
        _ => Err(format!(
            "invalid spread '{text:.HOST_NAME_CHARS_MAX$}': use a label such as node.labels.zone, or none"
        )),
    }
}
