//! The settings of the cluster for HTTP routes: which nodes answer for them, and on which ports.
use serde::{Deserialize, Serialize};

use super::{Constraint, RouteClients};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HttpsSettings {
    pub ports: RoutePorts,
    /// Only nodes that meet these constraints answer for routes and get the private keys.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub nodes: Vec<Constraint>,
    #[serde(default)]
    pub clients: RouteClients,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RoutePorts {
    pub http: u16,
    pub https: u16,
}

impl RoutePorts {
    pub const STANDARD: RoutePorts = RoutePorts {
        http: 80,
        https: 443,
    };
    /// For nodes that may not open ports below 1024.
    pub const UNPRIVILEGED: RoutePorts = RoutePorts {
        http: 8080,
        https: 8443,
    };

    pub fn contains(self, port: u16) -> bool {
        port == self.http || port == self.https
    }
}

impl Default for RoutePorts {
    fn default() -> RoutePorts {
        RoutePorts::STANDARD
    }
}

/// A change to the settings that a user requests. Fields that are `None` do not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct HttpsChange {
    pub http_port: Option<u16>,
    pub https_port: Option<u16>,
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<String>>))]
    pub nodes: Option<Vec<Constraint>>,
}

impl HttpsChange {
    pub fn is_empty(&self) -> bool {
        *self == HttpsChange::default()
    }

    pub fn applied_to(&self, settings: HttpsSettings) -> HttpsSettings {
        HttpsSettings {
            ports: RoutePorts {
                http: self.http_port.unwrap_or(settings.ports.http),
                https: self.https_port.unwrap_or(settings.ports.https),
            },
            nodes: self.nodes.clone().unwrap_or(settings.nodes),
            clients: settings.clients,
        }
    }
}
