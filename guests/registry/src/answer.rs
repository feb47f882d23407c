//! Handles each method of each resource.

use crate::content::Content;
use crate::digest::{Algorithm, Digest};
use crate::fault::{Code, Fault};
use crate::manifest::{MANIFEST_BYTES_MAX, Manifest};
use crate::page::{self, Page};
use crate::range::{self, BlobRange};
use crate::route::{Reference, Route, route};
use crate::store::Store;
use crate::{name, query, referrers, upload};
use guest_common::body::{Body, BodyError, content_length};
use guest_common::reply::Reply;
use guest_common::serve::RequestLine;
use serde_json::json;
use std::cell::OnceCell;
use std::time::SystemTime;
use wasip3::http::types::Request;

const VOLUME: &str = "/data";
const JSON: &str = "application/json";
const DIGEST: &str = "docker-content-digest";

/// The successful response to a request.
pub enum Answer {
    Reply(Reply),
    /// A blob or a part of it, which is sent as a stream.
    Content(Content),
}

/// A request with its method, path and query.
struct Call<'a> {
    method: &'a str,
    path: &'a str,
    query: &'a str,
    request: Request,
}

pub async fn answer(line: &RequestLine, request: Request) -> Result<Answer, Fault> {
    let query = line.path.split_once('?').map_or("", |(_, query)| query);
    let call = Call {
        method: line.effective_method(),
        path: line.resource(),
        query,
        request,
    };

    let reply = match route(line.resource())? {
        Route::Base => only_get(&call).map(|()| Reply::new(200, JSON, b"{}".as_slice())),
        Route::Catalog => catalog(&store()?, &call),
        Route::Tags { repository } => tags(&store()?, &repository, &call),
        Route::Manifest {
            repository,
            reference,
        } => manifest(&store()?, &repository, reference, call).await,
        Route::Blob { repository, digest } => {
            return blob(&store()?, &repository, digest, &call).await;
        }
        Route::Uploads { repository } => start_upload(&store()?, &repository, call).await,
        Route::Upload { repository, id } => {
            continue_upload(&store()?, &repository, &id, call).await
        }
        Route::Referrers { repository, digest } => {
            list_referrers(&store()?, &repository, &digest, &call)
        }
    };
    reply.map(Answer::Reply)
}

/// Returns the store. The first request opens it and deletes stale uploads.
fn store() -> Result<Store, Fault> {
    thread_local! {
        static STORE: OnceCell<Store> = const { OnceCell::new() };
    }

    STORE.with(|opened| {
        if let Some(store) = opened.get() {
            return Ok(store.clone());
        }

        let store = Store::open(VOLUME).map_err(|error| {
            Fault::new(
                500,
                Code::Unknown,
                format!("the registry needs a volume at {VOLUME}: {error}"),
            )
        })?;
        store.delete_stale_uploads(SystemTime::now())?;
        Ok(opened.get_or_init(|| store).clone())
    })
}

fn only_get(call: &Call<'_>) -> Result<(), Fault> {
    if call.method == "GET" {
        Ok(())
    } else {
        Err(Fault::unsupported("GET, HEAD"))
    }
}

fn header(request: &Request, name: &str) -> Option<String> {
    String::from_utf8(request.get_headers().get(name).into_iter().next()?).ok()
}

fn catalog(store: &Store, call: &Call<'_>) -> Result<Reply, Fault> {
    only_get(call)?;
    listing(
        store.repositories()?,
        call,
        |entries| json!({ "repositories": entries }),
    )
}

fn tags(store: &Store, repository: &str, call: &Call<'_>) -> Result<Reply, Fault> {
    only_get(call)?;
    listing(
        store.tags(repository)?,
        call,
        |entries| json!({ "name": repository, "tags": entries }),
    )
}

/// Returns one page of a sorted list. `body` creates the JSON document from the entries of the
/// page.
fn listing(
    sorted: Vec<String>,
    call: &Call<'_>,
    body: impl FnOnce(Vec<String>) -> serde_json::Value,
) -> Result<Reply, Fault> {
    let page = page::page(sorted, call.query, call.path);
    let Page { entries, link } = page.map_err(|error| Fault::new(400, Code::Unsupported, error))?;

    let reply = Reply::new(200, JSON, body(entries).to_string().into_bytes());
    Ok(match link {
        Some(link) => reply.header("link", link),
        None => reply,
    })
}

fn list_referrers(
    store: &Store,
    repository: &str,
    digest: &Digest,
    call: &Call<'_>,
) -> Result<Reply, Fault> {
    only_get(call)?;

    let artifact_type = query::value(call.query, "artifactType").filter(|text| !text.is_empty());
    let referrers = store.referrers(repository, digest)?;
    let index = referrers::index(referrers, artifact_type.as_deref());

    let reply = Reply::new(200, referrers::INDEX_MEDIA_TYPE, index);
    Ok(if artifact_type.is_some() {
        reply.header("oci-filters-applied", "artifactType")
    } else {
        reply
    })
}

async fn manifest(
    store: &Store,
    repository: &str,
    reference: Reference,
    call: Call<'_>,
) -> Result<Reply, Fault> {
    match call.method {
        "GET" => get_manifest(store, repository, reference),
        "PUT" => put_manifest(store, repository, reference, call.request).await,
        "DELETE" => {
            match &reference {
                Reference::Tag(tag) => store.delete_tag(repository, tag).await?,
                Reference::Digest(digest) => store.delete_manifest(repository, digest).await?,
                Reference::Invalid(text) => return Err(Fault::unknown_manifest(text)),
            }
            Ok(empty(202))
        }
        _ => Err(Fault::unsupported("GET, HEAD, PUT, DELETE")),
    }
}

fn get_manifest(store: &Store, repository: &str, reference: Reference) -> Result<Reply, Fault> {
    let digest = match reference {
        Reference::Tag(tag) => store.resolve_tag(repository, &tag)?,
        Reference::Digest(digest) => digest,
        Reference::Invalid(text) => return Err(Fault::unknown_manifest(&text)),
    };

    let (media_type, _) = store.manifest(repository, &digest)?;
    let content = store.manifest_content(&digest)?;
    Ok(Reply::new(200, &media_type, content)
        .header(DIGEST, digest.to_string())
        .header("etag", format!("\"{digest}\"")))
}

async fn put_manifest(
    store: &Store,
    repository: &str,
    reference: Reference,
    request: Request,
) -> Result<Reply, Fault> {
    let content_type = header(&request, "content-type");
    let content = receive_manifest(request).await?;
    let manifest = Manifest::read(&content, content_type.as_deref())?;

    let (digest, tag) = match &reference {
        Reference::Tag(tag) => (Digest::of(&content), Some(tag.as_str())),
        Reference::Digest(expected) => {
            let digest = expected.algorithm().digest(&content);
            if digest != *expected {
                return Err(Fault::new(
                    400,
                    Code::DigestInvalid,
                    format!("the manifest has the digest {digest}, not {expected}"),
                ));
            }
            (digest, None)
        }
        Reference::Invalid(text) => {
            return Err(Fault::new(
                400,
                Code::ManifestInvalid,
                format!("invalid reference '{text}': use a tag or a digest"),
            ));
        }
    };

    store
        .put_manifest(repository, &digest, &content, &manifest, tag)
        .await?;

    let name = tag.map_or_else(|| digest.to_string(), str::to_owned);
    let reply = empty(201)
        .header("location", format!("/v2/{repository}/manifests/{name}"))
        .header(DIGEST, digest.to_string());
    Ok(match &manifest.subject {
        Some(subject) => reply.header("oci-subject", subject.to_string()),
        None => reply,
    })
}

/// Reads the body of a request that has at most [`MANIFEST_BYTES_MAX`] bytes.
async fn receive_manifest(request: Request) -> Result<Vec<u8>, Fault> {
    let too_large = || {
        Fault::new(
            413,
            Code::SizeInvalid,
            format!("manifest too large: the limit is {MANIFEST_BYTES_MAX} bytes"),
        )
    };

    let length = content_length(&request.get_headers());
    if length.is_some_and(|length| length > MANIFEST_BYTES_MAX as u64) {
        Body::of_request(request).discard().await;
        return Err(too_large());
    }

    let received = Body::of_request(request).collect(MANIFEST_BYTES_MAX).await;
    received.map_err(|error| match error {
        BodyError::TooLarge => too_large(),
        error @ BodyError::Incomplete(_) => {
            Fault::new(400, Code::ManifestInvalid, error.to_string())
        }
    })
}

async fn blob(
    store: &Store,
    repository: &str,
    digest: Digest,
    call: &Call<'_>,
) -> Result<Answer, Fault> {
    match call.method {
        "GET" => {}
        "DELETE" => {
            store.delete_blob(repository, &digest).await?;
            return Ok(Answer::Reply(empty(202)));
        }
        _ => return Err(Fault::unsupported("GET, HEAD, DELETE")),
    }

    let size = store.blob_size(repository, &digest)?;
    let part = match range::blob_range(header(&call.request, "range").as_deref(), size) {
        BlobRange::Whole => None,
        BlobRange::Part { first, last } => Some((first, last)),
        BlobRange::Unsatisfiable => {
            let message = format!("range not satisfiable: the blob has {size} bytes");
            return Err(Fault::new(416, Code::SizeInvalid, message)
                .header("content-range", format!("bytes */{size}")));
        }
    };
    Ok(Answer::Content(Content { digest, size, part }))
}

/// Handles `POST`, which mounts a blob, uploads a whole blob, or starts an upload in chunks.
async fn start_upload(store: &Store, repository: &str, call: Call<'_>) -> Result<Reply, Fault> {
    if call.method != "POST" {
        return Err(Fault::unsupported("POST"));
    }

    if let Some(text) = query::value(call.query, "mount") {
        let digest = Digest::parse(&text).ok_or_else(|| Fault::invalid_digest(&text))?;
        let from = query::value(call.query, "from").filter(|from| !from.is_empty());
        if from.as_deref().is_none_or(name::is_repository)
            && store.mount(repository, &digest, from.as_deref()).await?
        {
            return Ok(created(repository, &digest));
        }
    }

    let digest = digest_parameter(call.query)?;
    let algorithm = match &digest {
        Some(digest) => digest.algorithm(),
        None => algorithm_parameter(call.query)?,
    };

    let id = upload::new_id();
    store.create_upload(&id)?;
    upload::set_algorithm(&id, algorithm)?;

    match digest {
        Some(digest) => {
            upload::upload_blob(store, repository, &id, &digest, call.request).await?;
            Ok(created(repository, &digest))
        }
        None => Ok(upload_status(202, repository, &id, 0)),
    }
}

/// Handles requests to an upload: its status, another chunk, its end, or its cancellation.
async fn continue_upload(
    store: &Store,
    repository: &str,
    id: &str,
    call: Call<'_>,
) -> Result<Reply, Fault> {
    match call.method {
        "GET" => Ok(upload_status(204, repository, id, store.upload_size(id)?)),
        "PATCH" => {
            check_chunk(store, repository, id, &call.request)?;
            let bytes = upload::append(store, id, call.request).await?;
            Ok(upload_status(202, repository, id, bytes))
        }
        "PUT" => {
            check_chunk(store, repository, id, &call.request)?;
            let Some(digest) = digest_parameter(call.query)? else {
                return Err(Fault::new(
                    400,
                    Code::DigestInvalid,
                    "missing digest: add '?digest=' and the digest of the blob to the URL",
                ));
            };
            upload::finish(store, repository, id, &digest, call.request).await?;
            Ok(created(repository, &digest))
        }
        "DELETE" => {
            store.delete_upload(id)?;
            upload::forget(id);
            Ok(empty(204))
        }
        _ => Err(Fault::unsupported("GET, PATCH, PUT, DELETE")),
    }
}

/// Rejects a chunk that does not start where the upload ends.
fn check_chunk(store: &Store, repository: &str, id: &str, request: &Request) -> Result<(), Fault> {
    let size = store.upload_size(id)?;
    let Some(text) = header(request, "content-range") else {
        return Ok(());
    };

    let Some((first, last)) = range::chunk_range(&text) else {
        return Err(Fault::new(
            400,
            Code::BlobUploadInvalid,
            format!("invalid Content-Range '{text}': use FIRST-LAST"),
        ));
    };
    if first != size {
        let message = format!("the next chunk must start at byte {size}, not at byte {first}");
        return Err(Fault::new(416, Code::BlobUploadInvalid, message)
            .header("location", upload_location(repository, id))
            .header("range", range::uploaded_range(size)));
    }

    let range_length = last - first + 1;
    match content_length(&request.get_headers()) {
        Some(length) if length != range_length => Err(Fault::new(
            400,
            Code::SizeInvalid,
            format!("Content-Range covers {range_length} bytes, but Content-Length is {length}"),
        )),
        _ => Ok(()),
    }
}

/// Returns the `digest` parameter of a query, if it is present.
fn digest_parameter(query: &str) -> Result<Option<Digest>, Fault> {
    let Some(text) = query::value(query, "digest") else {
        return Ok(None);
    };
    match Digest::parse(&text) {
        Some(digest) => Ok(Some(digest)),
        None => Err(Fault::invalid_digest(&text)),
    }
}

/// Returns the algorithm that the client announces for an upload in chunks.
fn algorithm_parameter(query: &str) -> Result<Algorithm, Fault> {
    let Some(name) = query::value(query, "digest-algorithm") else {
        return Ok(Algorithm::default());
    };
    Algorithm::parse(&name).ok_or_else(|| {
        let message = format!("unsupported digest algorithm '{name}': use sha256 or sha512");
        Fault::new(400, Code::DigestInvalid, message)
    })
}

fn upload_location(repository: &str, id: &str) -> String {
    format!("/v2/{repository}/blobs/uploads/{id}")
}

fn upload_status(status: u16, repository: &str, id: &str, bytes: u64) -> Reply {
    empty(status)
        .header("location", upload_location(repository, id))
        .header("range", range::uploaded_range(bytes))
        .header("docker-upload-uuid", id)
}

fn created(repository: &str, digest: &Digest) -> Reply {
    empty(201)
        .header("location", format!("/v2/{repository}/blobs/{digest}"))
        .header(DIGEST, digest.to_string())
}

fn empty(status: u16) -> Reply {
    Reply {
        status,
        headers: Vec::new(),
        body: std::borrow::Cow::Borrowed(&[]),
    }
}
