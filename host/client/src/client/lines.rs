//! Reads a response that consists of lines with one JSON value each.
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt};
use hyper::body::{Body, Incoming};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::error::{ClientError, broken};

/// The maximum size of a line, in bytes.
const LINE_BYTES_MAX: usize = 16 << 20;

/// The typed lines of a streaming call. To end the call, drop this value.
///
/// It skips the lines that this version does not know, such as new types of events.
pub struct Lines<T> {
    body: Incoming,
    /// The received bytes that were not returned yet.
    pending: BytesMut,
    /// The number of bytes at the start of `pending` that contain no line end.
    searched: usize,
    ended: bool,
    line: PhantomData<fn() -> T>,
}

impl<T> Lines<T> {
    pub(super) fn new(body: Incoming) -> Lines<T> {
        Lines {
            body,
            pending: BytesMut::new(),
            searched: 0,
            ended: false,
            line: PhantomData,
        }
    }

    fn take_line(&mut self) -> Option<Bytes> {
        let end = self.pending[self.searched..]
            .iter()
            .position(|byte| *byte == b'\n')
            .map(|at| at + self.searched);
        let Some(end) = end else {
            self.searched = self.pending.len();
            return None;
        };

        self.searched = 0;
        let mut line = self.pending.split_to(end + 1);
        line.truncate(end);
        Some(line.freeze())
    }
}

impl<T: DeserializeOwned> Lines<T> {
    /// Returns the next line, or `None` at the end of the stream.
    pub async fn next(&mut self) -> Option<Result<T, ClientError>> {
        StreamExt::next(self).await
    }
}

impl<T: DeserializeOwned> Stream for Lines<T> {
    type Item = Result<T, ClientError>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        loop {
            if let Some(line) = this.take_line() {
                match parse(&line) {
                    Some(parsed) => return Poll::Ready(Some(parsed)),
                    None => continue,
                }
            }
            if this.ended {
                return Poll::Ready(None);
            }

            match ready!(Pin::new(&mut this.body).poll_frame(cx)) {
                Some(Ok(frame)) => {
                    if let Some(data) = frame.data_ref() {
                        this.pending.extend_from_slice(data);
                    }
                }
                Some(Err(error)) => {
                    this.ended = true;
                    return Poll::Ready(Some(Err(broken(error))));
                }
                None => this.ended = true,
            }

            if this.pending.len() > LINE_BYTES_MAX {
                this.ended = true;
                this.pending.clear();
                this.searched = 0;
                return Poll::Ready(Some(Err(broken("the node sent a line that is too long"))));
            }
        }
    }
}

/// Parses a line. If the request fails after the response has started, the last line is an error.
/// Returns `None` for other JSON, which a later version has added.
fn parse<T: DeserializeOwned>(line: &[u8]) -> Option<Result<T, ClientError>> {
    if let Ok(value) = serde_json::from_slice(line) {
        return Some(Ok(value));
    }
    if let Some(error) = ClientError::from_body(200, line) {
        return Some(Err(error));
    }

    let not_json = serde_json::from_slice::<IgnoredAny>(line).err()?;
    Some(Err(broken(not_json)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{ErrorKind, EventLine};

    fn error_of(line: &str) -> ClientError {
        parse::<EventLine>(line.as_bytes()).unwrap().unwrap_err()
    }

    #[test]
    fn an_event_of_a_later_version_is_skipped() {
        let known = r#"{"index":1,"number":0,"at_ms":1,"type":"node","action":"a","id":"i","name":"n","new":1}"#;
        assert!(parse::<EventLine>(known.as_bytes()).unwrap().is_ok());

        let unknown = known.replace("node", "planet");
        assert!(parse::<EventLine>(unknown.as_bytes()).is_none());
    }

    #[test]
    fn errors_are_never_skipped() {
        let error = error_of(r#"{"error":"not allowed","kind":"of_a_later_version"}"#);
        assert_eq!(error.to_string(), "not allowed");
        assert_eq!(error.kind(), Some(ErrorKind::Internal));

        let error = error_of(r#"{"error":"gone","kind":"not_found"}"#);
        assert_eq!(error.kind(), Some(ErrorKind::NotFound));
        assert_eq!(error_of(r#"{"index":"#).kind(), None);
    }
}
