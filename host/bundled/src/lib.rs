//! What the binary contains besides its own code: components, the dashboard and the definitions of interfaces.
//!
//! The node and the builds share them, and the cache in which they are compiled.
pub mod cache;
mod componentize;
mod components;
mod step;
mod wit;

pub use componentize::run_componentize;
pub use components::{
    Bundled, IMAGES, Packed, kdf, migrator, node, require_build_tools, require_image, ruby, shell,
    static_server,
};
pub use step::run_step;
pub use wit::write_wit_deps;

/// The path and the content of each file of the dashboard.
pub const DASHBOARD: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/dashboard.rs"));
