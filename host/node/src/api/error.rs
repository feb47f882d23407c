//! The errors of the API: a kind and a single line of text.
use axum::Json;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use minicloud_client::types::{ErrorBody, ErrorKind};
use minicloud_core::command::Rejection;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_registry::OciError;
use minicloud_service_spec::SpecError;
use utoipa::IntoResponses;

use crate::worker::images::ImageError;

/// The response to a request that failed. The description of the API uses it, too.
#[derive(Clone, Debug, PartialEq, Eq, IntoResponses)]
#[response(
    status = "default",
    description = "The request failed; the body says why"
)]
pub struct ApiError(ErrorBody);

impl ApiError {
    pub(super) fn into_message(self) -> String {
        self.0.error
    }

    /// Whether the same request can succeed a moment later.
    pub(super) fn is_temporary(&self) -> bool {
        matches!(
            self.0.kind,
            ErrorKind::Unavailable | ErrorKind::Stale | ErrorKind::Conflict
        )
    }

    pub fn new(kind: ErrorKind, error: impl Into<String>) -> ApiError {
        ApiError(ErrorBody {
            error: error.into(),
            kind,
        })
    }

    pub fn not_found(error: impl Into<String>) -> ApiError {
        ApiError::new(ErrorKind::NotFound, error)
    }

    pub fn conflict(error: impl Into<String>) -> ApiError {
        ApiError::new(ErrorKind::Conflict, error)
    }

    pub fn invalid(error: impl Into<String>) -> ApiError {
        ApiError::new(ErrorKind::Invalid, error)
    }

    pub fn unavailable(error: impl Into<String>) -> ApiError {
        ApiError::new(ErrorKind::Unavailable, error)
    }
}

impl From<Rejection> for ApiError {
    fn from(rejection: Rejection) -> ApiError {
        SpecError::from(rejection).into()
    }
}

impl From<SpecError> for ApiError {
    fn from(error: SpecError) -> ApiError {
        ApiError(error.into())
    }
}

impl ApiError {
    /// Says to which part of a request the error belongs.
    pub(super) fn about(mut self, part: &str) -> ApiError {
        self.0.error = format!("{part}: {}", self.0.error);
        self
    }
}

impl From<ProposeError> for ApiError {
    fn from(error: ProposeError) -> ApiError {
        match error {
            ProposeError::Rejected(rejection) => rejection.into(),
            error @ (ProposeError::Unavailable(_) | ProposeError::Unknown(_)) => {
                ApiError::unavailable(error.to_string())
            }
        }
    }
}

impl From<ImageError> for ApiError {
    fn from(error: ImageError) -> ApiError {
        let kind = match error {
            ImageError::NotFound { .. } => ErrorKind::NotFound,
            ImageError::Invalid(_) => ErrorKind::Invalid,
            ImageError::TooFewCopies { .. } => ErrorKind::Unavailable,
            ImageError::Store(_) => ErrorKind::Internal,
        };
        ApiError::new(kind, error.to_string())
    }
}

impl From<OciError> for ApiError {
    fn from(error: OciError) -> ApiError {
        let kind = match error {
            OciError::NotFound { .. } => ErrorKind::NotFound,
            OciError::Unreachable { .. } => ErrorKind::Unavailable,
            _ => ErrorKind::Invalid,
        };
        ApiError::new(kind, error.to_string())
    }
}

impl From<ApiError> for ErrorBody {
    fn from(error: ApiError) -> ErrorBody {
        error.0
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = match self.0.kind {
            ErrorKind::NotFound => StatusCode::NOT_FOUND,
            ErrorKind::Conflict | ErrorKind::Stale => StatusCode::CONFLICT,
            ErrorKind::Invalid => StatusCode::BAD_REQUEST,
            ErrorKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            ErrorKind::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        };
        (status, Json(self.0)).into_response()
    }
}

pub(super) async fn no_such_path(uri: Uri) -> ApiError {
    let path = uri.path();
    // A script with an unset variable sends `/v1/services/`.
    let has_empty_name = path.starts_with("/v1/") && path[4..].ends_with('/');
    ApiError::not_found(if has_empty_name {
        format!("the name in {path} is empty; use a name or an id")
    } else {
        format!("no such path: {path}; see /openapi.json")
    })
}

pub(super) async fn no_such_method(method: Method, uri: Uri) -> ApiError {
    ApiError::invalid(format!(
        "{} does not support the method {method}; see /openapi.json",
        uri.path()
    ))
}
