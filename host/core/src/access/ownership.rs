//! The record of the stack to which an object belongs. `state/stacks/owners.rs` has the rules.
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::id::{FileId, NetworkId, ServiceId, VolumeId};
use crate::spec::FileKind;

/// The row that says to which stack an object belongs. It is removed together with the object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ownership {
    pub object: ObjectKey,
    /// The name, if the object is an image or a stack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) name: Option<String>,
    pub(crate) owner: Owner,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Owner {
    /// Without a stack, only a deployer of all rivals owns the object.
    pub(crate) stack: Option<String>,
    /// The other stacks that have a claim. An administrator settles this conflict.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) rivals: BTreeSet<String>,
    /// The other stacks whose tasks may mount this volume, although it is named after them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) mounted_by: BTreeSet<String>,
}

#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum ObjectKind {
    #[default]
    Service,
    Network,
    /// Also a snapshot, and a removed volume whose data is kept.
    Volume,
    Secret,
    Config,
    /// The name of an image, without its registry, its folders and its tag.
    Image,
    /// A stack that belongs to the deployers of another one, who have founded it.
    Stack,
}

/// Identifies the object of an [`Ownership`](super::Ownership).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ObjectKey {
    Service(ServiceId),
    Network(NetworkId),
    Volume(VolumeId),
    File(FileId),
    /// Images and stacks have only names, so their records are numbered.
    Image(u64),
    Stack(u64),
}

impl Owner {
    pub(crate) fn of(stack: &str) -> Owner {
        Owner {
            stack: Some(stack.to_owned()),
            ..Owner::default()
        }
    }

    pub(crate) fn is(&self, stack: &str) -> bool {
        self.stack.as_deref() == Some(stack)
    }

    /// Whether a deployer with these stacks owns the object.
    pub(crate) fn admits(&self, has_stack: impl Fn(&str) -> bool) -> bool {
        match &self.stack {
            Some(stack) => has_stack(stack),
            None => !self.rivals.is_empty() && self.rivals.iter().all(|rival| has_stack(rival)),
        }
    }

    /// Completes a sentence that begins with the object.
    pub(crate) fn belonging(&self) -> String {
        match &self.stack {
            Some(stack) => format!("belongs to stack '{stack:.100}'"),
            None => "belongs to no stack".to_owned(),
        }
    }
}

impl From<FileKind> for ObjectKind {
    fn from(kind: FileKind) -> ObjectKind {
        match kind {
            FileKind::Secret => ObjectKind::Secret,
            FileKind::Config => ObjectKind::Config,
        }
    }
}
