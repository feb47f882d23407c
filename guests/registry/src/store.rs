//! Stores the data of the registry in files.
//!
//! Content is written to a temporary file, synced to disk and then renamed. A file in its final
//! place is therefore always complete.
//!
//! ```text
//! blobs/<hex>                                 content of a blob or manifest of any repository
//! uploads/<id>                                received part of an upload
//! repositories/<name>/_blobs/<hex>            blob of the repository (empty file)
//! repositories/<name>/_manifests/<hex>        manifest of the repository (its media type)
//! repositories/<name>/_tags/<tag>             tag (digest of the manifest)
//! repositories/<name>/_referrers/<hex>/<hex>  manifest that refers to a subject (its descriptor)
//! ```
//!
//! Other requests run while a change waits for the disk. They can read, but further changes wait.
//!
//! No part of a repository name starts with `_`, so names cannot conflict with these folders.

mod disk;
mod lock;

use crate::digest::Digest;
use crate::fault::{Code, Fault};
use crate::manifest::{Manifest, Referrer};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const BLOBS: &str = "_blobs";
const MANIFESTS: &str = "_manifests";
const TAGS: &str = "_tags";
const REFERRERS: &str = "_referrers";

/// An upload that has not changed for this long is stale.
const UPLOAD_AGE_MAX: Duration = Duration::from_secs(24 * 3600);
/// The maximum number of referrers in the list of one subject.
const REFERRERS_MAX: usize = 10_000;

/// The files below one folder. The store keeps no data in memory.
#[derive(Debug, Clone)]
pub struct Store {
    root: PathBuf,
}

impl Store {
    /// Opens the store at `root` and creates missing folders.
    pub fn open(root: impl Into<PathBuf>) -> io::Result<Self> {
        let store = Self { root: root.into() };
        for folder in ["blobs", "uploads", "repositories"] {
            fs::create_dir_all(store.root.join(folder))?;
        }
        Ok(store)
    }

    // Blobs

    /// The path of the content of a blob, relative to the root.
    pub fn blob_path(digest: &Digest) -> String {
        format!("blobs/{}", digest.hex())
    }

    /// The size in bytes of a blob of the repository.
    pub fn blob_size(&self, repository: &str, digest: &Digest) -> Result<u64, Fault> {
        if !self.link(repository, BLOBS, digest).exists() {
            return Err(Fault::unknown_blob());
        }
        self.content_size(digest)?.ok_or_else(Fault::unknown_blob)
    }

    /// Adds a blob of another repository to this repository. Without `from`, the blob can be in any
    /// repository.
    ///
    /// Returns `false` if the blob does not exist there.
    pub async fn mount(
        &self,
        repository: &str,
        digest: &Digest,
        from: Option<&str>,
    ) -> Result<bool, Fault> {
        let _lock = lock::acquire().await;
        let exists = match from {
            Some(from) => self.link(from, BLOBS, digest).exists(),
            None => self.is_linked(digest, &[BLOBS])?,
        };
        if !exists || self.content_size(digest)?.is_none() {
            return Ok(false);
        }

        self.write_link(repository, BLOBS, digest, b"").await?;
        Ok(true)
    }

    pub async fn delete_blob(&self, repository: &str, digest: &Digest) -> Result<(), Fault> {
        let _lock = lock::acquire().await;
        if !remove(&self.link(repository, BLOBS, digest))? {
            return Err(Fault::unknown_blob());
        }
        self.delete_unused_content(digest)
    }

    fn content_size(&self, digest: &Digest) -> io::Result<Option<u64>> {
        let metadata = if_exists(fs::metadata(self.root.join(Self::blob_path(digest))))?;
        Ok(metadata.map(|metadata| metadata.len()))
    }

    /// Deletes the content of a blob or manifest if no repository refers to it.
    fn delete_unused_content(&self, digest: &Digest) -> Result<(), Fault> {
        if !self.is_linked(digest, &[BLOBS, MANIFESTS])? {
            remove(&self.root.join(Self::blob_path(digest)))?;
        }
        Ok(())
    }

    /// Returns whether any repository has a link of one of these kinds.
    fn is_linked(&self, digest: &Digest, kinds: &[&str]) -> io::Result<bool> {
        for repository in self.repositories()? {
            for kind in kinds {
                if self.link(&repository, kind, digest).exists() {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    // Uploads

    /// The path of an upload, relative to the root.
    pub fn upload_path(id: &str) -> String {
        format!("uploads/{id}")
    }

    pub fn create_upload(&self, id: &str) -> io::Result<()> {
        fs::File::create_new(self.root.join(Self::upload_path(id))).map(drop)
    }

    /// The number of bytes that an upload has received.
    pub fn upload_size(&self, id: &str) -> Result<u64, Fault> {
        let metadata = if_exists(fs::metadata(self.root.join(Self::upload_path(id))))?;
        Ok(metadata.ok_or_else(Fault::unknown_upload)?.len())
    }

    pub fn delete_upload(&self, id: &str) -> Result<(), Fault> {
        if remove(&self.root.join(Self::upload_path(id)))? {
            Ok(())
        } else {
            Err(Fault::unknown_upload())
        }
    }

    /// Converts an upload to a blob of the repository.
    ///
    /// The content must be synced to disk and must have this digest.
    pub async fn finish_upload(
        &self,
        repository: &str,
        id: &str,
        digest: &Digest,
    ) -> Result<(), Fault> {
        let _lock = lock::acquire().await;
        fs::rename(
            self.root.join(Self::upload_path(id)),
            self.root.join(Self::blob_path(digest)),
        )?;
        self.sync_folder(&self.root.join("blobs")).await;
        self.write_link(repository, BLOBS, digest, b"").await?;
        Ok(())
    }

    /// Deletes the uploads that have not changed for `UPLOAD_AGE_MAX`.
    pub fn delete_stale_uploads(&self, now: SystemTime) -> io::Result<()> {
        for name in file_names(&self.root.join("uploads"))? {
            let path = self.root.join("uploads").join(name);
            let Some(metadata) = if_exists(path.metadata())? else {
                continue;
            };

            let modified = metadata.modified().ok();
            let age = modified.and_then(|modified| now.duration_since(modified).ok());
            if age.is_some_and(|age| age > UPLOAD_AGE_MAX) {
                remove(&path)?;
            }
        }
        Ok(())
    }

    // Manifests and tags

    /// The digest of the manifest that a tag refers to.
    pub fn resolve_tag(&self, repository: &str, tag: &str) -> Result<Digest, Fault> {
        let path = self.repository(repository).join(TAGS).join(tag);
        let text = if_exists(fs::read_to_string(path))?;
        text.as_deref()
            .and_then(Digest::parse)
            .ok_or_else(|| Fault::unknown_manifest(tag))
    }

    /// The media type of a manifest and its size in bytes.
    pub fn manifest(&self, repository: &str, digest: &Digest) -> Result<(String, u64), Fault> {
        let unknown = || Fault::unknown_manifest(&digest.to_string());
        let link = self.link(repository, MANIFESTS, digest);
        let media_type = if_exists(fs::read_to_string(link))?.ok_or_else(unknown)?;
        let size = self.content_size(digest)?.ok_or_else(unknown)?;
        Ok((media_type, size))
    }

    pub fn manifest_content(&self, digest: &Digest) -> io::Result<Vec<u8>> {
        fs::read(self.root.join(Self::blob_path(digest)))
    }

    /// Stores a manifest and sets the tag to it. The repository must have all blobs of the
    /// manifest, and the content must have this digest.
    pub async fn put_manifest(
        &self,
        repository: &str,
        digest: &Digest,
        content: &[u8],
        manifest: &Manifest,
        tag: Option<&str>,
    ) -> Result<(), Fault> {
        let _lock = lock::acquire().await;
        for blob in &manifest.blobs {
            if !self.link(repository, BLOBS, blob).exists() {
                return Err(Fault::new(
                    404,
                    Code::ManifestBlobUnknown,
                    format!("the manifest refers to a missing blob: push {blob} first"),
                ));
            }
        }

        if self.content_size(digest)?.is_none() {
            self.write(&self.root.join(Self::blob_path(digest)), content)
                .await?;
        }
        let media_type = manifest.media_type.as_bytes();
        self.write_link(repository, MANIFESTS, digest, media_type)
            .await?;

        if let Some(subject) = &manifest.subject {
            let referrer = manifest.referrer(digest, content.len() as u64);
            let referrer = serde_json::to_vec(&referrer).map_err(io::Error::other)?;
            let folder = self.referrers_folder(repository, subject);
            fs::create_dir_all(&folder)?;
            self.write(&folder.join(digest.hex()), &referrer).await?;
        }

        if let Some(tag) = tag {
            let folder = self.repository(repository).join(TAGS);
            fs::create_dir_all(&folder)?;
            self.write(&folder.join(tag), digest.to_string().as_bytes())
                .await?;
        }

        Ok(())
    }

    pub async fn delete_tag(&self, repository: &str, tag: &str) -> Result<(), Fault> {
        let _lock = lock::acquire().await;
        if remove(&self.repository(repository).join(TAGS).join(tag))? {
            Ok(())
        } else {
            Err(Fault::unknown_manifest(tag))
        }
    }

    /// Deletes a manifest, its tags, and its entry in the list of referrers of its subject.
    pub async fn delete_manifest(&self, repository: &str, digest: &Digest) -> Result<(), Fault> {
        let _lock = lock::acquire().await;
        let link = self.link(repository, MANIFESTS, digest);
        let Some(media_type) = if_exists(fs::read_to_string(&link))? else {
            return Err(Fault::unknown_manifest(&digest.to_string()));
        };
        let content = if_exists(self.manifest_content(digest))?.unwrap_or_default();

        for tag in file_names(&self.repository(repository).join(TAGS))? {
            if self.resolve_tag(repository, &tag).as_ref() == Ok(digest) {
                remove(&self.repository(repository).join(TAGS).join(tag))?;
            }
        }

        if let Ok(manifest) = Manifest::read(&content, Some(&media_type))
            && let Some(subject) = manifest.subject
        {
            let folder = self.referrers_folder(repository, &subject);
            remove(&folder.join(digest.hex()))?;
        }

        remove(&link)?;
        self.delete_unused_content(digest)
    }

    /// All tags of a repository, sorted.
    pub fn tags(&self, repository: &str) -> Result<Vec<String>, Fault> {
        if !self.is_repository(repository) {
            return Err(Fault::unknown_name(repository));
        }
        let mut tags = file_names(&self.repository(repository).join(TAGS))?;
        tags.sort();
        Ok(tags)
    }

    /// The manifests that refer to `subject`. The subject itself need not exist.
    pub fn referrers(&self, repository: &str, subject: &Digest) -> Result<Vec<Referrer>, Fault> {
        let folder = self.referrers_folder(repository, subject);
        let mut referrers = Vec::new();
        for name in file_names(&folder)?.into_iter().take(REFERRERS_MAX) {
            if let Some(text) = if_exists(fs::read(folder.join(name)))? {
                referrers.push(serde_json::from_slice(&text).map_err(io::Error::other)?);
            }
        }
        Ok(referrers)
    }

    fn referrers_folder(&self, repository: &str, subject: &Digest) -> PathBuf {
        self.link(repository, REFERRERS, subject)
    }

    // Repositories

    /// All repositories that have a manifest or a blob, sorted.
    pub fn repositories(&self) -> io::Result<Vec<String>> {
        let mut repositories = Vec::new();
        self.find_repositories("", &mut repositories)?;
        repositories.sort();
        Ok(repositories)
    }

    /// Adds all repositories below the folder `parent` to `repositories`.
    fn find_repositories(&self, parent: &str, repositories: &mut Vec<String>) -> io::Result<()> {
        for part in file_names(&self.repository(parent))? {
            if part.starts_with('_') {
                continue;
            }

            let name = if parent.is_empty() {
                part
            } else {
                format!("{parent}/{part}")
            };
            if self.is_repository(&name) {
                repositories.push(name.clone());
            }
            self.find_repositories(&name, repositories)?;
        }
        Ok(())
    }

    fn is_repository(&self, name: &str) -> bool {
        let folder = self.repository(name);
        let has_files =
            |kind: &str| file_names(&folder.join(kind)).is_ok_and(|names| !names.is_empty());
        has_files(MANIFESTS) || has_files(BLOBS)
    }

    fn repository(&self, name: &str) -> PathBuf {
        self.root.join("repositories").join(name)
    }

    fn link(&self, repository: &str, kind: &str, digest: &Digest) -> PathBuf {
        self.repository(repository).join(kind).join(digest.hex())
    }

    async fn write_link(
        &self,
        repository: &str,
        kind: &str,
        digest: &Digest,
        content: &[u8],
    ) -> io::Result<()> {
        let link = self.link(repository, kind, digest);
        if if_exists(fs::read(&link))?.is_some_and(|existing| existing == content) {
            return Ok(());
        }

        fs::create_dir_all(self.repository(repository).join(kind))?;
        self.write(&link, content).await
    }

    /// Writes a small file atomically.
    async fn write(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let name = path.file_name().ok_or(ErrorKind::InvalidInput)?;
        // No upload has a name like this. Two writes cannot overlap, because the caller holds the lock.
        let temporary_name = format!("new-{}", name.to_string_lossy());
        let temporary = self.root.join("uploads").join(temporary_name);

        let written = self.write_and_rename(&temporary, path, content).await;
        if written.is_err() {
            // The caller receives the first error.
            let _ = fs::remove_file(&temporary);
        }
        if let Some(folder) = path.parent() {
            self.sync_folder(folder).await;
        }
        written
    }

    async fn write_and_rename(
        &self,
        temporary: &Path,
        path: &Path,
        content: &[u8],
    ) -> io::Result<()> {
        fs::write(temporary, content)?;
        disk::sync(&self.root, temporary).await?;
        fs::rename(temporary, path)
    }

    /// Syncs a folder to disk, so that new file names survive a power failure.
    ///
    /// Errors are ignored, because some file systems cannot sync a folder.
    async fn sync_folder(&self, path: &Path) {
        let _ = disk::sync(&self.root, path).await;
    }
}

/// Deletes a file. Returns `false` if it did not exist.
fn remove(path: &Path) -> io::Result<bool> {
    Ok(if_exists(fs::remove_file(path))?.is_some())
}

/// Converts the error of a missing file to `None`.
fn if_exists<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Ok(value) => Ok(Some(value)),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// The names of all files in a folder. Names that are not UTF-8 are left out.
fn file_names(folder: &Path) -> io::Result<Vec<String>> {
    let Some(entries) = if_exists(fs::read_dir(folder))? else {
        return Ok(Vec::new());
    };

    let mut names = Vec::new();
    for entry in entries {
        if let Ok(name) = entry?.file_name().into_string() {
            names.push(name);
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests;
