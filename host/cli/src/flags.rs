//! The flags and arguments that several commands share, and the parsers for their values.
//!
//! A flag of only one command is defined in that command. The flags that choose the output are in
//! `format`.
pub(crate) mod acme;
pub(crate) mod address;
pub(crate) mod automation;
pub(crate) mod egress;
pub(crate) mod https;
pub(crate) mod monitoring;
pub(crate) mod names;
pub(crate) mod parse;
pub(crate) mod service;
pub(crate) mod settings;
pub(crate) mod task;
