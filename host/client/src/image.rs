//! The names of images, and the default settings that an image contains.
mod defaults;
pub mod patch;
mod reference;

pub use defaults::ImageDefaults;
pub use reference::{ParseReferenceError, Reference};
