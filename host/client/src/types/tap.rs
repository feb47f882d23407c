//! The requests that `minicloud tap` shows, and the samples of `minicloud profile`.
use std::collections::BTreeMap;

use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TapLine {
    Request(TappedRequest),
    /// A node has left out this number of requests.
    Missed(u64),
    Warning(String),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TappedRequest {
    /// When the request began, by the clock of its node.
    pub at_ms: Timestamp,
    /// The name of a task, or the address of a client.
    pub caller: String,
    /// The task that has answered. Absent for a request to a route.
    pub task: Option<String>,
    /// The hostname of the node that has measured the request.
    pub node: String,
    /// Absent if the protocol is not HTTP, like the path and the status.
    pub method: Option<String>,
    /// Without the query.
    pub path: Option<String>,
    pub status: Option<u16>,
    /// The time until the response began.
    pub duration_us: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct ProfileQuery {
    /// The default is 5 seconds, and the maximum 60.
    pub duration_ms: Option<u64>,
}

/// `GET /v1/services/{service}/profile`
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Profile {
    /// The number of tasks that were sampled.
    pub tasks: usize,
    /// The samples of each stack, one for each millisecond of CPU time. Its lines are the functions from the outermost one on.
    pub stacks: BTreeMap<String, u64>,
    pub warnings: Vec<String>,
}
