//! The flags that choose the ports, nodes, proxies and rate limit of HTTP routes.
use clap::Args;
use minicloud_core::spec::{
    AddressRange, Constraint, HttpsChange, HttpsSettings, RateLimit, RouteClients,
    RouteClientsChange, RoutePorts,
};

use super::parse;

#[derive(Args, Debug)]
#[command(next_help_heading = "Routes")]
pub(crate) struct HttpsFlags {
    /// Port on which nodes redirect to HTTPS [default: 80]
    #[arg(long, value_name = "PORT", value_parser = parse::port_number)]
    http_port: Option<u16>,
    /// Port on which nodes answer for routes [default: 443]
    #[arg(long, value_name = "PORT", value_parser = parse::port_number)]
    https_port: Option<u16>,
    /// Nodes that answer for routes and get the private keys: all, LABEL=VALUE or a placement constraint;
    /// if it is repeated, a node must match each one [default: all]
    #[arg(long, value_name = "NODES", value_parser = selector)]
    route_nodes: Vec<Selector>,
    /// Requests that one client may send to the routes of one node, such as 100/s, 600/m or 5000/h
    /// [default: none]
    #[arg(long, value_name = "RATE")]
    route_rate_limit: Option<RateLimit>,
    /// Addresses or ranges of balancers and CDNs whose X-Forwarded-For and X-Forwarded-Proto count; replaces
    /// the list [default: none]
    #[arg(long, value_name = "ADDRESSES", value_parser = ranges)]
    trusted_proxies: Vec<Ranges>,
    /// Addresses or ranges of balancers that start each connection with the PROXY protocol; replaces the
    /// list [default: none]
    #[arg(long, value_name = "ADDRESSES", value_parser = ranges)]
    proxy_protocol: Vec<Ranges>,
}

/// The value of one flag. It is empty for `none`.
#[derive(Clone, Debug)]
struct Ranges(Vec<AddressRange>);

/// `None` selects all nodes.
#[derive(Clone, Debug)]
struct Selector(Option<Constraint>);

impl HttpsFlags {
    pub(crate) fn clients_change(&self) -> RouteClientsChange {
        let joined = |values: &[Ranges]| {
            let all = values.iter().flat_map(|ranges| &ranges.0);
            (!values.is_empty()).then(|| all.copied().collect())
        };

        RouteClientsChange {
            trusted_proxies: joined(&self.trusted_proxies),
            proxy_protocol: joined(&self.proxy_protocol),
            rate_limit: self.route_rate_limit,
        }
    }

    pub(crate) fn change(self) -> HttpsChange {
        let changes_nodes = !self.route_nodes.is_empty();
        let constraints = self
            .route_nodes
            .into_iter()
            .filter_map(|selector| selector.0);
        HttpsChange {
            http_port: self.http_port,
            https_port: self.https_port,
            nodes: changes_nodes.then(|| constraints.collect()),
        }
    }
}

fn selector(text: &str) -> Result<Selector, String> {
    if text == "all" {
        return Ok(Selector(None));
    }

    let constraint = if text.contains("==") || text.contains("!=") {
        text.parse()
    } else {
        format!("node.labels.{}", text.replacen('=', "==", 1)).parse()
    };
    match constraint {
        Ok(constraint) => Ok(Selector(Some(constraint))),
        Err(_) => Err(format!(
            "invalid nodes '{text}': use all, LABEL=VALUE or a constraint such as node.role==worker"
        )),
    }
}

/// CDNs publish their ranges one per line, so white space separates them too.
fn ranges(text: &str) -> Result<Ranges, String> {
    if text == "none" {
        return Ok(Ranges(Vec::new()));
    }

    let words = text.split(|c: char| c == ',' || c.is_whitespace());
    let words = words.filter(|word| !word.is_empty());
    let ranges: Vec<AddressRange> = words.map(str::parse).collect::<Result<_, _>>()?;
    if ranges.is_empty() {
        return Err("no address given: use one such as 192.0.2.0/24, or none".to_owned());
    }
    Ok(Ranges(ranges))
}

/// Describes the settings in one line.
pub(crate) fn describe(settings: &HttpsSettings) -> String {
    let RoutePorts { http, https } = settings.ports;
    if settings.nodes.is_empty() {
        return format!("{http} and {https}, on all nodes");
    }

    let constraints: Vec<String> = settings.nodes.iter().map(ToString::to_string).collect();
    format!("{http} and {https}, where {}", constraints.join(" and "))
}

/// Describes the rate limit and the proxies in one line. Returns `None` if nothing is set.
pub(crate) fn describe_clients(clients: &RouteClients) -> Option<String> {
    let mut parts = Vec::new();
    if clients.rate_limit.get().is_some() {
        parts.push(format!("rate limit {}", clients.rate_limit));
    }

    for (name, ranges) in [
        ("trusted proxies", &clients.trusted_proxies),
        ("PROXY protocol from", &clients.proxy_protocol),
    ] {
        let ranges: Vec<String> = ranges.iter().map(ToString::to_string).collect();
        if !ranges.is_empty() {
            parts.push(format!("{name} {}", ranges.join(", ")));
        }
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}
