//! What all packages of a node share: the environment that a simulation replaces, small files, the
//! space on the disk, delays between attempts, the limits for clients and open files, and what the command line
//! knows about a node: its addresses, its data directory and the programs of upgrades.
pub mod addresses;
pub mod backoff;
pub mod client_limit;
pub mod data_dir;
pub mod disk;
pub mod env;
pub mod limits;
pub mod open_files;
pub mod program_bundle;
pub mod text_file;
