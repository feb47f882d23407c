//! The flags and arguments that several commands share, and the parsers for their values.
//!
//! A flag of only one command is defined in that command. The flags that choose the output are in
//! `format`.
pub mod acme;
pub mod address;
pub mod automation;
pub mod egress;
pub mod https;
pub mod monitoring;
pub mod names;
pub mod parse;
pub mod service;
pub mod settings;
pub mod task;
