//! Refuses to send settings to a node that would ignore them.
use hyper::StatusCode;
use minicloud_core::spec::settings::SettingsChange;
use minicloud_core::version::ClusterVersion;

use super::error::broken;
use super::{Client, ClientError, Result};
use crate::types::ErrorKind;

impl Client {
    /// A node before version 0.4 skips the field `settings`. Later ones reject what they do not know.
    pub(super) async fn check_node_knows(&self, settings: &SettingsChange) -> Result<()> {
        if settings.is_empty() {
            return Ok(());
        }
        let version = self.version().await?.version;
        if ClusterVersion::of_program(&version) >= Some(ClusterVersion::V0_4) {
            return Ok(());
        }

        let settings = serde_json::to_string(settings).map_err(broken)?;
        Err(ClientError::Api {
            kind: ErrorKind::Conflict,
            message: format!(
                "the settings {settings} need version 0.4, but the node has {version}; upgrade all managers first"
            ),
            status: StatusCode::CONFLICT.as_u16(),
        })
    }
}
