//! Reports what the nodes have refused, with its time. `causes` has the sentences for each cause.
//!
//! A refusal is a finding while it is recent, and nothing suggests that it was mended. Afterwards it is history,
//! which only the explanation of its service or node shows. So are the refusals that the user has asked for, and
//! those that strangers cause on every public server.
mod causes;
mod egress;
mod names;

use std::collections::BTreeMap;
use std::time::Duration;

use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::state::{Node, Service};
use minicloud_core::time::Timestamp;
use minicloud_net::monitor::{Cause, RefusedCase};

use super::{Finding, Kind, Situation};
use crate::limits::REFUSAL_NOTICE;
use crate::text::count;
pub(super) use egress::advice_for_egress;

/// The refusals with one cause and one detail, on all nodes.
struct Case<'a> {
    cause: Cause,
    detail: &'a str,
    count: u64,
    /// The time, the node and the task of the last one.
    at: Timestamp,
    node: NodeId,
    task: Option<TaskId>,
}

/// What to say about a case.
struct Account {
    /// A sentence without its end, which gets the time.
    what: String,
    /// Further sentences.
    more: String,
    /// `None` if there is nothing to do.
    advice: Option<String>,
}

#[derive(Default)]
pub(super) struct Refusals {
    pub findings: Vec<Finding>,
    pub history: Vec<String>,
}

impl Situation {
    /// `is_failing` says whether tasks of the service have ended with a failure.
    pub(super) fn refusals_of(&self, service: &Service, is_failing: bool) -> Refusals {
        let reported = self.load.refusals.get(&Some(service.id));
        let cases = self.cases(reported.into_iter().flatten());
        let is_current =
            |case: &Case<'_>| self.is_recent(case) && !self.has_changed_since(service, case);
        let has_failures = is_failing
            || cases.iter().any(|case| {
                matches!(case.cause, Cause::Failed | Cause::RouteFailed) && is_current(case)
            });

        let mut refusals = Refusals::default();
        for case in &cases {
            // Programs look for optional files.
            let is_harmless = case.cause == Cause::MissingFile && !has_failures;
            if !is_harmless && !is_repetition(case, &cases) {
                let account = self.account_of_service(service, case);
                self.add_case(&mut refusals, case, account, is_current(case));
            }
        }
        refusals
    }

    pub(super) fn refusals_of_node(&self, node: &Node) -> Refusals {
        let reported = self.load.refusals.get(&None).into_iter().flatten();
        let mut refusals = Refusals::default();
        for case in self.cases(reported.filter(|(id, ..)| *id == node.id)) {
            let account = causes::of_clients(&format!("Node {}", node.hostname), &case);
            self.add_case(&mut refusals, &case, account, self.is_recent(&case));
        }
        refusals
    }

    /// Returns the history of the requests for `host` that have reached no route.
    pub(super) fn refusals_of_host(&self, host: &str) -> Vec<String> {
        let reported = self.load.refusals.get(&None).into_iter().flatten();
        let mut refusals = Refusals::default();
        for case in self.cases(reported.filter(|(.., case)| case.detail == host)) {
            let account = causes::of_clients("A node", &case);
            self.add_case(&mut refusals, &case, account, false);
        }
        refusals.history
    }

    /// Returns them in the order of `Cause`, which has causes before their effects.
    fn cases<'a>(
        &self,
        reported: impl Iterator<Item = &'a (NodeId, Cause, RefusedCase)>,
    ) -> Vec<Case<'a>> {
        let mut cases: BTreeMap<_, Case<'_>> = BTreeMap::new();
        for (node, cause, case) in reported {
            let mut new = Case {
                cause: *cause,
                detail: &case.detail,
                count: case.count,
                at: self.now - Duration::from_millis(case.age_ms),
                node: *node,
                task: case.task,
            };
            if let Some(old) = cases.remove(&(new.cause, new.detail)) {
                let count = old.count.saturating_add(new.count);
                new = Case {
                    count,
                    ..std::cmp::max_by_key(old, new, |case| case.at)
                };
            }
            cases.insert((new.cause, new.detail), new);
        }
        cases.into_values().collect()
    }

    fn add_case(
        &self,
        refusals: &mut Refusals,
        case: &Case<'_>,
        account: Account,
        is_current: bool,
    ) {
        let (what, ago) = (account.what, self.since(case.at));
        let summary = match (case.count, case.cause) {
            // A task does not print a line for each refusal.
            (1, _) | (_, Cause::ByTask) => format!("{what}, {ago} ago. {}", account.more),
            (number, _) => {
                let times = count(number as usize, "time");
                format!("{what}: {times}, last {ago} ago. {}", account.more)
            }
        };
        let summary = summary.trim_end().to_owned();

        let Some(advice) = account.advice.filter(|_| is_current) else {
            return refusals.history.push(summary);
        };
        refusals.findings.push(match case.cause {
            Cause::SizeLimit | Cause::DiskFull => Finding::problem(Kind::NoSpace, summary, advice),
            _ => Finding::warning(Kind::Refused, summary, advice),
        });
    }

    fn is_recent(&self, case: &Case<'_>) -> bool {
        self.now.since(case.at) < REFUSAL_NOTICE
    }

    /// The old tasks of an update can still be refused something after it has begun. Each run of a scheduled job has
    /// a template version of its own.
    fn has_changed_since(&self, service: &Service, case: &Case<'_>) -> bool {
        match case.task.and_then(|task| self.state.tasks.get(&task)) {
            Some(task) if service.spec.automation.schedule.is_none() => {
                task.template_version != service.template_version
            }
            _ => service.updated_at > case.at,
        }
    }
}

/// Whether a route has only passed on a failure that another case describes better.
fn is_repetition(case: &Case<'_>, all: &[Case<'_>]) -> bool {
    /// The nodes do not report at the same moment.
    const SAME_TIME: Duration = Duration::from_secs(2);

    let is_origin = |other: &Case<'_>| match other.cause {
        Cause::NotAccepted => case.detail == "503",
        Cause::QueueFull | Cause::NoInstance | Cause::Timeout | Cause::Failed => {
            other.detail == case.detail
        }
        _ => false,
    };
    case.cause == Cause::RouteFailed
        && all
            .iter()
            .any(|other| is_origin(other) && other.at + SAME_TIME >= case.at)
}

impl Account {
    fn new(what: String, advice: String) -> Account {
        Account {
            what,
            more: String::new(),
            advice: Some(advice),
        }
    }

    fn history(what: String) -> Account {
        Account {
            what,
            more: String::new(),
            advice: None,
        }
    }

    fn and(self, more: String) -> Account {
        Account { more, ..self }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::load::Load;

    #[test]
    fn the_cases_of_all_nodes_are_one_with_the_latest_time() {
        let case = |node, count, age_ms| {
            let detail = "shop.test".to_owned();
            (
                NodeId(node),
                Cause::NoRoute,
                RefusedCase {
                    detail,
                    count,
                    age_ms,
                    ..RefusedCase::default()
                },
            )
        };
        let mut load = Load::default();
        load.refusals
            .insert(None, vec![case(1, 2, 600_000), case(2, 3, 7_200_000)]);
        let situation = Situation {
            now: Timestamp(1 << 40),
            load: Arc::new(load),
            ..Situation::default()
        };

        assert_eq!(
            situation.refusals_of_host("shop.test"),
            ["A node had no route for a request to shop.test: 5 times, last 10 minutes ago."]
        );
    }
}
