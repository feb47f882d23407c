//! Obtains the certificates of routes, and delivers them to the nodes that answer for routes.
//!
//! `minicloud_core::certificate` decides what is due, and the leader's [`Issuer`] does it.
//! `host/decisions/0031-certificates-are-in-the-state.md` explains the design.
mod account;
mod acme_client;
mod authority;
pub mod chain;
pub mod delivery;
mod failed;
mod issuer;
mod keys;
mod order;
mod renewal;
pub(crate) mod status;
mod store;

pub use issuer::Issuer;
pub use store::CertificateStore;
