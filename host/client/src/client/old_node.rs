//! Refuses to send settings to a node that would ignore them.
use hyper::StatusCode;
use minicloud_core::spec::Mount;
use minicloud_core::spec::settings::SettingsChange;
use minicloud_core::version::ClusterVersion;

use super::error::broken;
use super::{Client, ClientError, Result};
use crate::types::{ErrorKind, VolumeSummary};

impl Client {
    /// A node before version 0.4 skips the field `settings`. Later ones reject what they do not know.
    pub(super) async fn check_node_knows(&self, settings: &SettingsChange) -> Result<()> {
        if settings.is_empty() {
            return Ok(());
        }
        let settings = serde_json::to_string(settings).map_err(broken)?;
        self.check_version(&format!("the settings {settings}"))
            .await
    }

    pub(super) async fn check_node_knows_mounts(&self, mounts: &[Mount]) -> Result<()> {
        if mounts.iter().any(|mount| mount.copies.is_some()) {
            self.check_node_knows_copies().await?;
        }
        Ok(())
    }

    pub(super) async fn check_node_knows_copies(&self) -> Result<()> {
        self.check_version("copies of volumes").await
    }

    pub(super) async fn check_node_knows_volume_data(&self) -> Result<()> {
        self.check_version("the commands for the data of volumes")
            .await
    }

    /// A node before version 0.5 deletes the data of a volume at once, and says nothing about that.
    pub(super) async fn keeps_deleted_volumes(&self) -> Result<bool> {
        let version = self.version().await?.version;
        Ok(ClusterVersion::of_program(&version) >= Some(ClusterVersion::V0_5))
    }

    pub(super) async fn check_version(&self, features: &str) -> Result<()> {
        // No older node serves users, and asking would cost a round trip.
        if self.is_remote() {
            return Ok(());
        }

        let version = self.version().await?.version;
        if ClusterVersion::of_program(&version) >= Some(ClusterVersion::V0_4) {
            return Ok(());
        }

        Err(ClientError::Api {
            kind: ErrorKind::Conflict,
            message: format!(
                "{features} need version 0.4, but the node has {version}; upgrade all managers first"
            ),
            status: StatusCode::CONFLICT.as_u16(),
        })
    }
}

/// Returns the warning that a node before version 0.5 omits, if the volume has data.
pub(super) fn deletion_warning(volume: &VolumeSummary) -> Option<String> {
    let name = &volume.name;
    (volume.node.is_some() && !volume.is_incomplete).then(|| {
        format!("the data of '{name}' is deleted for good, because keeping it needs version 0.5 on all managers")
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::UnixListener;

    use super::*;
    use crate::types::{CreateService, UpdateService};

    /// Answers every request with its version.
    async fn node_of_version_0_3(listener: UnixListener) {
        let body = r#"{"version": "0.3.0", "api_version": "1", "os": "", "arch": ""}"#;
        let length = body.len();
        let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n\r\n{body}");

        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut line = String::new();
            if BufReader::new(&mut stream)
                .read_line(&mut line)
                .await
                .unwrap()
                > 0
            {
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        }
    }

    #[tokio::test]
    async fn an_old_node_gets_no_settings() {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("node.sock");
        tokio::spawn(node_of_version_0_3(UnixListener::bind(&socket).unwrap()));
        let client = Client::connect(&socket).await.unwrap();

        let mut create = CreateService::default();
        create.change.settings.hosts_add = vec!["db:192.0.2.7".parse().unwrap()];
        let update = UpdateService {
            change: create.change.clone(),
            ..UpdateService::default()
        };
        for error in [
            client.create_service(&create).await.unwrap_err(),
            client.declare_service(&create).await.unwrap_err(),
            client.check_service(&create).await.unwrap_err(),
            client.update_service("web", &update).await.unwrap_err(),
        ] {
            assert!(error.to_string().contains("need version 0.4"), "{error}");
        }
    }
}
