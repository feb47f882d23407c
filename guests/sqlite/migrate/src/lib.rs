//! Applies SQL files to a database that speaks Hrana, each exactly once. `main.rs` is the program.
//!
//! ```text
//! apply                   carries out a plan, one transaction for each file
//! plan                    what runs on this database, or why nothing may
//! history, tools          what the database has recorded, and what the tables of other tools mean
//! layout                  which files are migrations, and their order
//! name, script, marker    what the path and the text of one file say
//! ```

pub mod apply;
pub mod client;
pub mod folder;
pub mod script;
pub mod settings;

mod history;
mod layout;
mod marker;
mod name;
mod plan;
mod tokens;
mod tools;

#[cfg(target_family = "wasm")]
pub mod http;

#[cfg(test)]
mod tests;
