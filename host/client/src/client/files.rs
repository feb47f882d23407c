//! The calls for secrets and configs.
use hyper::Method;
use minicloud_core::spec::FileKind;

use super::{Client, Result, segment};
use crate::types::{
    Changed, CreateFile, Created, DeclaredFile, FileDetail, FileSummary, UpdateFile,
};

impl Client {
    /// Lists the secrets or the configs.
    pub async fn files(&self, kind: FileKind) -> Result<Vec<FileSummary>> {
        self.get(&format!("/v1/{kind}s")).await
    }

    pub async fn create_file(&self, kind: FileKind, file: &CreateFile) -> Result<Created> {
        self.send(Method::POST, &format!("/v1/{kind}s"), file).await
    }

    /// Finds a file with this content and these labels, or creates it. Its name is the requested
    /// one, or the requested one followed by a number if another file already has that name.
    pub async fn declare_file(&self, kind: FileKind, file: &CreateFile) -> Result<DeclaredFile> {
        self.send(Method::POST, &format!("/v1/{kind}s/declare"), file)
            .await
    }

    /// Returns the file that [`Client::declare_file`] would find.
    pub async fn find_declared_file(
        &self,
        kind: FileKind,
        file: &CreateFile,
    ) -> Result<Option<DeclaredFile>> {
        self.send(Method::POST, &format!("/v1/{kind}s/declare/check"), file)
            .await
    }

    pub async fn file(&self, kind: FileKind, name: &str) -> Result<FileDetail> {
        self.get(&format!("/v1/{kind}s/{}", segment(name))).await
    }

    pub async fn update_file(
        &self,
        kind: FileKind,
        name: &str,
        change: &UpdateFile,
    ) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/{kind}s/{}/update", segment(name)),
            change,
        )
        .await
    }

    pub async fn remove_file(&self, kind: FileKind, name: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/{kind}s/{}", segment(name)),
            &(),
        )
        .await
    }
}
