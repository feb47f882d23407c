//! What the engine and the node share about a mounted folder. Both write to it, and neither uses the other.
//!
//! Each [`Change`] takes its space from the [`Usage`], and reports its effect to the [`Recorder`].
mod change;
mod recorder;
mod usage;

pub use change::Change;
pub use recorder::{Effect, Entry, Need, Recorder, Recording, Waiting};
pub use usage::{ENTRY_BYTES, Grant, Limit, NoRoom, Usage};
