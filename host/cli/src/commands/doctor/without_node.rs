//! Checks whether this machine could run a node.
use std::io;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::path::Path;

use minicloud_client::Client;
use minicloud_client::types::{Finding, Severity};
use minicloud_node::worker::checkup::machine;

use crate::flags::address::NODE_PORT;
use crate::local_node::connect::{self, holds_node};
use crate::local_node::not_running;

pub(super) async fn has_no_running_node(folder: &Path) -> bool {
    let connected = Client::connect_data_dir(folder).await;
    connected.is_err_and(|error| !(connect::is_denied(&error) && folder.exists()))
}

pub(super) fn check(folder: &Path) -> Vec<Finding> {
    let mut findings = machine::check(folder);
    if holds_node(folder) {
        findings.push(Finding::new("node", Severity::Problem, not_running(folder)));
    }

    let any = Ipv4Addr::UNSPECIFIED;
    let mut used = Vec::new();
    let is_used = |error: Option<io::Error>| {
        error.is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse)
    };
    if is_used(UdpSocket::bind((any, NODE_PORT)).err()) {
        used.push(format!("{NODE_PORT}/udp"));
    }
    for port in [NODE_PORT, 80, 443] {
        if is_used(TcpListener::bind((any, port)).err()) {
            used.push(format!("{port}/tcp"));
        }
    }

    findings.push(if used.is_empty() {
        let message = format!("no other program uses {NODE_PORT}, 80 or 443");
Finding::new("ports", Severity::Ok, message)
    } else {
        let message = format!(
            "other programs use {}; find them with 'ss -tulpn' and stop them, or choose other ports",
            used.join(", ")
        );
        Finding::new("ports", Severity::Warning, message)
    });
    findings
}
