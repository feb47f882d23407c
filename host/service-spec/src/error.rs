//! Why a request cannot become a spec.
use minicloud_client::types::{ErrorBody, ErrorKind};
use minicloud_core::command::Rejection;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecError(ErrorBody);

impl SpecError {
    pub(crate) fn not_found(error: impl Into<String>) -> SpecError {
        SpecError::new(ErrorKind::NotFound, error.into())
    }

    pub(crate) fn conflict(error: impl Into<String>) -> SpecError {
        SpecError::new(ErrorKind::Conflict, error.into())
    }

    pub(crate) fn invalid(error: impl Into<String>) -> SpecError {
        SpecError::new(ErrorKind::Invalid, error.into())
    }

    fn new(kind: ErrorKind, error: String) -> SpecError {
        SpecError(ErrorBody { error, kind })
    }
}

impl From<Rejection> for SpecError {
    fn from(rejection: Rejection) -> SpecError {
        let kind = match rejection {
            Rejection::NotFound(_) => ErrorKind::NotFound,
            Rejection::Conflict(_) => ErrorKind::Conflict,
            Rejection::Invalid(_) => ErrorKind::Invalid,
            Rejection::Stale(_) => ErrorKind::Stale,
        };
        SpecError::new(kind, rejection.to_string())
    }
}

impl From<SpecError> for ErrorBody {
    fn from(error: SpecError) -> ErrorBody {
        error.0
    }
}
