//! Compose files: turns the text of one or more files into the services, networks and volumes that
//! minicloud creates.
//!
//! The package does no I/O: files, environment and folders come through [`Files`] and [`Request`].
//! It parses with `granit-parser` and keeps the position of every value through interpolation,
//! `extends`, `include` and merging, so that each error can name the line and column of the
//! mistake. The commands `compose` and `stack` call it.
#[cfg(test)]
mod complete_lists;
mod limits;
mod place;
mod tree;

mod automation;
mod canonical;
mod de;
mod dotenv;
mod emit;
mod files;
mod interpolate;
mod json;
mod keys;
mod merge;
mod parse;
mod paths;
mod scalars;
mod suggest;
mod unique;
mod words;

mod change;
mod health;
mod image_health;
mod load;
pub mod model;
mod order;
mod project;
#[cfg(test)]
mod reference;
mod shared_builds;
mod traefik;
mod translate;

pub use change::DOCKERFILE_LABEL;
pub use dotenv::parse as parse_env_file;
pub use emit::yaml;
pub use files::{Discovery, Files, discover};
pub use health::{Health, Probe};
pub use image_health::health_of_image;
pub use json::json;
pub use keys::KEYS;
pub use limits::FILE_BYTES_MAX;
pub use load::private::{PrivatePath, PrivateRole, private_paths_of_file};
pub use load::{Loaded, Request, files_from_variable, load};
pub use order::start_order;
pub use place::{Error, Place, Result, Warning};
pub use project::{
    Build, Condition, Content, Dependency, FileMount, Flavour, Mode, MountSource, NetworkRef,
    Project, ProjectFile, ProjectNetwork, ProjectVolume, Pull, Service, Source, Update,
    VolumeMount,
};
pub use suggest::nearest;
pub use translate::{Declarations, Wanted, declarations, translate};
pub use tree::Node;
pub use words::split as split_words;
