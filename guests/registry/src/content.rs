//! Sends blobs. The stream of the file becomes the body of the response.

use crate::digest::Digest;
use crate::store::Store;
use crate::upload;
use guest_common::log;
use guest_common::serve::{self, RequestLine};
use wasip3::filesystem;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags};
use wasip3::http::types::{ErrorCode, Fields, Response};
use wasip3::wit_bindgen::{StreamReader, StreamResult};
use wasip3::{spawn_local, wit_future, wit_stream};

/// The number of bytes that one read asks for.
const CHUNK_BYTES: usize = 256 * 1024;

/// A blob or a part of it.
pub struct Content {
    pub digest: Digest,
    /// The size of the whole blob in bytes.
    pub size: u64,
    /// The first and the last byte of the part, both included.
    pub part: Option<(u64, u64)>,
}

pub async fn respond(line: &RequestLine, content: Content) -> Result<Response, ErrorCode> {
    let (status, first, length) = match content.part {
        Some((first, last)) => (206, first, last - first + 1),
        None => (200, 0, content.size),
    };

    let is_head = line.effective_method() != line.method;
    let contents = if is_head || length == 0 {
        None
    } else {
        match upload::open(&Store::blob_path(&content.digest), DescriptorFlags::READ).await {
            Ok(file) if first + length == content.size => Some(stream_to_end(&file, first)),
            Ok(file) => Some(stream_part(file, first, length)),
            Err(fault) => return serve::respond(line, fault.reply()),
        }
    };

    line.log(status, usize::try_from(length).unwrap_or(usize::MAX));

    let (_, trailers) = wit_future::new(|| Ok(None));
    let (response, _sent) = Response::new(headers(&content, length)?, contents, trailers);
    response
        .set_status_code(status)
        .map_err(|()| ErrorCode::InternalError(Some("status code".to_owned())))?;
    Ok(response)
}

fn headers(content: &Content, length: u64) -> Result<Fields, ErrorCode> {
    let mut headers = vec![
        ("content-length", length.to_string()),
        ("content-type", "application/octet-stream".to_owned()),
        ("docker-content-digest", content.digest.to_string()),
        ("etag", format!("\"{}\"", content.digest)),
        ("accept-ranges", "bytes".to_owned()),
        ("docker-distribution-api-version", "registry/2.0".to_owned()),
    ];
    if let Some((first, last)) = content.part {
        let range = format!("bytes {first}-{last}/{}", content.size);
        headers.push(("content-range", range));
    }

    let entries: Vec<_> = headers
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value.into_bytes()))
        .collect();
    Fields::from_list(&entries)
        .map_err(|error| ErrorCode::InternalError(Some(format!("{error:?}"))))
}

/// Returns a stream of `length` bytes of the file, starting at `first`.
fn stream_part(file: Descriptor, first: u64, length: u64) -> StreamReader<u8> {
    let (mut writer, body) = wit_stream::new();

    spawn_local(async move {
        let (mut reader, outcome) = file.read_via_stream(first);
        let mut buffer = Vec::new();
        let mut remaining = length;

        while remaining > 0 {
            buffer.clear();
            buffer.reserve(CHUNK_BYTES);
            let (result, mut chunk) = reader.read(buffer).await;
            chunk.truncate(usize::try_from(remaining).unwrap_or(usize::MAX));
            remaining -= chunk.len() as u64;

            buffer = writer.write_all(chunk).await;
            // Either the client has disconnected, or the file ended early. In the second case, the
            // client notices that the body is shorter than Content-Length.
            if !buffer.is_empty() || result == StreamResult::Dropped {
                break;
            }
        }

        drop(reader);
        log_error(outcome.await);
    });

    body
}

/// Returns a stream of the file from `first` to its end.
///
/// The host connects this stream to the response, so the bytes do not pass through this component.
fn stream_to_end(file: &Descriptor, first: u64) -> StreamReader<u8> {
    let (reader, outcome) = file.read_via_stream(first);
    spawn_local(async move { log_error(outcome.await) });
    reader
}

fn log_error(outcome: Result<(), filesystem::types::ErrorCode>) {
    if let Err(code) = outcome {
        log::line(format!("error: cannot read a blob: {code:?}"));
    }
}
