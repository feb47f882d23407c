//! Images on the node that processes the request.
use minicloud_core::spec::Digest;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{ErrorBody, Login};
use crate::image::ImageDefaults;

/// A component that this node can run without another node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImageSummary {
    /// The name of a bundled image, or the name that the component has on this node. A component
    /// without a name has its digest here.
    pub name: String,
    pub digest: Digest,
    /// The size of the component, in bytes.
    pub size: u64,
    /// Whether the image is part of the minicloud binary.
    pub bundled: bool,
    /// When the component got this name on this node, in milliseconds since 1970.
    #[serde(default)]
    pub named_at_ms: Option<u64>,
}

/// `GET /v1/images/inspect`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImageDetail {
    #[serde(flatten)]
    pub summary: ImageSummary,
    /// The default settings of the image. They apply unless a service has its own.
    pub defaults: ImageDefaults,
    /// The digest of its manifest in the registry that it was pulled from or pushed to.
    pub manifest: Option<String>,
    /// Present only if the request asks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub imports: Option<ImageImports>,
}

/// What a component imports, and whether the node offers it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImageImports {
    pub all: Vec<String>,
    /// Interfaces that the node does not offer, and single functions as `interface#function`.
    pub unsupported: Vec<String>,
    /// Why the imports are not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The parameters of `GET /v1/images/inspect`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct InspectImage {
    /// A name or a digest.
    pub image: String,
    /// Whether to list the imports. The node may have to compile the component for this.
    #[serde(default)]
    pub imports: bool,
}

/// Selects an image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ImageName {
    /// The name or digest of the image.
    pub image: String,
}

/// The name and the default settings of an uploaded component.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ImportImage {
    /// The name: `NAME[:TAG]`. A component without a name is identified by its digest.
    #[serde(default)]
    pub name: Option<String>,
    /// The default settings, as JSON.
    #[serde(default)]
    pub defaults: Option<String>,
}

/// The parameters of `GET /v1/images/signature`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PatchBase {
    /// Names, separated by commas.
    pub image: String,
    /// `large` or `small`. Small blocks give a longer signature, and can give a shorter patch.
    #[serde(default)]
    #[param(value_type = Option<String>)]
    pub blocks: BlockSize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BlockSize {
    #[default]
    Large,
    Small,
}

/// `GET /v1/images/signature`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ImageSignature {
    pub digest: Digest,
    /// A signature of librsync with MD4, in Base64.
    pub signature: String,
}

impl ImageSignature {
    pub fn new(digest: Digest, signature: String) -> ImageSignature {
        ImageSignature { digest, signature }
    }
}

/// The parameters of `POST /v1/images/patch`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PatchImage {
    /// The digest of the component to which the patch applies.
    pub base: Digest,
    /// The digest of the result.
    pub digest: Digest,
    /// The name of the result: `NAME[:TAG]`.
    #[serde(default)]
    pub name: Option<String>,
    /// Its default settings, as JSON.
    #[serde(default)]
    pub defaults: Option<String>,
}

/// `POST /v1/images/tag`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TagImage {
    pub source: String,
    /// The additional name.
    pub target: String,
}

/// `DELETE /v1/images`. The component is deleted together with its last name, unless a service or a
/// task uses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RemovedImage {
    pub name: String,
    pub digest: Digest,
    /// Whether the component was deleted, too.
    pub deleted: bool,
}

/// `POST /v1/images/prune`: the deleted components and their total size.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PrunedImages {
    pub digests: Vec<Digest>,
    pub bytes: u64,
}

/// `POST /v1/images/pull` and `/v1/images/push`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TransferImage {
    /// The name of the image, with its registry.
    pub image: String,
    /// The default is the login in the Docker configuration of the user that runs the node.
    #[serde(default)]
    pub login: Option<Login>,
    /// Whether to use the component that already has this name on the node if the registry cannot
    /// be reached.
    #[serde(default)]
    pub known_will_do: bool,
}

/// The progress of a pull or a push. The last line contains `image` or `error`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Transfer {
    pub done_bytes: u64,
    /// The total size. 0 means that it is not known yet.
    pub total_bytes: u64,
    #[serde(default)]
    pub image: Option<ImageDetail>,
    #[serde(default)]
    pub error: Option<ErrorBody>,
    /// Warnings for the user about a request that succeeded or, before the last line, about a
    /// long pause.
    #[serde(default)]
    pub warnings: Vec<String>,
}
