//! What the state contains for watching the cluster: where nodes send their measurements, the webhook, and the
//! sessions of the dashboard.
//!
//! `state/monitoring.rs` applies the commands. The measurements themselves are never in the state.
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::certificate::SealedKey;
use crate::id::{SessionId, UserId};
use crate::limits::TRACES_PER_SECOND_DEFAULT;

/// The settings that all nodes get. They contain no secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct MonitoringSettings {
    /// The base URL of a collector that accepts OTLP over HTTP.
    pub otlp_endpoint: Option<String>,
    /// The number of traces that each node starts in one second, at most.
    pub traces_per_second: u32,
    /// Whether nodes write a line for each request to a route.
    pub access_log: bool,
    /// The host name at which the nodes for routes serve the dashboard.
    pub dashboard_host: Option<String>,
}

/// Fields that are absent do not change. An empty text turns its setting off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct MonitoringChange {
    pub otlp_endpoint: Option<String>,
    pub traces_per_second: Option<u32>,
    pub access_log: Option<bool>,
    pub dashboard_host: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Webhook {
    /// The scheme, host and port of the URL. Its path is often a password.
    pub origin: String,
    pub url: SealedKey,
    /// The open problems that the webhook has received. A new leader continues from them.
    pub alerts: BTreeSet<Alert>,
}

/// Identifies a problem.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Alert {
    /// For example `node_down`.
    pub kind: String,
    /// For example `node`.
    pub subject: String,
    pub name: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MonitoringCommand {
    Configure(MonitoringChange),
    /// A new webhook receives all current problems.
    SetWebhook(Option<Webhook>),
    /// Does nothing if the cluster has another webhook by now.
    SetAlerts(Webhook),
    OfferLogin {
        id: SessionId,
        user: Option<(UserId, u32)>,
        code_hash: [u8; 32],
    },
    /// Uses up the code of a link.
    LogIn {
        code_hash: [u8; 32],
        token_hash: [u8; 32],
    },
    LogOut(SessionId),
}

impl Default for MonitoringSettings {
    fn default() -> MonitoringSettings {
        MonitoringSettings {
            otlp_endpoint: None,
            traces_per_second: TRACES_PER_SECOND_DEFAULT,
            access_log: false,
            dashboard_host: None,
        }
    }
}

impl MonitoringSettings {
    pub fn is_default(&self) -> bool {
        *self == MonitoringSettings::default()
    }
}

impl MonitoringChange {
    pub fn is_empty(&self) -> bool {
        *self == MonitoringChange::default()
    }

    pub fn applied_to(&self, old: &MonitoringSettings) -> MonitoringSettings {
        let text = |new: &Option<String>, old: &Option<String>| {
            let text = new.as_ref().or(old.as_ref());
            text.filter(|text| !text.is_empty()).cloned()
        };
        MonitoringSettings {
            otlp_endpoint: text(&self.otlp_endpoint, &old.otlp_endpoint),
            traces_per_second: self.traces_per_second.unwrap_or(old.traces_per_second),
            access_log: self.access_log.unwrap_or(old.access_log),
            dashboard_host: text(&self.dashboard_host, &old.dashboard_host),
        }
    }
}

impl Webhook {
    pub fn new(origin: String, url: SealedKey) -> Webhook {
        Webhook {
            origin,
            url,
            alerts: BTreeSet::new(),
        }
    }
}
