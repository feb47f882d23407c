//! The answers of `minicloud why` and `minicloud forecast`.
use minicloud_core::id::TaskId;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Severity;

/// Something that is wrong in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Problem {
    pub severity: Severity,
    /// For example `node_down`, `lacks_tasks`, `crashing` or `bottleneck`.
    pub kind: String,
    /// `cluster`, `node`, `service`, `volume` or `route`.
    pub subject: String,
    pub name: String,
    /// One or more sentences that say what is wrong.
    pub summary: String,
    /// What to do.
    pub advice: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct WhyQuery {
    /// The name or id of a service, task, node or volume, or the host of a route.
    pub name: String,
}

/// The state of one object, in sentences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Explanation {
    /// `service`, `task`, `node`, `volume` or `route`.
    pub subject: String,
    pub name: String,
    /// That of its worst problem.
    pub severity: Severity,
    pub sentences: Vec<String>,
    /// What to do. Empty if nothing is wrong.
    pub advice: Vec<String>,
    /// The task whose log probably shows the cause. Absent if the caller may not read it.
    pub failed_task: Option<TaskId>,
    /// The targets of the published TCP ports of a service on which none of its tasks listens. Absent while that is
    /// not known, as during an update.
    pub closed_ports: Option<Vec<u16>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct ForecastQuery {
    /// The nodes that are lost together, separated by commas. The default is each node in turn.
    pub nodes: String,
    /// The nodes are drained instead of lost.
    pub drain: bool,
}

/// What would happen if some nodes were lost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Forecast {
    /// The hostnames of the nodes.
    pub lost: Vec<String>,
    /// Without a quorum, no task moves.
    pub keeps_quorum: bool,
    pub moves: Vec<TaskMove>,
    pub volume_moves: Vec<VolumeMove>,
    /// What would stay down.
    pub outages: Vec<Outage>,
    /// What would continue with less redundancy.
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct TaskMove {
    /// For example `worker.3`.
    pub task: String,
    pub from: String,
    pub to: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct VolumeMove {
    pub volume: String,
    pub from: String,
    /// The node whose copy would lead.
    pub to: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Outage {
    /// `quorum`, `service`, `volume` or `routes`.
    pub subject: String,
    pub name: String,
    /// The tasks of a service that would not run.
    pub tasks: Vec<String>,
    pub summary: String,
}
