//! The limits and timeouts for registries and credential helpers. Sizes are in bytes.
use std::time::Duration;

/// The maximum size of a component.
pub const IMAGE_BYTES_MAX: u64 = 256 << 20;

/// Timeout for connecting to a registry.
pub const REGISTRY_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for the next bytes of an answer from a registry.
pub const REGISTRY_READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for asking a registry for the current digest of an image that this node already has.
pub const REGISTRY_PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The size of the pieces in which a component is pushed.
pub const REGISTRY_PIECE_BYTES: usize = 32 << 10;
/// The lowest speed at which the buffers between a node and a registry are assumed to pass on an
/// upload. The node cannot observe this, so it waits that much longer for the answer.
pub(crate) const REGISTRY_DRAIN_BYTES_PER_S: u32 = 8 << 10;
/// The longest such wait.
pub(crate) const REGISTRY_DRAIN_TIMEOUT: Duration = Duration::from_secs(300);
/// How often a request to a registry is sent if it fails temporarily.
pub(crate) const REGISTRY_TRIES_MAX: u32 = 5;
/// The pause after the first attempt. Each further one is twice as long.
pub(crate) const REGISTRY_RETRY_DELAY: Duration = Duration::from_millis(500);
/// The maximum sum of the pauses between the attempts of one request.
pub(crate) const REGISTRY_PAUSES_MAX: Duration = Duration::from_secs(60);
/// The same within [`REGISTRY_PROBE_TIMEOUT`].
pub(crate) const REGISTRY_PROBE_PAUSES_MAX: Duration = Duration::from_secs(1);
/// The shortest pause that is reported to the user.
pub(crate) const REGISTRY_PAUSE_REPORTED_MIN: Duration = Duration::from_secs(5);
/// The maximum number of redirects of one request to a registry.
pub(crate) const REGISTRY_REDIRECTS_MAX: usize = 10;
/// The maximum size of a manifest, a token, an error or another JSON document from a registry.
pub(crate) const REGISTRY_DOCUMENT_BYTES_MAX: u64 = 4 << 20;
/// The maximum number of manifests that are read to find the component of one image.
pub(crate) const REGISTRY_MANIFESTS_MAX: usize = 8;
/// The maximum length of a registry's text in a message.
pub(crate) const REGISTRY_MESSAGE_CHARS_MAX: usize = 300;
/// The maximum size of Docker's `config.json`.
pub(crate) const DOCKER_CONFIG_BYTES_MAX: u64 = 4 << 20;
/// Timeout for the answer of a Docker credential helper, which may ask its user.
pub const CREDENTIAL_HELPER_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of the answer of a credential helper.
pub const CREDENTIAL_HELPER_BYTES_MAX: u64 = 64 << 10;
