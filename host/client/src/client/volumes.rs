//! The endpoints for volumes.
use hyper::Method;
use minicloud_core::copies::CopiesChange;

use super::{Client, Result, segment};
use crate::types::{Changed, CreateVolume, Created, RecoverVolume, VolumeDetail, VolumeSummary};

impl Client {
    pub async fn volumes(&self) -> Result<Vec<VolumeSummary>> {
        self.get("/v1/volumes").await
    }

    pub async fn create_volume(&self, volume: &CreateVolume) -> Result<Created> {
        if !volume.replication.is_empty() {
            self.check_node_knows_copies().await?;
        }
        self.send(Method::POST, "/v1/volumes", volume).await
    }

    pub async fn volume(&self, volume: &str) -> Result<VolumeDetail> {
        self.get(&format!("/v1/volumes/{}", segment(volume))).await
    }

    pub async fn remove_volume(&self, volume: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/volumes/{}", segment(volume)),
            &(),
        )
        .await
    }

    pub async fn update_volume(&self, volume: &str, change: &CopiesChange) -> Result<Changed> {
        self.check_node_knows_copies().await?;
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/update", segment(volume)),
            change,
        )
        .await
    }

    /// Makes a copy that is behind the leader. The warnings say what may be lost.
    pub async fn recover_volume(&self, volume: &str, request: &RecoverVolume) -> Result<Changed> {
        self.check_node_knows_copies().await?;
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/recover", segment(volume)),
            request,
        )
        .await
    }
}
