//! Errors of registries, with what the user can do.
use http::StatusCode;
use oci_client::errors::{OciDistributionError, OciEnvelope, OciErrorCode};

use crate::limits::REGISTRY_MESSAGE_CHARS_MAX;

#[derive(Debug, thiserror::Error)]
pub enum OciError {
    #[error(
        "the image name '{0}' contains no registry: tag the image first, for example 'minicloud tag {0} 127.0.0.1:5000/{0}'"
    )]
    NoRegistry(String),
    #[error(
        "the image name '{0}' contains no registry: use REGISTRY/{0}, for example 'minicloud pull 127.0.0.1:5000/{0}'"
    )]
    PullNamesNoRegistry(String),
    /// The registry may be available later: it or its token server is down, failing or busy.
    #[error("cannot reach the registry {registry}: {reason}")]
    Unreachable { registry: String, reason: String },
    #[error("no such image in the registry: {image} ({reason})")]
    NotFound { image: String, reason: String },
    #[error(
        "the registry {registry} requires a login: add it to Docker's configuration file (~/.docker/config.json), for example with 'docker login'"
    )]
    Unauthorized { registry: String },
    #[error(
        "the certificate of the registry {registry} is not trusted ({reason}): copy the certificate of its authority to /etc/docker/certs.d/{registry}/ca.crt on the machine of this node"
    )]
    Untrusted { registry: String, reason: String },
    #[error("the request to the registry {registry} failed: {reason}")]
    Refused { registry: String, reason: String },
    #[error("the image in the registry cannot run on minicloud: {0}")]
    NoComponent(String),
    #[error("the component has {0} bytes, but at most {max} are allowed", max = crate::limits::IMAGE_BYTES_MAX)]
    TooLarge(u64),
}

impl OciError {
    /// `image` is the complete name, which begins with the registry.
    pub fn new(image: &str, error: OciDistributionError) -> OciError {
        let registry = registry_of(image);
        match error {
            OciDistributionError::RequestError(error) => match root(&error) {
                reason if reason.contains("certificate") => {
                    OciError::Untrusted { registry, reason }
                }
                reason => OciError::Unreachable { registry, reason },
            },
            OciDistributionError::IoError(error) => OciError::Unreachable {
                registry,
                reason: root(&error),
            },
            OciDistributionError::UnauthorizedError { .. }
            | OciDistributionError::AuthenticationFailure(_) => OciError::Unauthorized { registry },
            OciDistributionError::ImageManifestNotFoundError(reason) => OciError::NotFound {
                image: image.to_owned(),
                reason,
            },
            OciDistributionError::RegistryError { envelope, .. } => {
                from_registry(image, registry, &envelope)
            }
            OciDistributionError::ServerError {
                code: 401 | 403, ..
            } => OciError::Unauthorized { registry },
            OciDistributionError::ServerError { code: 404, .. } => OciError::NotFound {
                image: image.to_owned(),
                reason: "the registry answered with status 404".to_owned(),
            },
            OciDistributionError::ServerError {
                code: 408 | 429 | 500..=599,
                message,
                ..
            } => OciError::Unreachable {
                registry,
                reason: message,
            },
            OciDistributionError::UnsupportedMediaTypeError(kind) => {
                OciError::NoComponent(format!("it has the media type {kind}"))
            }
            OciDistributionError::ImageIndexParsingNoPlatformResolverError => {
                OciError::NoComponent("it contains images for other platforms".to_owned())
            }
            other => OciError::Refused {
                registry,
                reason: root(&other),
            },
        }
    }

    pub fn silent(image: &str) -> OciError {
        OciError::Unreachable {
            registry: registry_of(image),
            reason: "it does not answer".to_owned(),
        }
    }
}

/// An answer that reports a failure.
pub(super) struct Refusal {
    pub status: StatusCode,
    /// The subject of a sentence about the server, see `Connection::subject`.
    pub server: String,
    /// The body, without secrets.
    pub body: String,
}

impl Refusal {
    /// Whether the same request may succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        let is_limited = |envelope: OciEnvelope| {
            let mut codes = envelope.errors.iter().map(|error| &error.code);
            codes.any(|code| *code == OciErrorCode::Toomanyrequests)
        };
        matches!(self.status.as_u16(), 408 | 429 | 500..=599)
            || self.envelope().is_some_and(is_limited)
    }

    /// Returns the status, and the explanation of the server.
    pub(crate) fn reason(&self) -> String {
        let explanation = match self.envelope() {
            Some(envelope) => messages(&envelope),
            // The error pages of proxies say no more than the status.
            None if self.body.trim_start().starts_with('<') => String::new(),
            None => one_line(&self.body),
        };

        let answered = format!(
            "{} answered with status {}",
            self.server,
            self.status.as_u16()
        );
        if explanation.is_empty() {
            answered
        } else {
            format!("{answered} ({explanation})")
        }
    }

    /// Returns the error for a permanent refusal by the registry of `image`.
    pub(crate) fn into_error(self, image: &str) -> OciError {
        let registry = registry_of(image);
        match (self.status, self.envelope()) {
            (StatusCode::UNAUTHORIZED, _) | (StatusCode::FORBIDDEN, None) => {
                OciError::Unauthorized { registry }
            }
            (_, Some(envelope)) => from_registry(image, registry, &envelope),
            (StatusCode::NOT_FOUND, None) => OciError::NotFound {
                image: image.to_owned(),
                reason: "the registry answered with status 404".to_owned(),
            },
            (_, None) => OciError::Refused {
                registry,
                reason: self.reason(),
            },
        }
    }

    fn envelope(&self) -> Option<OciEnvelope> {
        let envelope = serde_json::from_str::<OciEnvelope>(&self.body).ok();
        envelope.filter(|envelope| !envelope.errors.is_empty())
    }
}

/// Makes text from a server a short line without control characters.
pub(super) fn one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let line = words.join(" ");

    match line.char_indices().nth(REGISTRY_MESSAGE_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line,
    }
}

fn messages(envelope: &OciEnvelope) -> String {
    let messages = envelope.errors.iter().map(|error| error.message.as_str());
    one_line(&messages.collect::<Vec<_>>().join("; "))
}

/// Converts the errors in an answer of the registry.
fn from_registry(image: &str, registry: String, envelope: &OciEnvelope) -> OciError {
    let mut is_missing = false;
    let mut is_denied = false;
    for error in &envelope.errors {
        match error.code {
            OciErrorCode::ManifestUnknown
            | OciErrorCode::NameUnknown
            | OciErrorCode::NotFound
            | OciErrorCode::BlobUnknown => is_missing = true,
            OciErrorCode::Unauthorized | OciErrorCode::Denied => is_denied = true,
            _ => {}
        }
    }
    let reason = messages(envelope);

    if is_missing {
        OciError::NotFound {
            image: image.to_owned(),
            reason,
        }
    } else if is_denied {
        OciError::Unauthorized { registry }
    } else {
        OciError::Refused { registry, reason }
    }
}

fn registry_of(image: &str) -> String {
    image.split('/').next().unwrap_or(image).to_owned()
}

/// Returns the innermost cause, which is the most specific one.
pub(super) fn root(error: &(dyn std::error::Error + 'static)) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
