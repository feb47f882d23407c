//! Manifests of Wasm components. They use the media types of other Wasm tools (wkg, oras).
//!
//! <https://tag-runtime.cncf.io/wgs/wasm/deliverables/wasm-oci-artifact/>
use bytes::Bytes;
use oci_client::manifest::{OCI_IMAGE_MEDIA_TYPE, OciDescriptor, OciImageManifest};
use serde::Serialize;

use super::error::one_line;
use super::world::World;
use super::{Found, OciError};
use crate::digest::digest_of;
use minicloud_client::image::{ImageDefaults, Reference};

pub(crate) const MEDIA_TYPE: &str = OCI_IMAGE_MEDIA_TYPE;
const CONFIG_MEDIA_TYPE: &str = "application/vnd.wasm.config.v0+json";
const LAYER_MEDIA_TYPE: &str = "application/wasm";
/// The annotation of a layer with the name of its file.
const TITLE: &str = "org.opencontainers.image.title";
/// `oras pull` skips a layer without the name of a file.
const FILE_NAME: &str = "component.wasm";

/// A new manifest, and the blobs that it refers to.
pub(crate) struct NewManifest {
    pub bytes: Bytes,
    pub digest: String,
    pub config: Bytes,
    pub config_digest: String,
    pub layer_digest: String,
}

/// The configuration that other Wasm tools expect.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Config {
    /// Always the same time, so that the same component has the same manifest.
    created: &'static str,
    architecture: &'static str,
    os: &'static str,
    layer_digests: [String; 1],
    component: World,
}

/// Creates the manifest of a component. It depends only on the component and its defaults.
pub(crate) fn make(component: &Bytes, defaults: &ImageDefaults) -> NewManifest {
    let layer_digest = digest_of(component).to_string();
    let config = Config {
        created: "1970-01-01T00:00:00Z",
        architecture: "wasm",
        os: "wasip2",
        layer_digests: [layer_digest.clone()],
        component: World::of(component),
    };
    let config = Bytes::from(serde_json::to_vec(&config).expect("a struct of strings is JSON"));
    let config_digest = digest_of(&config).to_string();

    let mut layer = descriptor(LAYER_MEDIA_TYPE, &layer_digest, component.len());
    layer.annotations = Some([(TITLE.to_owned(), FILE_NAME.to_owned())].into());

    let annotations = defaults.annotations();
    let manifest = OciImageManifest {
        schema_version: 2,
        media_type: Some(OCI_IMAGE_MEDIA_TYPE.to_owned()),
        config: descriptor(CONFIG_MEDIA_TYPE, &config_digest, config.len()),
        layers: vec![layer],
        subject: None,
        artifact_type: None,
        annotations: (!annotations.is_empty()).then_some(annotations),
    };
    let bytes = Bytes::from(serde_json::to_vec(&manifest).expect("a manifest is JSON"));

    NewManifest {
        digest: digest_of(&bytes).to_string(),
        bytes,
        config,
        config_digest,
        layer_digest,
    }
}

fn descriptor(media_type: &str, digest: &str, size: usize) -> OciDescriptor {
    OciDescriptor {
        media_type: media_type.to_owned(),
        digest: digest.to_owned(),
        size: size as i64,
        ..Default::default()
    }
}

/// Returns the component of an image. Artifacts of other tools are accepted, too: the content of
/// the layer is checked later.
pub fn read(manifest: OciImageManifest, digest: String) -> Result<Found, OciError> {
    let annotations = manifest.annotations.unwrap_or_default();
    let defaults = ImageDefaults::from_annotations(&annotations).map_err(OciError::NoComponent)?;

    let mut wasm: Vec<&OciDescriptor> = manifest
        .layers
        .iter()
        .filter(|layer| is_wasm(layer))
        .collect();
    wasm.dedup_by_key(|layer| &layer.digest);
    let layer = match (&wasm[..], &manifest.layers[..]) {
        ([layer], _) => (*layer).clone(),
        ([], [layer]) if !layer.media_type.contains("tar") => layer.clone(),
        ([], [layer, ..]) => {
            return Err(OciError::NoComponent(format!(
                "it contains {}, but minicloud runs Wasm components",
                one_line(&layer.media_type)
            )));
        }
        ([], []) => return Err(OciError::NoComponent("it is empty".to_owned())),
        (several, _) => {
            return Err(OciError::NoComponent(format!(
                "it contains {} components, but a task runs one: push each component as an image of its own",
                several.len()
            )));
        }
    };

    check_digest(&layer.digest)?;
    Ok(Found {
        manifest: digest,
        defaults,
        warnings: Vec::new(),
        layer,
    })
}

/// Checks a digest in a manifest or an index, before it becomes part of a URL.
pub(crate) fn check_digest(digest: &str) -> Result<(), OciError> {
    if Reference::is_digest(digest) {
        return Ok(());
    }
    Err(OciError::NoComponent(format!(
        "its digest '{}' is neither a valid sha256 nor a valid sha512 digest",
        one_line(digest)
    )))
}

/// Whether a layer contains WebAssembly.
///
/// Tools have many media types for it. Those of their other layers contain "wasm", too, such as
/// Spin's `application/vnd.wasm.content.layer.v1+data`, but have another suffix.
fn is_wasm(layer: &OciDescriptor) -> bool {
    let media_type = layer
        .media_type
        .split(';')
        .next()
        .unwrap_or_default()
        .trim();
    match media_type.rsplit_once('+') {
        Some((_, suffix)) => suffix == "wasm",
        None if media_type.contains("wasm") => true,
        // `oras push` calls every file a tar archive, unless the user names a media type.
        None => {
            let title = layer.annotations.as_ref().and_then(|all| all.get(TITLE));
            title.is_some_and(|title| title.ends_with(".wasm"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_component_can_be_read_from_its_manifest() {
        let defaults = ImageDefaults {
            concurrency: Some(2),
            ..Default::default()
        };
        let component = Bytes::from_static(b"component");
        let made = make(&component, &defaults);
        assert_eq!(made.digest, make(&component, &defaults).digest);
        let json: serde_json::Value = serde_json::from_slice(&made.bytes).unwrap();
        assert_eq!(
            json["config"]["mediaType"],
            "application/vnd.wasm.config.v0+json"
        );
        assert_eq!(json["layers"][0]["mediaType"], "application/wasm");
        assert_eq!(json["layers"][0]["annotations"][TITLE], "component.wasm");
        assert_eq!(json["annotations"]["minicloud.concurrency"], "2");

        let found = read(serde_json::from_value(json).unwrap(), made.digest.clone()).unwrap();
        assert_eq!(
            (found.manifest, found.defaults, found.layer.digest.as_str()),
            (made.digest, defaults, made.layer_digest.as_str())
        );
        assert_eq!(found.layer.size, 9);
    }

    #[test]
    fn container_images_are_rejected_with_the_reason() {
        let made = make(&Bytes::from_static(b"x"), &ImageDefaults::default());
        let mut manifest: OciImageManifest = serde_json::from_slice(&made.bytes).unwrap();
        manifest.layers[0].media_type = "application/vnd.oci.image.layer.v1.tar+gzip".into();
        let error = read(manifest.clone(), String::new())
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("tar+gzip") && error.contains("Wasm components"),
            "{error}"
        );

        manifest.layers[0].media_type = "application/octet-stream".into();
        assert!(read(manifest.clone(), String::new()).is_ok());

        manifest.layers.clear();
        assert!(
            read(manifest, String::new())
                .unwrap_err()
                .to_string()
                .contains("empty")
        );
    }

    #[test]
    fn the_component_is_found_among_other_layers() {
        let layer = |media_type: &str| {
            descriptor(media_type, &digest_of(media_type.as_bytes()).to_string(), 1)
        };
        let read_layers = |layers| {
            let manifest = OciImageManifest {
                layers,
                ..Default::default()
            };
            read(manifest, String::new())
        };
        let mut file = layer("application/vnd.oci.image.layer.v1.tar");
        file.annotations = Some([(TITLE.to_owned(), "app.wasm".to_owned())].into());

        for component in [
            layer("application/wasm"),
            layer("application/vnd.wasm.content.layer.v1+wasm"),
            layer("application/vnd.bytecodealliance.wasm.component.layer.v0+wasm"),
            file,
        ] {
            let found = read_layers(vec![
                layer("application/vnd.wasm.content.layer.v1+data"),
                layer("application/vnd.wasm.content.bundle.v1.tar+gzip"),
                component.clone(),
                layer("application/vnd.module.wasm.config.v1+json"),
                layer("application/vnd.oci.image.layer.v1.tar"),
            ]);
            assert_eq!(found.unwrap().layer.digest, component.digest);
        }

        let two = read_layers(vec![layer("application/wasm"), layer("application/x-wasm")]);
        assert!(two.unwrap_err().to_string().contains("2 components"));
    }
}
