//! The four workflows of the OCI conformance suite. The name that `check` takes is the one that the
//! suite gives to the case. Names in lower case belong to cases that the suite does not have.
use serde_json::json;

use super::{INDEX, MANIFEST, Registry, Response, digest, manifest};

const REPOSITORY: &str = "conformance/main";
const OTHER_REPOSITORY: &str = "conformance/crossmount";
const CONFIG: &[u8] =
    br#"{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[]}}"#;
const LAYER: &[u8] = b"the layer of the conformance suite";
/// A valid digest that the registry does not have.
const UNKNOWN_DIGEST: &str =
    "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
const OCTETS: &[(&str, &str)] = &[("content-type", "application/octet-stream")];

impl Response {
    #[track_caller]
    fn check(&self, case: &str, status: u16) {
        assert_eq!(self.status, status, "{case}: {self:?}");
    }
}

/// A path in the repository of these tests.
fn path(rest: &str) -> String {
    format!("/v2/{REPOSITORY}/{rest}")
}

/// Pushes an image with this tag. Returns the digests of its config, its layer and its manifest.
fn populate(registry: &Registry, tag: &str) -> (String, String, String) {
    let config = registry.push_blob(REPOSITORY, CONFIG);
    let layer = registry.push_blob(REPOSITORY, LAYER);
    let manifest = manifest(&config, CONFIG.len(), &[(&layer, LAYER.len())], "");
    registry
        .push_manifest(REPOSITORY, tag, &manifest)
        .check("Populate registry with test manifest", 201);
    (config, layer, digest(&manifest))
}

#[test]
fn workflow_pull() {
    let registry = Registry::start();
    let (config, layer, manifest) = populate(&registry, "tagtest0");
    let head = |rest: &str| registry.send("HEAD", &path(rest), &[], b"");
    let get = |rest: &str| registry.get(&path(rest));

    head(&format!("blobs/{UNKNOWN_DIGEST}")).check(
        "HEAD request to nonexistent blob should result in 404 response",
        404,
    );
    let response = head(&format!("blobs/{config}"));
    response.check("HEAD request to existing blob should yield 200", 200);
    assert_eq!(response.header("docker-content-digest"), config);
    assert_eq!(response.header("content-length"), CONFIG.len().to_string());

    get(&format!("blobs/{UNKNOWN_DIGEST}"))
        .check("GET nonexistent blob should result in 404 response", 404);
    let response = get(&format!("blobs/{layer}"));
    response.check("GET request to existing blob URL should yield 200", 200);
    assert_eq!(response.body, LAYER);

    head("manifests/.INVALID_MANIFEST_NAME").check(
        "HEAD request to nonexistent manifest should return 404",
        404,
    );
    let response = head(&format!("manifests/{manifest}"));
    response.check(
        "HEAD request to manifest[0] path (digest) should yield 200 response",
        200,
    );
    assert_eq!(response.header("docker-content-digest"), manifest);
    let response = head("manifests/tagtest0");
    response.check(
        "HEAD request to manifest path (tag) should yield 200 response",
        200,
    );
    assert_eq!(response.header("docker-content-digest"), manifest);

    get("manifests/.INVALID_MANIFEST_NAME")
        .check("GET nonexistent manifest should return 404", 404);
    let response = get(&format!("manifests/{manifest}"));
    response.check(
        "GET request to manifest[0] path (digest) should yield 200 response",
        200,
    );
    assert_eq!(digest(&response.body), manifest);
    assert_eq!(response.header("content-type"), MANIFEST);
    let response = get("manifests/tagtest0");
    response.check(
        "GET request to manifest path (tag) should yield 200 response",
        200,
    );
    assert_eq!(digest(&response.body), manifest);

    // 400 response body should contain OCI-conforming JSON message
    let response =
        registry.push_manifest(REPOSITORY, "sha256:totallywrong", br#"{"schemaVersion":2}"#);
    assert!([400, 404].contains(&response.status), "{response:?}");
    let error = &response.json()["errors"][0];
    assert!(
        error["code"].is_string() && error["message"].is_string(),
        "{response:?}"
    );
}

#[test]
fn workflow_push() {
    let registry = Registry::start();
    let blob: &[u8] = b"streamed";
    let session = registry.start_upload(REPOSITORY);
    let response = registry.send("PATCH", &session, OCTETS, blob);
    response.check(
        "PATCH request with blob in body should yield 202 response",
        202,
    );
    let end = format!("{}?digest={}", response.header("location"), digest(blob));
    registry.send("PUT", &end, OCTETS, b"").check(
        "PUT request to session URL with digest should yield 201 response",
        201,
    );

    push_whole_blobs(&registry);
    push_chunks(&registry);
    mount_blobs(&registry);
    push_manifests(&registry);
}

fn push_whole_blobs(registry: &Registry) {
    registry
        .get(&path(&format!("blobs/{UNKNOWN_DIGEST}")))
        .check("GET nonexistent blob should result in 404 response", 404);

    let upload = path(&format!("blobs/uploads/?digest={}", digest(CONFIG)));
    let response = registry.send("POST", &upload, OCTETS, CONFIG);
    response.check(
        "POST request with digest and blob should yield a 201 or 202",
        201,
    );
    let response = registry.get(&response.header("location"));
    response.check(
        "GET request to blob URL from prior request should yield 200 or 404 based on response code",
        200,
    );

    // POST request should yield a session ID
    let session = registry.start_upload(REPOSITORY);
    let escaped_digest = digest(LAYER).replace(':', "%3A");
    let end = format!("{session}?digest={escaped_digest}");
    let response = registry.send("PUT", &end, OCTETS, LAYER);
    response.check(
        "PUT upload of a layer blob should yield a 201 Response",
        201,
    );
    let response = registry.get(&response.header("location"));
    response.check(
        "GET request to existing layer should yield 200 response",
        200,
    );
    assert_eq!(response.body, LAYER);
}

fn push_chunks(registry: &Registry) {
    let blob: &[u8] = b"a first chunk and a second one";
    let (first, second) = blob.split_at(13);
    let first_range = "0-12";
    let second_range = format!("13-{}", blob.len() - 1);
    let send = |method: &str, path: &str, range: &str, chunk: &[u8]| {
        let headers = [
            ("content-type", "application/octet-stream"),
            ("content-range", range),
        ];
        registry.send(method, path, &headers, chunk)
    };

    let session = registry.start_upload(REPOSITORY);
    send("PATCH", &session, &second_range, second)
        .check("Out-of-order blob upload should return 416", 416);
    let response = send("PATCH", &session, first_range, first);
    response.check("PATCH request with first chunk should return 202", 202);
    assert_eq!(response.header("range"), first_range);
    send("PATCH", &session, first_range, first)
        .check("Retry previous blob chunk should return 416", 416);

    let response = registry.get(&session);
    response.check(
        "Get on stale blob upload should return 204 with a range and location",
        204,
    );
    assert_eq!(response.header("range"), first_range);
    assert_eq!(response.header("location"), session);

    send("PATCH", &session, &second_range, second)
        .check("PATCH request with second chunk should return 202", 202);
    let end = format!("{session}?digest={}", digest(blob));
    let response = registry.send("PUT", &end, &[], b"");
    response.check("PUT request with digest should return 201", 201);
    assert_eq!(registry.get(&response.header("location")).body, blob);
    registry
        .get(&session)
        .check("the session ends with the upload", 404);

    // The request that ends the upload may contain the last chunk.
    let session = registry.start_upload(REPOSITORY);
    let end = format!("{session}?digest={}", digest(blob));
    send("PATCH", &session, first_range, first).check("the first chunk", 202);
    send("PUT", &end, &second_range, second).check("the last chunk with the digest", 201);
}

fn mount_blobs(registry: &Registry) {
    let layer = digest(LAYER);
    let mount = |digest: &str, from: &str| {
        let path = format!("/v2/{OTHER_REPOSITORY}/blobs/uploads/?mount={digest}{from}");
        registry.send("POST", &path, &[], b"")
    };
    let from = format!("&from={}", REPOSITORY.replace('/', "%2F"));

    let response = mount(UNKNOWN_DIGEST, "");
    response.check(
        "Cross-mounting of a blob without the from argument should yield session id",
        202,
    );
    assert!(response.header("location").contains("/blobs/uploads/"));

    let response = mount(&layer, &from);
    response.check(
        "POST request to mount another repository's blob should return 201 or 202",
        201,
    );
    let blob = format!("/v2/{OTHER_REPOSITORY}/blobs/{layer}");
    assert_eq!(response.header("location"), blob);
    let response = registry.get(&blob);
    response.check(
        "GET request to test digest within cross-mount namespace should return 200",
        200,
    );
    assert_eq!(response.body, LAYER);

    mount(UNKNOWN_DIGEST, &from).check(
        "Cross-mounting of nonexistent blob should yield session id",
        202,
    );
    mount(&digest(CONFIG), "").check(
        "Cross-mounting without from, and automatic content discovery enabled should return a 201",
        201,
    );
}

fn push_manifests(registry: &Registry) {
    registry
        .get(&path("manifests/.INVALID_MANIFEST_NAME"))
        .check("GET nonexistent manifest should return 404", 404);

    let config = digest(CONFIG);
    let image = manifest(&config, CONFIG.len(), &[(&digest(LAYER), LAYER.len())], "");
    let image_digest = digest(&image);
    for tag in ["test0", "test1", "test2", "test3"] {
        let response = registry.push_manifest(REPOSITORY, tag, &image);
        response.check("PUT should accept a manifest upload", 201);
        assert_eq!(response.header("docker-content-digest"), image_digest);
        assert!(!response.header("location").is_empty());
    }

    let no_layers = manifest(&config, CONFIG.len(), &[], "");
    registry
        .push_manifest(REPOSITORY, "emptylayer", &no_layers)
        .check(
            "Registry should accept a manifest upload with no layers",
            201,
        );

    registry
        .push_manifest(REPOSITORY, &image_digest, &image)
        .check("a manifest can be pushed by its digest", 201);
    let response = registry.get(&path(&format!("manifests/{image_digest}")));
    response.check(
        "GET request to manifest URL (digest) should yield 200 response",
        200,
    );
    assert_eq!(response.body, image);
    registry
        .push_manifest(REPOSITORY, UNKNOWN_DIGEST, &image)
        .check("a wrong digest is refused", 400);
}

#[test]
fn workflow_content_discovery() {
    let registry = Registry::start();
    assert_eq!(registry.get("/v2/_catalog").body, br#"{"repositories":[]}"#);
    let (config, _, manifest) = populate(&registry, "test0");
    for tag in ["test2", "test1", "test3", "TEST"] {
        populate(&registry, tag);
    }

    let list_tags = |query: &str| {
        let response = registry.get(&path(&format!("tags/list{query}")));
        response.check("GET request to list tags should yield 200 response", 200);
        response
    };
    let all = list_tags("").json();
    assert_eq!(all["name"], REPOSITORY);
    assert_eq!(
        all["tags"],
        json!(["TEST", "test0", "test1", "test2", "test3"])
    );

    // GET number of tags should be limitable by `n` query parameter
    let first_page = list_tags("?n=2");
    assert_eq!(first_page.json()["tags"], json!(["TEST", "test0"]));
    let link = first_page.header("link");
    let (next_page, _) = link.trim_start_matches('<').split_once('>').unwrap();
    assert_eq!(
        registry.get(next_page).json()["tags"],
        json!(["test1", "test2"])
    );

    // GET start of tag is set by `last` query parameter
    assert_eq!(
        list_tags("?n=10&last=test1").json()["tags"],
        json!(["test2", "test3"])
    );
    assert_eq!(list_tags("?n=0").json()["tags"], json!([]));
    registry
        .get("/v2/conformance/none/tags/list")
        .check("an unknown repository has no tags", 404);

    registry.push_blob("zebra", b"z");
    let catalog = registry.get("/v2/_catalog").json();
    assert_eq!(catalog["repositories"], json!([REPOSITORY, "zebra"]));
    let first_page = registry.get("/v2/_catalog?n=1");
    assert_eq!(first_page.json()["repositories"], json!([REPOSITORY]));
    let link = first_page.header("link");
    assert!(link.starts_with("</v2/_catalog?n=1&last="), "{link}");

    list_referrers(&registry, &config, &manifest);
}

/// Checks the manifests that refer to another one, their subject.
fn list_referrers(registry: &Registry, config: &str, subject: &str) {
    const TYPE_A: &str = "application/vnd.test.a";
    const TYPE_B: &str = "application/vnd.test.b";
    let list =
        |digest: &str, query: &str| registry.get(&path(&format!("referrers/{digest}{query}")));
    let push_referrer = |subject: &str, artifact_type: &str| {
        let more = format!(
            r#","artifactType":"{artifact_type}","subject":{{"mediaType":"{MANIFEST}","digest":"{subject}","size":2}},"annotations":{{"kind":"{artifact_type}"}}"#
        );
        let manifest = manifest(config, CONFIG.len(), &[], &more);
        let digest = digest(&manifest);
        let response = registry.push_manifest(REPOSITORY, &digest, &manifest);
        response.check("References setup", 201);
        assert_eq!(response.header("oci-subject"), subject);
        digest
    };

    let response = list(UNKNOWN_DIGEST, "");
    response.check(
        "GET request to nonexistent blob should result in empty 200 response",
        200,
    );
    assert_eq!(response.header("content-type"), INDEX);
    assert_eq!(response.json()["manifests"], json!([]));

    let referrer_a = push_referrer(subject, TYPE_A);
    push_referrer(subject, TYPE_B);
    let response = list(subject, "");
    response.check("GET request to existing blob should yield 200", 200);
    assert_eq!(response.json()["manifests"].as_array().unwrap().len(), 2);

    let response = list(subject, &format!("?artifactType={TYPE_A}"));
    response.check(
        "GET request to existing blob with filter should yield 200",
        200,
    );
    assert_eq!(response.header("oci-filters-applied"), "artifactType");
    let filtered = response.json()["manifests"].clone();
    assert_eq!(filtered.as_array().unwrap().len(), 1);
    assert_eq!(filtered[0]["digest"], referrer_a);
    assert_eq!(filtered[0]["artifactType"], TYPE_A);
    assert_eq!(filtered[0]["annotations"]["kind"], TYPE_A);

    // The subject itself may be pushed later or never.
    let early = push_referrer(UNKNOWN_DIGEST, TYPE_A);
    let response = list(UNKNOWN_DIGEST, "");
    response.check("GET request to missing manifest should yield 200", 200);
    assert_eq!(response.json()["manifests"][0]["digest"], early);

    registry
        .send(
            "DELETE",
            &path(&format!("manifests/{referrer_a}")),
            &[],
            b"",
        )
        .check("References teardown", 202);
    let left = list(subject, "").json();
    assert_eq!(left["manifests"].as_array().unwrap().len(), 1);
}

#[test]
fn workflow_content_management() {
    let registry = Registry::start();
    let (config, layer, manifest) = populate(&registry, "tagtest0");
    populate(&registry, "other");
    let get = |rest: &str| registry.get(&path(rest));
    let delete = |rest: &str| registry.send("DELETE", &path(rest), &[], b"");
    assert_eq!(
        get("tags/list").json()["tags"],
        json!(["other", "tagtest0"])
    );

    delete("manifests/tagtest0").check(
        "DELETE request to manifest tag should return 202, \
         unless tag deletion is disallowed (400/405)",
        202,
    );
    get("manifests/tagtest0").check("the tag is gone", 404);

    let manifest = format!("manifests/{manifest}");
    delete(&manifest).check(
        "DELETE request to manifest (digest) should yield 202 response unless already deleted",
        202,
    );
    get(&manifest).check(
        "GET request to deleted manifest URL should yield 404 response, unless delete is disallowed",
        404,
    );
    // GET request to tags list should reflect manifest deletion
    assert_eq!(get("tags/list").json()["tags"], json!([]));

    for digest in [&config, &layer] {
        let blob = format!("blobs/{digest}");
        delete(&blob).check("DELETE request to blob URL should yield 202 response", 202);
        get(&blob).check(
            "GET request to deleted blob URL should yield 404 response",
            404,
        );
        delete(&blob).check("a deleted blob cannot be deleted again", 404);
    }
    assert_eq!(registry.get("/v2/_catalog").body, br#"{"repositories":[]}"#);
}
