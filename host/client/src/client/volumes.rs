//! The endpoints for volumes.
use std::io;

use bytes::Bytes;
use futures::Stream;
use hyper::Method;
use minicloud_core::copies::CopiesChange;

use super::{Client, Download, Result, segment, with_query};
use crate::types::*;

impl Client {
    pub async fn volumes(&self) -> Result<Vec<VolumeSummary>> {
        self.get("/v1/volumes").await
    }

    pub async fn create_volume(&self, volume: &CreateVolume) -> Result<Created> {
        self.send(Method::POST, "/v1/volumes", volume).await
    }

    pub async fn volume(&self, volume: &str) -> Result<VolumeDetail> {
        self.get(&format!("/v1/volumes/{}", segment(volume))).await
    }

    /// The cluster keeps the data for a while, unless the request purges it.
    pub async fn remove_volume(
        &self,
        volume: &str,
        request: &RemoveVolume,
    ) -> Result<ChangedVolume> {
        let path = with_query(&format!("/v1/volumes/{}", segment(volume)), request)?;
        self.send(Method::DELETE, &path, &()).await
    }

    /// Notes whether the volume outlasts its compose project.
    pub async fn set_volume_external(
        &self,
        volume: &str,
        request: &ExternalVolume,
    ) -> Result<Changed> {
        let path = format!("/v1/volumes/{}/external", segment(volume));
        self.send(Method::POST, &path, request).await
    }

    pub async fn deleted_volumes(&self) -> Result<Vec<DeletedVolume>> {
        self.get("/v1/deleted-volumes").await
    }

    /// `volume` is the id of a deleted volume, or the name of the last one that had it.
    pub async fn undelete_volume(
        &self,
        volume: &str,
        request: &UndeleteVolume,
    ) -> Result<ChangedVolume> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/undelete", segment(volume)),
            request,
        )
        .await
    }

    pub async fn update_volume(&self, volume: &str, change: &CopiesChange) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/update", segment(volume)),
            change,
        )
        .await
    }

    /// Makes a copy that is behind the leader. The warnings say what may be lost.
    pub async fn recover_volume(&self, volume: &str, request: &RecoverVolume) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/recover", segment(volume)),
            request,
        )
        .await
    }

    /// The volumes of a service that have more than one copy, or are moving.
    pub async fn copied_volumes(&self, service: &str) -> Result<Vec<VolumeDetail>> {
        self.get(&format!("/v1/services/{}/volumes", segment(service)))
            .await
    }

    pub async fn snapshots(&self) -> Result<Vec<SnapshotSummary>> {
        self.get("/v1/snapshots").await
    }

    /// [`Client::remove_volume`] removes a snapshot.
    pub async fn create_snapshot(&self, volume: &str, request: &CopyVolume) -> Result<Created> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/snapshots", segment(volume)),
            request,
        )
        .await
    }

    pub async fn clone_volume(&self, volume: &str, request: &CopyVolume) -> Result<Created> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/clone", segment(volume)),
            request,
        )
        .await
    }

    /// Replaces the data of a volume, or creates the volume.
    pub async fn restore_volume(
        &self,
        volume: &str,
        request: &RestoreVolume,
    ) -> Result<RestoredVolume> {
        let path = format!("/v1/volumes/{}/restore", segment(volume));
        self.send(Method::POST, &path, request).await
    }

    pub async fn verify_volume(
        &self,
        volume: &str,
        request: &VerifyVolume,
    ) -> Result<VerifiedVolume> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/verify", segment(volume)),
            request,
        )
        .await
    }

    pub async fn set_volume_backup(
        &self,
        volume: &str,
        request: &SetVolumeBackup,
    ) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/backup", segment(volume)),
            request,
        )
        .await
    }

    /// Returns the key of the continuous backup, to encrypt it with a passphrase again.
    pub async fn volume_backup_key(&self, volume: &str) -> Result<BackupKey> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/backup/key", segment(volume)),
            &(),
        )
        .await
    }

    /// Restores a backup into a temporary folder, and compares it with the volume.
    pub async fn verify_volume_backup(
        &self,
        volume: &str,
        request: &VerifyBackup,
    ) -> Result<VerifiedBackup> {
        self.send(
            Method::POST,
            &format!("/v1/volumes/{}/backup/verify", segment(volume)),
            request,
        )
        .await
    }

    /// The objects in the bucket remain.
    pub async fn end_volume_backup(&self, volume: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/volumes/{}/backup", segment(volume)),
            &(),
        )
        .await
    }

    pub async fn volume_files(&self, volume: &str, query: &ListFiles) -> Result<Vec<VolumeFile>> {
        self.get(&with_query(
            &format!("/v1/volumes/{}/files", segment(volume)),
            query,
        )?)
        .await
    }

    /// Returns a tar archive.
    pub async fn export_volume(&self, volume: &str, request: &ExportVolume) -> Result<Download> {
        self.send_for_bytes(&format!("/v1/volumes/{}/export", segment(volume)), request)
            .await
    }

    /// Returns the content of a file, or a tar archive of a folder.
    pub async fn download_from_volume(&self, volume: &str, part: &VolumePath) -> Result<Download> {
        let path = format!("/v1/volumes/{}/download", segment(volume));
        self.get_bytes(&with_query(&path, part)?).await
    }

    /// Runs one statement in a service with the image `sqlite`.
    pub async fn run_sql(&self, service: &str, request: &RunSql) -> Result<SqlResult> {
        let path = format!("/v1/services/{}/sql", segment(service));
        self.send(Method::POST, &path, request).await
    }

    /// Unpacks a tar archive into a folder of a volume.
    pub async fn import_volume(
        &self,
        volume: &str,
        folder: &VolumePath,
        archive: impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static,
    ) -> Result<ImportedFiles> {
        self.upload_stream(
            &with_query(&format!("/v1/volumes/{}/import", segment(volume)), folder)?,
            "application/x-tar",
            archive,
        )
        .await
    }
}
