//! Turns the error of an attempt into its cause and a reason for the user.
use http::StatusCode;
use instant_acme::{Error, Problem};
use minicloud_core::certificate::Cause;

use crate::limits::ACME_RETRY_AFTER_DEFAULT;

/// An error whose cause is known. All other errors count as outages.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub(super) struct Failed {
    pub cause: Cause,
    pub reason: String,
}

impl Failed {
    pub(super) fn new(cause: Cause, reason: impl Into<String>) -> Failed {
        Failed {
            cause,
            reason: reason.into(),
        }
    }

    pub(super) fn of(error: &anyhow::Error) -> Failed {
        let known = match error.downcast_ref() {
            Some(Error::Api(problem)) => return Failed::of_problem(problem),
            Some(Error::Json(_)) => {
                return Failed::new(
                    Cause::Refusal,
                    "the answer of the server is not valid ACME; check --acme-directory",
                );
            }
            Some(Error::Other(inner)) => inner.downcast_ref::<Failed>(),
            _ => error.downcast_ref::<Failed>(),
        };
        known
            .cloned()
            .unwrap_or_else(|| Failed::new(Cause::Outage, format!("{error:#}")))
    }

    fn of_problem(problem: &Problem) -> Failed {
        let cause = match kind(problem) {
            "rateLimited" => Cause::RateLimit(ACME_RETRY_AFTER_DEFAULT),
            "badNonce" | "serverInternal" | "accountDoesNotExist" => Cause::Outage,
            // A replica of the server may not know a new order yet. Another order would be a duplicate.
            "orderNotReady" => Cause::Outage,
            _ if problem.status == Some(StatusCode::NOT_FOUND.as_u16()) => Cause::Outage,
            _ => Cause::Refusal,
        };
        Failed::new(
            cause,
            format!("the ACME server refused: {}", detail(problem)),
        )
    }
}

/// Whether the server no longer accepts the account.
pub(super) fn is_account_lost(error: &Error) -> bool {
    matches!(error, Error::Api(problem) if matches!(kind(problem), "accountDoesNotExist" | "unauthorized"))
}

pub(super) fn detail(problem: &Problem) -> &str {
    problem.detail.as_deref().unwrap_or(kind(problem))
}

/// Returns the type of an error without its prefix (RFC 8555, section 6.7).
fn kind(problem: &Problem) -> &str {
    let kind = problem.r#type.as_deref().unwrap_or("no reason given");
    kind.trim_start_matches("urn:ietf:params:acme:error:")
}
