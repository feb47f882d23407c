//! Outgoing connections to real servers. The nodes and the servers run on separate machines.
//!
//! The guests `test_egress2` and `test_egress3` connect wherever a test asks them to.
mod certificates;
mod closed;
mod dns;
mod echo;
mod flood;
mod hostile;
mod nginx;
mod probe;
mod protocols;
mod rules;
mod world;
