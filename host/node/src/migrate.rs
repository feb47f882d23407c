//! Reads the forms of the data directory that older versions have written. The state has its own, in `core::state::migrate`.
pub(crate) mod addresses;
pub(crate) mod identity;
