//! Delays the end of a successful HTTP/2 response until its upload is complete.
//!
//! curl 7.88 stops reading after a complete response. It then misses the updates of its window, and never
//! finishes the upload. After an error status, clients stop their uploads, so such a response does not wait.
use futures::FutureExt;
use http::header::CONTENT_LENGTH;
use http::{Response, Version};
use http_body::Body;
use tokio::sync::watch;
use tokio::time::timeout;

use super::body::{DelayedEnd, ResponseBody};
use crate::https::bodies::source::Source;
use crate::limits::HTTPS_UPLOAD_PAUSE_MAX;

/// A client can send this much without reading (RFC 9113, section 6.9.2).
const FIRST_WINDOW_BYTES: u64 = 65_535;

/// Changes with each piece of an upload, and closes at its end.
pub(crate) struct UploadProgress(watch::Receiver<()>);

impl UploadProgress {
    /// Only follows large uploads with a known length. Others, such as gRPC streams, can wait for the response.
    pub(crate) fn of(upload: &mut Source) -> Option<UploadProgress> {
        let is_large = upload.size_hint().exact()? > FIRST_WINDOW_BYTES;
        (is_large && upload.version == Version::HTTP_2).then(|| UploadProgress(upload.watch()))
    }

    pub(crate) async fn delay(self, response: &mut Response<ResponseBody>) {
        let has_ended = self.0.has_changed().is_err();
        if has_ended || !response.status().is_success() {
            return;
        }
        if response.body().is_end_stream() {
            return self.ended_or_paused().await;
        }

        // Without a length, the client gets the data at once, and reads on.
        response.headers_mut().remove(CONTENT_LENGTH);
        response.body_mut().end = DelayedEnd(Some(self.ended_or_paused().boxed()));
    }

    async fn ended_or_paused(mut self) {
        while let Ok(Ok(())) = timeout(HTTPS_UPLOAD_PAUSE_MAX, self.0.changed()).await {}
    }
}
