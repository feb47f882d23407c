//! What the engine and the node share about a mounted folder. Both write to it, and neither uses the other.
//!
//! A writer first takes its space from the [`Usage`], and then begins the change at the [`Recorder`].
mod recorder;
mod usage;

pub use recorder::{Effect, Entry, Need, Recorder, Recording, Waiting};
pub use usage::{ENTRY_BYTES, Grant, Limit, NoRoom, Usage};
