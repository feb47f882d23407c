use super::*;
use crate::digest::Algorithm;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// A store in a temporary folder.
struct World {
    store: Store,
    folder: tempfile::TempDir,
}

impl World {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self {
            store: Store::open(folder.path()).unwrap(),
            folder,
        }
    }

    /// Uploads a blob.
    fn blob(&self, repository: &str, content: &[u8]) -> Digest {
        self.blob_with(Algorithm::Sha256, repository, content)
    }

    fn blob_with(&self, algorithm: Algorithm, repository: &str, content: &[u8]) -> Digest {
        let id = "0".repeat(32);
        let digest = algorithm.digest(content);

        self.store.create_upload(&id).unwrap();
        fs::write(self.folder.path().join(Store::upload_path(&id)), content).unwrap();
        done(self.store.finish_upload(repository, &id, &digest)).unwrap();
        digest
    }

    fn manifest(&self, repository: &str, text: &str, tag: Option<&str>) -> Result<Digest, Fault> {
        let manifest = Manifest::read(text.as_bytes(), None)?;
        let digest = Digest::of(text.as_bytes());
        done(
            self.store
                .put_manifest(repository, &digest, text.as_bytes(), &manifest, tag),
        )?;
        Ok(digest)
    }

    fn content_count(&self) -> usize {
        file_names(&self.folder.path().join("blobs")).unwrap().len()
    }
}

fn done<T>(change: impl Future<Output = T>) -> T {
    match pin!(change).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("a change waits outside a component"),
    }
}

/// A manifest with one layer.
fn manifest_with(layer: &Digest) -> String {
    format!(r#"{{"mediaType":"m","layers":[{{"mediaType":"l","digest":"{layer}","size":1}}]}}"#)
}

#[test]
fn a_blob_belongs_only_to_the_repositories_that_have_it() {
    let world = World::new();
    let digest = world.blob("a/b", b"content");
    assert_eq!(world.store.blob_size("a/b", &digest), Ok(7));
    assert_eq!(
        world.store.blob_size("a", &digest).unwrap_err().code,
        Code::BlobUnknown
    );

    assert_eq!(done(world.store.mount("c", &digest, Some("a"))), Ok(false));
    assert_eq!(done(world.store.mount("c", &digest, Some("a/b"))), Ok(true));
    assert_eq!(done(world.store.mount("d", &digest, None)), Ok(true));
    assert_eq!(
        done(world.store.mount("d", &Digest::of(b"other"), None)),
        Ok(false)
    );

    assert_eq!(world.store.repositories().unwrap(), ["a/b", "c", "d"]);
}

#[test]
fn content_is_deleted_with_its_last_repository() {
    let world = World::new();
    let digest = world.blob("a", b"content");
    done(world.store.mount("b", &digest, None)).unwrap();

    done(world.store.delete_blob("a", &digest)).unwrap();
    assert_eq!(
        (world.content_count(), world.store.blob_size("b", &digest)),
        (1, Ok(7))
    );
    assert_eq!(
        done(world.store.delete_blob("a", &digest))
            .unwrap_err()
            .status,
        404
    );

    done(world.store.delete_blob("b", &digest)).unwrap();
    assert_eq!(world.content_count(), 0);
}

#[test]
fn content_is_stored_and_deleted_separately_for_each_algorithm() {
    let world = World::new();
    let short = world.blob("a", b"content");
    let long = world.blob_with(Algorithm::Sha512, "a", b"content");

    done(world.store.delete_blob("a", &short)).unwrap();
    assert_eq!(world.store.blob_size("a", &long), Ok(7));

    done(world.store.delete_blob("a", &long)).unwrap();
    assert_eq!(world.content_count(), 0);
}

#[test]
fn a_manifest_is_rejected_until_its_blobs_exist() {
    let world = World::new();
    let layer = Digest::of(b"layer");
    assert_eq!(
        world
            .manifest("a", &manifest_with(&layer), Some("v1"))
            .unwrap_err()
            .code,
        Code::ManifestBlobUnknown
    );
    assert_eq!(world.store.tags("a").unwrap_err().code, Code::NameUnknown);

    world.blob("a", b"layer");
    let digest = world
        .manifest("a", &manifest_with(&layer), Some("v1"))
        .unwrap();
    assert_eq!(world.store.resolve_tag("a", "v1"), Ok(digest.clone()));
    assert_eq!(world.store.manifest("a", &digest).unwrap().0, "m");
    assert_eq!(
        world.store.manifest_content(&digest).unwrap(),
        manifest_with(&layer).as_bytes()
    );
}

#[test]
fn deleting_a_manifest_deletes_its_tags_and_its_referrer_entry() {
    let world = World::new();
    let subject = Digest::of(b"subject");
    let text = format!(
        r#"{{"mediaType":"m","artifactType":"t","subject":{{"mediaType":"m","digest":"{subject}","size":1}}}}"#
    );
    let digest = world.manifest("a", &text, Some("v1")).unwrap();
    world.manifest("a", &text, Some("v2")).unwrap();
    let other = world
        .manifest("a", r#"{"mediaType":"m"}"#, Some("v3"))
        .unwrap();

    let referrers = world.store.referrers("a", &subject).unwrap();
    assert_eq!(
        (referrers.len(), referrers[0].artifact_type.as_deref()),
        (1, Some("t"))
    );
    assert_eq!(world.store.tags("a").unwrap(), ["v1", "v2", "v3"]);

    done(world.store.delete_manifest("a", &digest)).unwrap();
    assert_eq!(world.store.tags("a").unwrap(), ["v3"]);
    assert_eq!(world.store.referrers("a", &subject).unwrap(), []);
    assert_eq!(
        done(world.store.delete_manifest("a", &digest))
            .unwrap_err()
            .status,
        404
    );

    done(world.store.delete_tag("a", "v3")).unwrap();
    assert_eq!(world.store.tags("a").unwrap(), Vec::<String>::new());
    assert!(world.store.manifest("a", &other).is_ok());
}

#[test]
fn only_stale_uploads_are_deleted() {
    let world = World::new();
    let id = "0".repeat(32);
    world.store.create_upload(&id).unwrap();
    assert!(world.store.create_upload(&id).is_err());

    world.store.delete_stale_uploads(SystemTime::now()).unwrap();
    assert_eq!(world.store.upload_size(&id), Ok(0));

    world
        .store
        .delete_stale_uploads(SystemTime::now() + UPLOAD_AGE_MAX * 2)
        .unwrap();
    assert_eq!(
        world.store.upload_size(&id).unwrap_err().code,
        Code::BlobUploadUnknown
    );
    assert_eq!(world.store.delete_upload(&id).unwrap_err().status, 404);
}
