//! What the state contains for watching the cluster: where nodes send their measurements, the webhook, and the
//! sessions of the dashboard.
//!
//! `state/monitoring.rs` applies the commands. The measurements themselves are never in the state.
use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Identity;
use crate::certificate::SealedKey;
use crate::command::Command;
use crate::id::{SessionId, UserId};
use crate::limits::TRACES_PER_SECOND_DEFAULT;
use crate::time::Timestamp;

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

/// A login link of the dashboard, and after its use the session. A visitor of private routes has a session too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub id: SessionId,
    /// The user and the generation of the logins. `None` for the owner of a manager's socket.
    pub user: Option<(UserId, u32)>,
    /// The hash of the code in the link. The login replaces it with the hash of the session's token.
    pub secret_hash: [u8; 32],
    pub is_logged_in: bool,
    pub expires_at: Timestamp,
    /// The person who has signed in at the provider. `user` is then `None`. This and the following fields need the
    /// cluster version 0.5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<Arc<Identity>>,
    /// The host name of the routes that the session opens. Such a session does not open the dashboard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Whether a worker can have seen its secret.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exposed: bool,
}

/// These commands need the cluster version 0.4.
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

impl From<MonitoringCommand> for Command {
    fn from(command: MonitoringCommand) -> Command {
        Command::ChangeMonitoring(Box::new(command))
    }
}
