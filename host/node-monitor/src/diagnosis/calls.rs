//! Follows the calls between services to the one that makes them slow, or makes them fail.
//!
//! The time of a service's requests has three parts: the wait for a task, the calls to other services, and its
//! own work. If one target takes at least half of the time after the wait, the search continues there. A program
//! that serves no requests follows the target that it waits for longest.
use minicloud_core::id::ServiceId;
use minicloud_core::state::Service;

use super::service::advice_without_tasks;
use super::{Finding, Kind, Situation};
use crate::limits::ERROR_PERCENT_MAX;
use crate::load::{Rates, ServiceLoad};
use crate::text::{count, number, percent, seconds, service_name};

/// A service is slow from this mean latency on, in seconds.
const SLOW: f64 = 0.02;
/// It is saturated if this many requests wait on average, and for this share of their time.
const QUEUED_MIN: f64 = 0.5;
const QUEUED_SHARE_MIN: f64 = 0.2;
/// It is also saturated if its tasks use this share of the CPU that they can use.
pub(super) const CPU_SHARE_MIN: f64 = 0.9;
/// A task that uses more than this has several threads.
const ONE_CORE_MAX: f64 = 1.05;
/// The requests of a task can delay each other if more than this many are open on average.
const OVERLAP_MIN: f64 = 1.5;
const OUTSIDE: &str = "servers outside the cluster";

/// What the calls of a service show.
#[derive(Default)]
pub(super) struct Path {
    pub sentences: Vec<String>,
    /// The problems of the services that it depends on.
    pub findings: Vec<Finding>,
    /// For a service that is slow without being saturated.
    pub advice: Option<String>,
}

impl Situation {
    /// Returns the saturated service for which the most requests wait.
    pub fn bottleneck(&self) -> Option<ServiceId> {
        let services = self.load.services.iter().filter(|(id, _)| {
            let service = self.state.services.get(*id);
            service.is_some_and(|service| self.of_saturation(service).is_some())
        });
        let worst = services.max_by(|(_, a), (_, b)| a.served.open.total_cmp(&b.served.open));
        worst.map(|(id, _)| *id)
    }

    /// A service whose queue only reflects a saturated target is not saturated itself.
    pub(super) fn of_saturation(&self, service: &Service) -> Option<Finding> {
        let finding = self.saturation(service)?;
        self.saturated_target(service).is_none().then_some(finding)
    }

    /// Returns a saturated service on which this one spends its time, directly or through others.
    pub(super) fn saturated_target<'a>(&'a self, service: &'a Service) -> Option<&'a Service> {
        let mut later = self.chain(service).into_iter().skip(1);
        later.find(|target| self.saturation(target).is_some())
    }

    pub(super) fn of_errors(&self, service: &Service) -> Option<Finding> {
        let (name, served) = (&service.spec.name, self.load.of_service(service.id).served);
        let failing = self.failing_call(service);
        let share = |rates: &Rates| percent(rates.errors / rates.requests);

        let mut sentences = Vec::new();
        if is_failing(&served) {
            sentences.push(format!(
                "{} of the requests to {name} fail.",
                share(&served)
            ));
        }
        if let Some((target, rates)) = failing {
            sentences.push(format!(
                "{} of the calls from {name} to {} fail.",
                share(rates),
                self.target_name(target)
            ));
        }
        let advice = match failing {
            Some((Some(target), _)) if target != service.id => {
                format!("See 'minicloud why {}'.", self.target_name(Some(target)))
            }
            _ => format!(
                "See which ones with 'minicloud tap {name}', and the reason with 'minicloud service logs {name}'."
            ),
        };
        (!sentences.is_empty()).then(|| Finding::warning(Kind::Errors, sentences.join(" "), advice))
    }

    /// Requests can fail although the tasks run, and answer all that they get.
    pub(super) fn of_unanswered(&self, service: &Service) -> Option<Finding> {
        let (name, load) = (&service.spec.name, self.load.services.get(&service.id)?);
        if !is_failing(&load.incoming) || is_failing(&load.served) {
            return None;
        }

        let advice = match self.desired.get(&service.id) {
            Some(0) => advice_without_tasks(service),
            _ => format!(
                "Check that they use a port on which {name} listens, and that they wait long enough."
            ),
        };
        let share = percent(load.incoming.errors / load.incoming.requests);
        let summary = format!("{share} of the requests for {name} get no answer from a task.");
        Some(Finding::warning(Kind::Errors, summary, advice))
    }

    pub(super) fn follow_calls(&self, first: &Service) -> Path {
        let (mut path, served) = (Path::default(), self.load.of_service(first.id).served);
        if let Some(mean) = served.mean() {
            path.sentences.push(format!(
                "It answers {} requests per second, in {} on average.",
                number(served.requests),
                seconds(mean)
            ));
        }
        if let Some(target) = self
            .failing_call(first)
            .and_then(|(target, _)| self.state.services.get(&target?))
        {
            path.findings = self.of_service(target);
        }

        let chain = self.chain(first);
        let saturated = chain.iter().find_map(|service| self.of_saturation(service));
        let latency = served.mean().or_else(|| self.main_call(first)?.1.mean());
        if saturated.is_none() && latency.is_none_or(|latency| latency < SLOW) {
            return path;
        }

        for (position, service) in chain.iter().enumerate() {
            let name = &service.spec.name;
            match self.main_call(service) {
                Some((target, rates)) => {
                    path.sentences.push(self.wait_of(service, target, rates));
                    if target.is_none() {
                        path.advice = Some(format!("Check the servers that {name} calls."));
                    }
                }
                None if self.saturation(service).is_some() => {}
                None => {
                    // A program that serves no requests has no slow ones whose cause anybody could look for.
                    let cause = if position > 0 && served.mean().is_some() {
                        "is the cause: it "
                    } else {
                        ""
                    };
                    let load = self.load.of_service(service.id);
                    let cpu = percent(load.cores / load.served.open.max(f64::EPSILON));
                    path.sentences.push(format!(
                        "{name} {cause}spends the time itself, and computes for {cpu} of it."
                    ));
                    let overlaps = load.served.open > OVERLAP_MIN * load.tasks as f64;
                    let pool = self
                        .pool_advice(service, "its handlers compute or block")
                        .filter(|_| overlaps);
                    path.advice = Some(format!(
                        "{}'minicloud tap {name}' shows the slow requests, and 'minicloud profile {name}' the busy functions.",
                        pool.unwrap_or_default()
                    ));
                }
            }
        }
        path.findings.extend(saturated);
        path
    }

    fn saturation(&self, service: &Service) -> Option<Finding> {
        let (name, template) = (&service.spec.name, &service.spec.task);
        let ServiceLoad {
            served,
            cores,
            tasks,
            ..
        } = self.load.services.get(&service.id)?;
        let (mean, number_of_tasks) = (served.mean()?, count(*tasks as usize, "task"));
        let has_volume = template.volumes().next().is_some();
        let advice = |flag: &str| {
            let more = match service.spec.automation.autoscale {
                _ if service.spec.mode.is_per_node() => "Add a node".to_owned(),
                Some(bounds) if *tasks < u64::from(bounds.max) => {
                    "Add a node if it does not grow".to_owned()
                }
                Some(bounds) => format!(
                    "Allow more tasks with 'minicloud service update --autoscale {}:{} {name}'",
                    bounds.min,
                    enough_tasks(served, *tasks)
                ),
                None => format!(
                    "Add tasks with 'minicloud service scale {name}={}'",
                    enough_tasks(served, *tasks)
                ),
            };
            match (has_volume && !template.settings.share_volumes, flag) {
                (true, "") => {
                    "More tasks would not help, because only one can use its volume.".to_owned()
                }
                (true, _) => format!(
                    "Raise its {flag}. More tasks would not help, because only one can use its volume."
                ),
                (false, "") => format!("{more}."),
                (false, _) => format!("{more}, or raise its {flag}."),
            }
        };

        let profile = format!("'minicloud profile {name}' shows the busy functions.");
        let busy = format!(
            "{name} is the bottleneck: it runs {number_of_tasks}, and keeps {cores:.1} cores busy"
        );
        let limit = f64::from(template.resources.limit_cpu_millis) / 1e3;
        let each = cores / (*tasks).max(1) as f64;
        let cpu = if limit > 0.0 && each >= CPU_SHARE_MIN * limit {
            Some((", which is its limit", advice("--limit-cpu")))
        } else if self.fills_its_nodes(service.id, *cores) {
            Some((
                " on nodes that have no more",
                if has_volume {
                    "Move other services to another node.".to_owned()
                } else {
                    "Add a node, and more tasks.".to_owned()
                },
            ))
        } else {
            // A command and an instance of WASI 0.3 can use only one core.
            let pool = self
                .pool_advice(service, "its nodes have free cores")
                .unwrap_or_default();
            (CPU_SHARE_MIN..=ONE_CORE_MAX)
                .contains(&each)
                .then(|| ("", format!("{pool}{}", advice(""))))
        };
        if let Some((reason, remedy)) = cpu {
            return Some(Finding::warning(
                Kind::Bottleneck,
                format!("{busy}{reason}."),
                format!("{remedy} {profile}"),
            ));
        }

        if served.queued < QUEUED_MIN.max(QUEUED_SHARE_MIN * served.open) {
            return None;
        }
        let each = match template.concurrency {
            Some(limit) if limit > 0 => {
                format!(" for {} at a time", count(limit as usize, "request"))
            }
            _ => String::new(),
        };
        let (waited, mean) = (seconds(served.queued / served.requests), seconds(mean));
        Some(Finding::warning(
            Kind::Bottleneck,
            format!(
                "{name} is the bottleneck: it runs {number_of_tasks}{each}, so requests wait for {waited} of their {mean}."
            ),
            advice("--concurrency"),
        ))
    }

    /// Suggests more instances for a WASI 0.3 service with one in each task. One with a volume probably has state.
    fn pool_advice(&self, service: &Service, condition: &str) -> Option<String> {
        let (name, template) = (&service.spec.name, &service.spec.task);
        let has_one =
            template.settings.instances.is_none() && self.load.of_service(service.id).instances > 0;
        let could_help = template.concurrency != Some(1) && template.volumes().next().is_none();

        (has_one && could_help).then(|| {
            format!(
                "If {name} keeps no state in memory and {condition}, run 'minicloud service update --instances auto {name}'. "
            )
        })
    }

    /// Whether all nodes of a service are busy, and it uses at least half of their cores.
    fn fills_its_nodes(&self, service: ServiceId, cores: f64) -> bool {
        let (mut used, mut available) = (0.0, 0.0);
        for (id, node) in &self.load.nodes {
            if node
                .report
                .services
                .get(&service)
                .is_some_and(|report| report.tasks > 0)
            {
                used += node.cores;
                available += self
                    .state
                    .nodes
                    .get(id)
                    .map_or(0.0, |node| f64::from(node.description.cpu_millis) / 1e3);
            }
        }
        available > 0.0 && used >= CPU_SHARE_MIN * available && 2.0 * cores >= used
    }

    /// Returns the service, the target that takes most of its time, the target of that one, and so on.
    fn chain<'a>(&'a self, first: &'a Service) -> Vec<&'a Service> {
        let mut chain = vec![first];
        while let Some((Some(id), _)) = chain.last().and_then(|last| self.main_call(last))
            && let Some(next) = self.state.services.get(&id)
            && chain.iter().all(|visited| visited.id != id)
        {
            chain.push(next);
        }
        chain
    }

    fn main_call(&self, service: &Service) -> Option<(Option<ServiceId>, &Rates)> {
        let calls = self.load.calls_of(service.id);
        let calls = calls.filter(|(to, rates)| rates.requests > 0.0 && *to != Some(service.id));
        let (target, rates) = calls.max_by(|(_, a), (_, b)| a.open.total_cmp(&b.open))?;

        let served = self.load.of_service(service.id).served;
        (2.0 * rates.open >= served.open - served.queued).then_some((target, rates))
    }

    fn failing_call(&self, service: &Service) -> Option<(Option<ServiceId>, &Rates)> {
        let calls = self
            .load
            .calls_of(service.id)
            .filter(|(_, rates)| is_failing(rates));
        calls.max_by(|(_, a), (_, b)| a.errors.total_cmp(&b.errors))
    }

    fn wait_of(&self, service: &Service, target: Option<ServiceId>, calls: &Rates) -> String {
        let (name, target) = (&service.spec.name, self.target_name(target));
        let (served, each) = (
            self.load.of_service(service.id).served,
            seconds(calls.mean().unwrap_or(0.0)),
        );
        if served.requests == 0.0 {
            return format!("{name} waits longest for {target}: {each} for each call.");
        }
        let share = percent(calls.open / (served.open - served.queued).max(f64::EPSILON));
        format!("{name} spends {share} of its time on calls to {target}: {each} each.")
    }

    fn target_name(&self, target: Option<ServiceId>) -> String {
        target.map_or_else(|| OUTSIDE.to_owned(), |id| service_name(&self.state, id))
    }
}

fn is_failing(rates: &Rates) -> bool {
    rates.errors > 0.0 && rates.errors * 100.0 >= rates.requests * f64::from(ERROR_PERCENT_MAX)
}

/// Estimates the number of tasks with which the open requests would not wait: two to ten times as many.
fn enough_tasks(served: &Rates, tasks: u64) -> u64 {
    let factor = served.open / (served.open - served.queued).max(f64::EPSILON);
    (factor.clamp(2.0, 10.0) * tasks.max(1) as f64).round() as u64
}
