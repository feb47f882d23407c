//! Why a request got no response from a task. The log gets the cause, and the client only a `Refusal`.
use std::error::Error;

use minicloud_net::NetError;
use tracing::{debug, warn};

use super::Upstream;
use crate::https::refusal::Refusal;

#[derive(Debug, thiserror::Error)]
pub(super) enum UpstreamError {
    #[error("cannot connect to a task")]
    Connect(#[source] NetError),
    #[error("the request waited too long behind others that connect to a task")]
    Queue,
    #[error("the nodes of the tasks do not answer")]
    SilentNodes,
    #[error("cannot start HTTP on the connection to the task")]
    Handshake(#[source] hyper::Error),
    #[error("the request to the task failed")]
    Exchange(#[source] hyper::Error),
    #[error("the task has closed the connection")]
    Closed,
}

impl UpstreamError {
    pub(super) fn refusal(&self) -> Refusal {
        match self {
            Self::Connect(_) | Self::Queue | Self::SilentNodes => Refusal::NoTask,
            Self::Handshake(_) | Self::Exchange(_) | Self::Closed => Refusal::TaskFailed,
        }
    }

    /// Every request can fail, so only some failures are warnings. An upload that the client breaks off is none.
    pub(super) fn log(&self, upstream: Upstream<'_>) {
        let (service, port) = (upstream.target.service, upstream.target.port);
        let error: &dyn Error = self;

        let is_caused_by_client = matches!(self, Self::Exchange(cause) if cause.is_user());
        if !is_caused_by_client && upstream.proxy.task_warnings.allows() {
            warn!(%service, port, error, "a route got no response from a task");
        } else {
            debug!(%service, port, error, "a route got no response from a task");
        }
    }
}
