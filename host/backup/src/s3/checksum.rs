//! Adds checksums to the uploads to a bucket that demands them, as one with Object Lock does.
//!
//! Some servers refuse the header of the checksum, so it is sent only after an upload without it was refused.
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use futures::stream::BoxStream;
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta,
    ObjectStore, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};

use super::error::status;

#[derive(Debug)]
struct OnDemand {
    plain: AmazonS3,
    with_checksum: AmazonS3,
    is_demanded: AtomicBool,
}

/// Builds a client that sends checksums if the bucket demands them.
pub fn with_checksum_on_demand(builder: AmazonS3Builder) -> Result<Box<dyn ObjectStore>> {
    Ok(Box::new(OnDemand {
        plain: builder.clone().build()?,
        with_checksum: builder.with_checksum_algorithm(Checksum::SHA256).build()?,
        is_demanded: AtomicBool::new(false),
    }))
}

/// Servers have different codes for a missing checksum.
fn may_lack_checksum(error: &Error) -> bool {
    status(&error.to_string()) == Some(400)
}

/// Tries a part of one byte, because an upload cannot gain checksums after its start.
async fn try_part(store: &AmazonS3, path: &Path) -> Result<()> {
    let options = PutMultipartOptions::default();
    let mut upload = store.put_multipart_opts(path, options).await?;
    let sent = upload.put_part(PutPayload::from_static(&[0])).await;
    upload.abort().await.ok();
    sent
}

#[async_trait]
impl ObjectStore for OnDemand {
    async fn put_opts(
        &self,
        path: &Path,
        data: PutPayload,
        options: PutOptions,
    ) -> Result<PutResult> {
        if self.is_demanded.load(Ordering::Relaxed) {
            return self.with_checksum.put_opts(path, data, options).await;
        }

        let plain = self.plain.put_opts(path, data.clone(), options.clone());
        let refusal = match plain.await {
            Err(error) if may_lack_checksum(&error) => error,
            result => return result,
        };
        match self.with_checksum.put_opts(path, data, options).await {
            Err(error) if matches!(status(&error.to_string()), Some(400 | 501)) => Err(refusal),
            result => result.inspect(|_| self.is_demanded.store(true, Ordering::Relaxed)),
        }
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        let tried = try_part(&self.plain, path).await;
        let store = match tried.as_ref().is_err_and(may_lack_checksum) {
            true => &self.with_checksum,
            false => tried.map(|()| &self.plain)?,
        };
        store.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.plain.get_opts(path, options).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.plain.delete_stream(paths)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.plain.list(prefix)
    }

    fn list_with_offset(
        &self,
        prefix: Option<&Path>,
        offset: &Path,
    ) -> BoxStream<'static, Result<ObjectMeta>> {
        self.plain.list_with_offset(prefix, offset)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.plain.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.plain.copy_opts(from, to, options).await
    }
}

impl fmt::Display for OnDemand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plain.fmt(f)
    }
}
