//! A service whose name leads to a server outside the cluster.
//!
//! It is an ordinary service of the image `external`, which passes TCP connections on. The rules for egress therefore
//! apply to it, and it has a health check and a place on the map.
use std::collections::BTreeSet;
use std::str::FromStr;

use crate::spec::EgressRule;

pub const IMAGE: &str = "external";
/// A task listens here while its server answers. A check of the server's own port would count as a failed login there.
pub const STATUS_PORT: u16 = 1;

/// The usual port of a server, by a part of the name of its image.
const PORTS: [(&str, u16); 14] = [
    ("postgres", 5432),
    ("postgis", 5432),
    ("pgvector", 5432),
    ("timescale", 5432),
    ("mysql", 3306),
    ("mariadb", 3306),
    ("percona", 3306),
    ("mongo", 27017),
    ("redis", 6379),
    ("valkey", 6379),
    ("rabbitmq", 5672),
    ("memcached", 11211),
    ("elasticsearch", 9200),
    ("opensearch", 9200),
];

/// `HOST:PORT`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct External {
    host: String,
    port: u16,
    rule: EgressRule,
}

impl External {
    pub const CHECK_INTERVAL_MS: u64 = 2_000;

    /// The arguments of the image. It also listens on the ports that `others` has.
    pub fn args(&self, others: impl Iterator<Item = u16>) -> Vec<String> {
        let mut ports = BTreeSet::from_iter(others);
        ports.insert(self.port);
        let start = [self.host.clone(), self.port.to_string()];
        start
            .into_iter()
            .chain(ports.iter().map(u16::to_string))
            .collect()
    }

    pub fn rule(&self) -> EgressRule {
        self.rule.clone()
    }
}

impl FromStr for External {
    type Err = String;

    fn from_str(text: &str) -> Result<External, String> {
        let parsed = text.rsplit_once(':').and_then(|(host, port)| {
            let host = host.trim_start_matches('[').trim_end_matches(']');
            let is_single = crate::spec::is_host_name(&host.to_lowercase())
                || host.parse::<std::net::IpAddr>().is_ok();
            Some(External {
                host: is_single.then(|| host.to_owned())?,
                port: port.parse().ok().filter(|port| *port > STATUS_PORT)?,
                rule: text.parse().ok()?,
            })
        });
        parsed.ok_or_else(|| {
            format!("invalid address '{text:.100}': use HOST:PORT, such as db.example.com:5432")
        })
    }
}

/// Whether the port is that of a known server, such as a database.
pub fn is_usual_port(port: u16) -> bool {
    PORTS.iter().any(|(_, usual)| *usual == port)
}

/// Returns the port that the clients of a container image use, if it is a known server.
pub fn usual_port(image: &str) -> Option<u16> {
    let known = PORTS.iter().find(|(part, _)| image.contains(part));
    known.map(|(_, port)| *port)
}
