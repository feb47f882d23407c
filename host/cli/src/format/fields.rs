//! The fields that templates see. They have the names and the forms that Docker gives them, so that
//! scripts for Docker work. Scripts depend on them: never rename or remove one.
//!
//! Commands that compute their own rows, such as `stats`, define their fields themselves.
mod cluster;
mod image;
mod resources;
mod service;
pub(crate) mod values;

use serde::{Serialize, Serializer};

pub(crate) use cluster::inactive_info;
pub(crate) use resources::ListedVolume;

/// An object with facts that only templates show, and that need further requests to the node. Tables
/// and JSON show just the object.
pub(crate) struct With<T, E> {
    pub object: T,
    pub extra: E,
}

impl<T: Serialize, E> Serialize for With<T, E> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.object.serialize(serializer)
    }
}
