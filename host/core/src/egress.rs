//! Decides which names and addresses outside the cluster a task may use.
//!
//! The virtual network asks before each look-up, connection and datagram. See
//! `host/decisions/0028-the-switch-checks-outgoing-connections.md`.
mod scope;

use std::net::{IpAddr, SocketAddr};

use crate::spec::{Egress, EgressRule};
pub use scope::{Scope, translated};

/// The rules that apply to one task.
#[derive(Clone, Copy, Debug)]
pub struct Policy<'a> {
    own: &'a [EgressRule],
    inherited: &'a [EgressRule],
}

impl<'a> Policy<'a> {
    /// `are_internal` says for each network of the task whether it is internal.
    pub fn new(
        service: &'a Egress,
        cluster: &'a Egress,
        are_internal: impl Iterator<Item = bool>,
    ) -> Policy<'a> {
        let is_isolated = are_internal.reduce(|a, b| a && b).unwrap_or(false);
        let inherits = service.rules.contains(&EgressRule::Default) && !is_isolated;
        Policy {
            own: &service.rules,
            inherited: if inherits { &cluster.rules } else { &[] },
        }
    }

    pub fn rules(self) -> impl Iterator<Item = &'a EgressRule> {
        self.own.iter().chain(self.inherited)
    }

    /// Whether the task may connect to an address that is public or not, according to `scope`.
    /// `names` have resolved to this address.
    pub fn allows(self, remote: SocketAddr, scope: Scope, names: &[String]) -> bool {
        let port = Some(remote.port());
        if self.opens(remote.ip(), port) {
            return true;
        }

        let has_name = || names.iter().any(|name| self.has_name(name, port));
        scope == Scope::Public && (self.is_public() || has_name())
    }

    pub fn is_public(self) -> bool {
        self.rules().any(|rule| *rule == EgressRule::Public)
    }

    /// Whether a name rule covers this name in lower case. Without a `port`, any port counts.
    pub fn has_name(self, name: &str, port: Option<u16>) -> bool {
        self.rules().any(|rule| match rule {
            EgressRule::Name { pattern, port: own } => {
                name_matches(pattern, name) && port_matches(*own, port)
            }
            _ => false,
        })
    }

    /// Whether an address rule covers this address. Without a `port`, any port counts.
    pub fn opens(self, ip: IpAddr, port: Option<u16>) -> bool {
        self.rules().any(|rule| match rule {
            EgressRule::Range { range, port: own } => {
                range.contains(&ip.to_canonical()) && port_matches(*own, port)
            }
            _ => false,
        })
    }
}

fn name_matches(pattern: &str, name: &str) -> bool {
    match pattern.strip_prefix('*') {
        Some(suffix) => name.ends_with(suffix),
        None => name == pattern,
    }
}

fn port_matches(allowed: Option<u16>, wanted: Option<u16>) -> bool {
    allowed.is_none() || wanted.is_none() || allowed == wanted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn egress(rules: &str) -> Egress {
        let rules = rules.split_whitespace().map(|rule| rule.parse().unwrap());
        Egress::of(rules.collect::<Vec<_>>())
    }

    #[test]
    fn only_an_address_rule_opens_an_address_that_is_not_public() {
        for (rules, name, address, is_allowed) in [
            ("", "a.com", "1.1.1.1:80", false),
            ("none", "a.com", "1.1.1.1:80", false),
            ("public", "a.com", "1.1.1.1:80", true),
            ("public a.com", "a.com", "10.1.0.1:80", false),
            ("a.com", "a.com", "1.1.1.1:80", true),
            ("a.com", "x.a.com", "1.1.1.1:80", false),
            ("a.com:443", "a.com", "1.1.1.1:80", false),
            ("*.a.com", "x.y.a.com", "1.1.1.1:80", true),
            ("*.a.com", "a.com", "1.1.1.1:80", false),
            ("*.a.com", "evila.com", "1.1.1.1:80", false),
            ("10.1.0.0/16:5432", "", "10.1.0.1:5432", true),
            ("10.1.0.0/16:5432", "", "10.1.0.1:22", false),
            ("10.1.0.0/16:5432", "", "1.1.1.1:5432", false),
            ("::/0", "", "[::ffff:127.0.0.1]:80", false),
        ] {
            let (service, cluster) = (egress(rules), egress("public"));
            let policy = Policy::new(&service, &cluster, std::iter::empty());
            let remote: SocketAddr = address.parse().unwrap();

            let allows = policy.allows(remote, Scope::of(remote.ip()), &[name.to_owned()]);
            assert_eq!(allows, is_allowed, "{rules}: {name} at {address}");
        }
    }

    #[test]
    fn the_default_does_not_apply_if_all_networks_are_internal() {
        let (service, cluster) = (egress("default"), egress("public"));
        let is_public = |are_internal: &[bool]| {
            Policy::new(&service, &cluster, are_internal.iter().copied()).is_public()
        };

        assert!(is_public(&[]) && is_public(&[false]) && is_public(&[true, false]));
        assert!(!is_public(&[true]) && !is_public(&[true, true]));
    }
}
