//! Uploads. The body of a request is written to a file and hashed at the same time, in chunks.
//!
//! Between the requests of an upload, the state of its hash is kept in memory. If the state is
//! missing, for example after a restart or because there are many uploads, the file is read again
//! when the upload ends. The same happens if the final digest has another algorithm than expected.

use crate::digest::{Algorithm, Digest, Hasher};
use crate::fault::{Code, Fault};
use crate::store::Store;
use futures::future::join;
use guest_common::clock;
use std::cell::RefCell;
use std::collections::HashMap;
use std::time::Duration;
use wasip3::filesystem::preopens::get_directories;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, OpenFlags, PathFlags};
use wasip3::http::types::Request;
use wasip3::wit_bindgen::{StreamReader, StreamResult};
use wasip3::{random, wit_future, wit_stream};

/// The number of bytes that one read asks for.
const CHUNK_BYTES: usize = 256 * 1024;
/// The maximum number of hash states that are kept between requests.
const HASHERS_MAX: usize = 1024;
/// The number of bytes that are read from a rejected body, so that its sender sees the response.
const DISCARDED_BYTES_MAX: usize = 256 * 1024 * 1024;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

enum UploadState {
    /// A request is writing to the upload.
    Busy,
    Idle(Hasher),
}

thread_local! {
    static UPLOADS: RefCell<HashMap<String, UploadState>> = RefCell::default();
}

/// Creates an upload id that cannot be guessed.
pub fn new_id() -> String {
    guest_common::hex::lower(&random::random::get_random_bytes(16))
}

/// Sets the algorithm with which a new upload is hashed while it arrives.
pub fn set_algorithm(id: &str, algorithm: Algorithm) -> Result<(), Fault> {
    if algorithm != Algorithm::default() {
        UploadLock::acquire(id)?.release(Some(Hasher::new(algorithm)));
    }
    Ok(())
}

/// Removes the hash state of an upload from memory.
pub fn forget(id: &str) {
    UPLOADS.with_borrow_mut(|uploads| uploads.remove(id));
}

/// Stores the body of one request as a blob. If this fails, the upload is deleted.
pub async fn upload_blob(
    store: &Store,
    repository: &str,
    id: &str,
    digest: &Digest,
    request: Request,
) -> Result<(), Fault> {
    let outcome = finish(store, repository, id, digest, request).await;
    if outcome.is_err() {
        // The client receives the first error.
        let _ = store.delete_upload(id);
    }
    outcome
}

/// Appends the body of a request to the upload and returns the new size of the upload in bytes.
///
/// If the body is incomplete, the upload keeps its previous content.
pub async fn append(store: &Store, id: &str, request: Request) -> Result<u64, Fault> {
    let lock = UploadLock::acquire(id)?;
    let size_before = store.upload_size(id)?;
    let file = open(
        &Store::upload_path(id),
        DescriptorFlags::READ | DescriptorFlags::WRITE,
    )
    .await?;

    let mut hasher = lock.hasher_at(size_before);
    let mut bytes = 0;
    let received = receive(request, &file, |chunk| {
        bytes += chunk.len() as u64;
        if let Some(hasher) = &mut hasher {
            hasher.update(chunk);
        }
    })
    .await;

    match received {
        Ok(()) => {
            lock.release(hasher);
            Ok(size_before + bytes)
        }
        Err(fault) => {
            file.set_size(size_before).await.map_err(volume_fault)?;
            let hasher = lock.hasher.clone();
            lock.release(Some(hasher));
            Err(fault)
        }
    }
}

/// Appends the body of the last request. If the upload has the given digest, it becomes a blob.
pub async fn finish(
    store: &Store,
    repository: &str,
    id: &str,
    digest: &Digest,
    request: Request,
) -> Result<(), Fault> {
    append(store, id, request).await?;

    let lock = UploadLock::acquire(id)?;
    let file = open(
        &Store::upload_path(id),
        DescriptorFlags::READ | DescriptorFlags::WRITE,
    )
    .await?;

    let hasher = lock.hasher_at(store.upload_size(id)?);
    let actual = match hasher.map(Hasher::finish) {
        Some(actual) if actual.algorithm() == digest.algorithm() => actual,
        _ => hash(&file, digest.algorithm()).await?.finish(),
    };
    if actual != *digest {
        store.delete_upload(id)?;
        return Err(Fault::new(
            400,
            Code::DigestInvalid,
            format!("the uploaded content has the digest {actual}, not {digest}"),
        ));
    }

    file.sync_data().await.map_err(volume_fault)?;
    store.finish_upload(repository, id, digest).await
}

/// Appends the body of a request to the file. Passes each chunk to `inspect` on the way.
async fn receive(
    request: Request,
    file: &Descriptor,
    mut inspect: impl FnMut(&[u8]),
) -> Result<(), Fault> {
    let (_, result) = wit_future::new(|| Ok(()));
    let (mut body, trailers) = Request::consume_body(request, result);
    let (mut writer, reader) = wit_stream::new();
    let written = file.append_via_stream(reader);

    let mut chunk = Vec::new();
    let mut spare = Vec::new();
    let mut result = StreamResult::Complete(0);
    let write_failed = loop {
        // While one chunk is written to the file, the next one is received and hashed.
        let next = async {
            spare.clear();
            if result == StreamResult::Dropped {
                return (result, spare);
            }
            spare.reserve(CHUNK_BYTES);
            let (result, chunk) = body.read(spare).await;
            inspect(&chunk);
            (result, chunk)
        };
        let is_last = result == StreamResult::Dropped;
        let (unwritten, received) = join(writer.write_all(chunk), next).await;

        if !unwritten.is_empty() {
            break true;
        }
        if is_last {
            break false;
        }
        spare = unwritten;
        (result, chunk) = received;
    };

    drop(writer);
    if let Err(code) = written.await {
        discard(body).await;
        return Err(volume_fault(code));
    }
    if write_failed {
        return Err(volume_fault(ErrorCode::Io));
    }

    drop(body);
    trailers.await.map(drop).map_err(|code| {
        Fault::new(
            400,
            Code::BlobUploadInvalid,
            format!("the request body is incomplete: {code:?}"),
        )
    })
}

/// Reads and drops the rest of a body, up to `DISCARDED_BYTES_MAX` and `DISCARD_TIMEOUT`.
async fn discard(mut body: StreamReader<u8>) {
    let rest = async {
        let mut buffer = Vec::with_capacity(CHUNK_BYTES);
        let mut total = 0;

        while total < DISCARDED_BYTES_MAX {
            buffer.clear();
            let (result, chunk) = body.read(buffer).await;
            total += chunk.len();
            buffer = chunk;
            if result == StreamResult::Dropped {
                break;
            }
        }
    };

    // The response does not depend on whether the timeout expired.
    let _ = clock::timeout(DISCARD_TIMEOUT, rest).await;
}

/// Hashes the whole file.
async fn hash(file: &Descriptor, algorithm: Algorithm) -> Result<Hasher, Fault> {
    let (mut reader, outcome) = file.read_via_stream(0);
    let mut hasher = Hasher::new(algorithm);
    let mut buffer = Vec::with_capacity(CHUNK_BYTES);

    loop {
        let (result, chunk) = reader.read(buffer).await;
        hasher.update(&chunk);
        if result == StreamResult::Dropped {
            break;
        }
        buffer = chunk;
        buffer.clear();
    }

    drop(reader);
    outcome.await.map_err(volume_fault)?;
    Ok(hasher)
}

/// Opens a file of the volume. `path` is relative to the volume.
pub async fn open(path: &str, flags: DescriptorFlags) -> Result<Descriptor, Fault> {
    let volume = get_directories()
        .into_iter()
        .find(|(_, path)| path == "/data");
    let Some((volume, _)) = volume else {
        return Err(Fault::new(
            500,
            Code::Unknown,
            "the registry needs a volume at /data",
        ));
    };

    let opened = volume
        .open_at(
            PathFlags::empty(),
            path.to_owned(),
            OpenFlags::empty(),
            flags,
        )
        .await;
    opened.map_err(|code| {
        if matches!(code, ErrorCode::NoEntry) {
            Fault::unknown_upload()
        } else {
            volume_fault(code)
        }
    })
}

fn volume_fault(code: ErrorCode) -> Fault {
    match code {
        ErrorCode::InsufficientSpace | ErrorCode::Quota => Fault::full(),
        code => Fault::volume(format!("{code:?}")),
    }
}

/// The exclusive right of one request to write to an upload.
///
/// Dropping the lock releases it too, but also drops the hash state.
struct UploadLock<'a> {
    id: &'a str,
    hasher: Hasher,
}

impl<'a> UploadLock<'a> {
    fn acquire(id: &'a str) -> Result<Self, Fault> {
        let previous =
            UPLOADS.with_borrow_mut(|uploads| uploads.insert(id.to_owned(), UploadState::Busy));

        let hasher = match previous {
            Some(UploadState::Busy) => {
                return Err(Fault::new(
                    409,
                    Code::BlobUploadInvalid,
                    "another request is writing to this upload",
                ));
            }
            Some(UploadState::Idle(hasher)) => hasher,
            // The upload is new, or its state was lost. `hasher_at` tells the two cases apart.
            None => Hasher::new(Algorithm::default()),
        };
        Ok(Self { id, hasher })
    }

    /// Returns the hash state, if it covers exactly the first `bytes` bytes of the upload.
    fn hasher_at(&self, bytes: u64) -> Option<Hasher> {
        (self.hasher.bytes() == bytes).then(|| self.hasher.clone())
    }

    /// Releases the lock and keeps the hash state for the next request.
    fn release(self, hasher: Option<Hasher>) {
        let id = self.id.to_owned();
        drop(self);

        if let Some(hasher) = hasher {
            UPLOADS.with_borrow_mut(|uploads| {
                if uploads.len() < HASHERS_MAX {
                    uploads.insert(id, UploadState::Idle(hasher));
                }
            });
        }
    }
}

impl Drop for UploadLock<'_> {
    fn drop(&mut self) {
        forget(self.id);
    }
}
