//! Tells the user why a task could not reach a destination, and which flags would allow it.
use std::fmt::Display;
use std::net::{IpAddr, SocketAddr};

use minicloud_core::egress::Scope;
use minicloud_core::spec::EgressRule;

use super::TaskEgress;
use crate::limits::REFUSAL_RULES_MAX;

impl TaskEgress {
    /// `name` has resolved to the address.
    pub(super) fn explain_address(&self, remote: SocketAddr, scope: Scope, name: Option<&str>) {
        let (destination, shown) = match name {
            Some(name) => (
                format!("{name}:{}", remote.port()),
                format!("{name} ({remote})"),
            ),
            None => (remote.to_string(), remote.to_string()),
        };

        let (reason, flags) = match scope {
            Scope::Public => (String::new(), self.flags(&destination)),
            _ => (format!(": the address is {scope}"), self.flags(remote)),
        };
        let line = format!("connection to {shown} denied{reason}; allow it with {flags}");
        self.refusals.report(format!("{destination} {scope}"), line);
    }

    /// A service on another network has the address. The task gets the same error as for any other one.
    pub(super) fn explain_network(&self, remote: SocketAddr, network: &str) {
        let line = format!(
            "connection to {remote} denied: the task is not on network '{network}'; use --network-add {network}, or for a server outside the cluster {}",
            self.flags(remote)
        );
        self.refusals.report(remote.to_string(), line);
    }

    /// No rule allows the name, so it was not resolved.
    pub(super) fn explain_name(&self, name: &str, port: Option<u16>) {
        let (action, destination) = match port {
            Some(port) => ("connection to", format!("{name}:{port}")),
            None => ("look-up of", name.to_owned()),
        };

        let flags = self.flags(&destination);
        let line = format!("{action} {destination} denied; allow it with {flags}");
        self.refusals.report(destination, line);
    }

    /// An outside name has resolved to an address that a socket would find inside the cluster.
    pub(super) fn explain_answer(&self, name: &str, ip: IpAddr) {
        let flags = self.flags(ip);
        let reason = if ip.is_loopback() || ip.is_unspecified() {
            format!("is {}; allow it with {flags}", Scope::of(ip))
        } else {
            format!("is on a network of the task; use a network with another --subnet, and {flags}")
        };

        let line = format!("look-up of {name} denied: its address {ip} {reason}");
        self.refusals.report(format!("{name} {ip}"), line);
    }

    /// Nothing in the task listens on a loopback address. The user may have meant the node.
    pub(super) fn explain_loopback(&self, remote: SocketAddr) {
        let line = format!(
            "connection to {remote} refused: the task does not listen there; to reach this port of the node, use {}",
            self.flags(remote)
        );
        self.refusals
            .report(format!("localhost:{}", remote.port()), line);
    }

    /// A list of rules replaces the current one, so the flags repeat that.
    fn flags(&self, new_rule: impl Display) -> String {
        let mut flags = format!("--egress {new_rule}");
        let rules = &self.settings().rules;
        if rules.len() > REFUSAL_RULES_MAX {
            return flags + " in addition to the current rules";
        }

        for rule in rules.iter().filter(|rule| **rule != EgressRule::None) {
            flags += &format!(" --egress {rule}");
        }
        flags
    }
}
