//! The part of a POSIX shell that Dockerfiles and entry scripts use, with the usual utilities.
//!
//! It reaches files and programs only through a [`System`]. The build gives it the files of an image, in memory. In a
//! task, `guests/shell` gives it WASI. What it does not implement is [refused](System::refuse), and never ignored. See
//! `host/decisions/0051-an-image-with-programs-has-a-shell.md`.
mod arithmetic;
mod arrays;
mod assignments;
mod braces;
mod commands;
mod escapes;
mod expand;
mod instructions;
mod limits;
mod package;
mod parse;
pub mod path;
mod pattern;
mod posix;
mod process;
mod run;
mod specials;
mod syntax;
mod system;
#[cfg(test)]
mod tests;

pub use commands::USUAL_MASK;
pub use commands::is_utc;
pub use package::Package;
pub use process::Process;
pub use run::{ALPINE_FILE, DEBIAN_FILE, Shell};
pub use system::{FileKind, Outcome, Program, Refusal, System, Target, Write};
