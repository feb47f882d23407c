//! The calls for previews.

use hyper::Method;
use minicloud_core::preview::{Allowance, PreviewSettings};

use super::{Client, Result, segment, with_query};
use crate::types::{Changed, DeployPreview, PreviewQuery, PreviewSummary, UpdatePreview};

impl Client {
    pub async fn previews(&self, query: &PreviewQuery) -> Result<Vec<PreviewSummary>> {
        self.get(&with_query("/v1/previews", query)?).await
    }

    /// Creates or updates a preview, and does not wait for it. The error is stale while the preview is busy.
    pub async fn deploy_preview(
        &self,
        stack: &str,
        request: &DeployPreview,
    ) -> Result<PreviewSummary> {
        let path = format!("/v1/stacks/{}/previews", segment(stack));
        self.send(Method::POST, &path, request).await
    }

    pub async fn update_preview(
        &self,
        stack: &str,
        name: &str,
        request: &UpdatePreview,
    ) -> Result<PreviewSummary> {
        let path = format!(
            "/v1/stacks/{}/previews/{}/update",
            segment(stack),
            segment(name)
        );
        self.send(Method::POST, &path, request).await
    }

    /// Begins to remove a preview with its data. The cluster completes that.
    pub async fn remove_preview(&self, stack: &str, name: &str) -> Result<Changed> {
        let path = format!("/v1/stacks/{}/previews/{}", segment(stack), segment(name));
        self.send(Method::DELETE, &path, &()).await
    }

    pub async fn preview_settings(&self) -> Result<PreviewSettings> {
        self.get("/v1/preview-settings").await
    }

    /// Replaces what the previews of a stack may do.
    pub async fn allow_previews(&self, stack: &str, allowance: &Allowance) -> Result<Changed> {
        let path = format!("/v1/stacks/{}/preview-allowance", segment(stack));
        self.send(Method::POST, &path, allowance).await
    }
}
