//! Answers to which stack an object belongs. `ownership` and `founded_stack` write the records.
mod conflict;
mod founder;
mod object;
mod owners;

pub use conflict::StackConflict;
pub use object::Object;
pub(crate) use owners::Owners;
