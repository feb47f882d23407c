//! The planner: which changes bring the cluster closer to its desired state.
//!
//! Only the leader calls it, on every wake-up and at `wake_at`, and proposes the changes as one
//! command. The stages run one after the other on a working copy of the state, so each stage sees
//! the decisions of the earlier ones. For example, one plan creates a task, gives it addresses and
//! assigns it to a node. Planning cannot fail: the report contains what has to wait, and why.
use std::collections::BTreeMap;
use std::time::Duration;

use crate::command::Change;
use crate::id::{IdSource, NetworkId, ServiceId, TaskId};
use crate::state::{ClusterState, Service};
use crate::time::{LeaderClock, Timestamp};

mod allocator;
mod autoscaler;
pub mod certificates;
mod compiled;
mod copies;
mod draft;
mod jobs;
mod orchestrator;
mod planner;
mod reaper;
mod rebalance;
mod restart;
mod schedule;
mod scheduler;
mod scope;
mod slots;
mod standby;
mod update;
pub mod upgrade;

pub use autoscaler::{Autoscaler, Sample};
use draft::Draft;
pub use planner::Planner;
pub use rebalance::{Move, moves};
pub use restart::allows_restart;
use scheduler::Loads;
pub use scheduler::room_for;
pub use standby::standbys;

/// The result of planning.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// At most [`crate::limits::PLAN_CHANGES_MAX`] changes, in the order in which they must be
    /// applied.
    pub changes: Vec<Change>,
    pub report: Report,
    /// When the leader must plan again, even if nothing else happens. If the plan is full, this is
    /// the current time.
    pub wake_at: Option<Timestamp>,
}

/// The tasks, services and networks that wait for something, with the reasons.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    pub tasks: BTreeMap<TaskId, String>,
    pub services: BTreeMap<ServiceId, String>,
    pub networks: BTreeMap<NetworkId, String>,
}

/// Plans the next changes. This visits every row. For a series of plans, [`Planner`] is faster.
pub fn plan(state: &ClusterState, clock: LeaderClock, ids: &mut dyn IdSource) -> Plan {
    let mut draft = Draft::new(state, clock, ids);
    rebalance::run(&mut draft);
    copies::run(&mut draft);
    plan_services(&mut draft, &mut Loads::default());
    draft.finish()
}

/// Runs the stages that change only the services in the scope of the draft.
fn plan_services(draft: &mut Draft, loads: &mut Loads) {
    orchestrator::run(draft);
    jobs::run(draft);
    schedule::run(draft);
    restart::run(draft);
    update::run(draft);
    allocator::run(draft);
    scheduler::run(draft, loads);
    reaper::run(draft);
}

/// Returns why a service cannot get its virtual IPs or published ports, or `None` if it can get them
/// or has them already. Until then, it gets no new tasks.
pub fn missing_endpoint(state: &ClusterState, service: &Service) -> Option<String> {
    let clock = LeaderClock {
        now: Timestamp::default(),
        leading_for: Duration::ZERO,
    };
    let mut no_ids = || 0;
    let mut draft = Draft::new(state, clock, &mut no_ids);
    allocator::subnets(&mut draft);
    allocator::endpoint(&mut draft, service);
    draft.report.services.remove(&service.id)
}
