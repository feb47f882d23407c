//! The virtual network of one node: addresses, listeners, streams, datagrams and names of its
//! tasks.
//!
//! This crate opens no sockets of the operating system. Every connection passes through [`Switch`],
//! the only place that routes. A connection to a task of this node is a pair of in-process pipes; a
//! connection to another node is opened by [`Uplink`], and one that leaves the cluster by [`Gateway`].
//!
//! `engine` offers [`TaskNet`], [`TcpSocket`] and [`UdpSocket`] to guests. `node` implements
//! both traits and passes in the connections from published ports and from other nodes.
mod accepted;
mod allowance;
mod client;
mod connect;
mod connection;
mod datagram;
mod datagram_queue;
mod egress;
mod error;
mod family;
mod gateway;
pub mod limits;
mod listener;
mod lru_cache;
pub mod monitor;
mod offer;
mod open_count;
mod pipe;
mod ports;
mod route_entry;
mod route_links;
mod route_table;
mod sleep;
mod switch;
mod task;
mod task_net;
mod tcp;
mod traffic;
mod udp;
mod udp_port;
mod uplink;
mod wakers;

pub use accepted::Accepted;
pub use client::client_of;
pub use connect::{Choice, Lease};
pub use connection::Connection;
pub use datagram::{Datagram, UdpSocketHandle};
pub use egress::{EgressPermit, FlowReceiver};
pub use error::NetError;
pub use family::Family;
pub use gateway::{FlowSender, Gateway};
pub use listener::{Listener, ServerListener};
pub use offer::{ClientStream, Offer};
pub use pipe::{PipeReader, PipeWriter, pipe};
pub use ports::Reservation;
pub use route_entry::RouteEntry;
pub use route_links::RouteLinks;
pub use route_table::RouteTable;
pub use sleep::{Hold, Sleep};
pub use switch::Switch;
pub use task::Usage;
pub use task_net::TaskNet;
pub use tcp::{TcpOptions, TcpSocket};
pub use udp::{UdpOptions, UdpSocket};
pub use udp_port::{PublishedUdpPort, UdpClient, UdpPortId, UdpTarget};
pub use uplink::{DatagramHeader, NoUplink, OpenFuture, Passage, StreamHeader, Uplink};
