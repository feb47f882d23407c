//! The flags that choose the ports and nodes of HTTP routes.
use clap::Args;
use minicloud_core::spec::{Constraint, HttpsChange, HttpsSettings, RoutePorts};

use crate::parse;

#[derive(Args, Debug)]
#[command(next_help_heading = "Routes")]
pub struct HttpsFlags {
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
}

/// `None` selects all nodes.
#[derive(Clone, Debug)]
struct Selector(Option<Constraint>);

impl HttpsFlags {
    pub fn change(self) -> HttpsChange {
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

/// Describes the settings in one line.
pub fn describe(settings: &HttpsSettings) -> String {
    let RoutePorts { http, https } = settings.ports;
    if settings.nodes.is_empty() {
        return format!("{http} and {https}, on all nodes");
    }

    let constraints: Vec<String> = settings.nodes.iter().map(ToString::to_string).collect();
    format!("{http} and {https}, where {}", constraints.join(" and "))
}
