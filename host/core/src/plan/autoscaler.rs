//! Decides how many tasks a service needs. The leader has one [`Autoscaler`] for each service, and gives it samples.
//!
//! The signal is the number of requests that wait for a task. A request can also wait for the CPU of its task, which
//! no queue shows, so a task that computes all the time counts as overloaded too.
//!
//! A service grows at once, and shrinks only to a size at which its highest recent load would not have made it grow.
//! This gap prevents oscillation. A new leader starts without memory, so it can only shrink later than the old one.
use std::time::Duration;

use crate::automation::Decision;
use crate::limits::{AUTOSCALE_GROWTH_MAX, AUTOSCALE_SHRINK_DELAY, AUTOSCALE_WINDOW};
use crate::spec::{Autoscale, ServiceMode, ServiceSpec};

/// A service grows if this many requests wait on average, and this many for each one that a task handles.
const WAITING_MIN: f64 = 0.25;
const WAITING_SHARE_MIN: f64 = 0.05;
/// Tasks that use less of their concurrency are not too few. Their requests wait because they reach the wrong task.
const USE_TO_GROW: f64 = 0.4;
const USE_AFTER_SHRINKING: f64 = 0.3;
/// The share of its CPU that a task with requests should use, unless the service has a target.
const CPU_TARGET_DEFAULT: f64 = 0.8;
/// From this share on, the use of CPU no longer shows the demand.
const CPU_SATURATED: f64 = 0.9;
/// A service grows above its CPU target times the first factor, and shrinks to the second.
const CPU_TO_GROW: f64 = 1.1;
const CPU_AFTER_SHRINKING: f64 = 0.75;
/// A service that could not grow no longer counts as blocked after this time without overload.
const BLOCKED_UNTIL: Duration = Duration::from_secs(30);
/// An overloaded target counts for this long after a sample has shown it. A pause of a node can empty its queue for one sample.
const TARGET_OVERLOAD_KEPT: Duration = Duration::from_secs(3);

/// The load of a service in the last [`AUTOSCALE_WINDOW`], and what could keep it from growing.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// The tasks that serve.
    pub running: u32,
    /// Whether further tasks are about to serve.
    pub is_starting: bool,
    /// The mean number of requests that tasks handle, and of those that wait for a task.
    pub active: f64,
    pub waiting: f64,
    pub cores: f64,
    /// The overloaded service on which it spends its time.
    pub waits_for: Option<String>,
    /// Whether it calls other services, or none of its requests has ended, so that its calls are unknown.
    pub may_wait_for_others: bool,
    /// Whether all nodes on which it may run have no CPU left.
    pub are_nodes_busy: bool,
    /// How many further tasks the scheduler could place.
    pub room: u32,
}

/// What earlier samples have shown. Its times are those of any monotonic clock.
#[derive(Clone, Debug, Default)]
pub struct Autoscaler {
    replicas: u32,
    /// When the tasks last changed. Earlier samples do not describe the present ones.
    changed_at: Duration,
    overloaded_at: Option<Duration>,
    /// The first overload since the service was last calm.
    overloaded_since: Option<Duration>,
    /// Since when the service has had more tasks than it needs, and the most that it has needed since then.
    surplus: Option<(Duration, u32)>,
    /// The requests that a task without a concurrency limit handled when others had to wait.
    capacity: Option<f64>,
    /// The overloaded service on which it has recently spent its time, and when.
    waited_for: Option<(String, Duration)>,
}

/// What a sample asks for.
struct Overload {
    tasks: u32,
    reason: String,
}

impl Autoscaler {
    /// `Blocked` and `Calm` are repeated for as long as they hold.
    pub fn decide(
        &mut self,
        now: Duration,
        spec: &ServiceSpec,
        sample: &Sample,
    ) -> Option<Decision> {
        let (Some(bounds), ServiceMode::Replicated { replicas }) =
            (spec.automation.autoscale, spec.mode)
        else {
            return None;
        };
        self.waited_for
            .take_if(|(_, at)| now >= *at + TARGET_OVERLOAD_KEPT);
        if let Some(target) = &sample.waits_for {
            self.waited_for = Some((target.clone(), now));
        }
        if replicas != self.replicas {
            (self.replicas, self.changed_at, self.surplus) = (replicas, now, None);
        }
        if sample.is_starting || sample.running == 0 {
            self.changed_at = now;
        }
        if now < self.changed_at + AUTOSCALE_WINDOW {
            return None;
        }

        let overloads = [self.of_waiting(spec, sample), of_cpu(spec, bounds, sample)];
        if let Some(overload) = overloads
            .into_iter()
            .flatten()
            .max_by_key(|overload| overload.tasks)
        {
            (self.overloaded_at, self.surplus) = (Some(now), None);

            // A sample that covers only the beginning of a load can show this queue, but not yet that of a target.
            let is_new = now < *self.overloaded_since.get_or_insert(now) + AUTOSCALE_WINDOW;
            if is_new && sample.may_wait_for_others {
                return None;
            }
            return Some(self.grow(bounds, overload, sample));
        }

        let calm_since = *self.overloaded_at.get_or_insert(now);
        let calm = (now >= calm_since + BLOCKED_UNTIL).then_some(Decision::Calm);
        if calm.is_some() {
            self.overloaded_since = None;
        }
        self.shrink(now, self.needed(spec, bounds, sample)).or(calm)
    }

    fn of_waiting(&mut self, spec: &ServiceSpec, sample: &Sample) -> Option<Overload> {
        let running = f64::from(sample.running);
        if sample.waiting < WAITING_MIN.max(WAITING_SHARE_MIN * sample.active) {
            return None;
        }

        // Without a limit of the service, the node has one.
        self.capacity = Some((sample.active / running).max(self.capacity.unwrap_or(1.0)));
        let capacity = self.capacity_of(spec)?;
        (sample.active >= USE_TO_GROW * running * capacity).then(|| Overload {
            tasks: tasks(running + sample.waiting / capacity),
            reason: format!("{:.1} requests wait for a task on average", sample.waiting),
        })
    }

    fn capacity_of(&self, spec: &ServiceSpec) -> Option<f64> {
        let limit = spec.task.concurrency.filter(|limit| *limit > 0);
        limit.map(f64::from).or(self.capacity)
    }

    fn grow(&self, bounds: Autoscale, overload: Overload, sample: &Sample) -> Decision {
        let reason = if let Some((target, _)) = &self.waited_for {
            format!("it waits for {target}, which is overloaded")
        } else if sample.are_nodes_busy {
            "its nodes have no CPU left".to_owned()
        } else if self.replicas >= bounds.max {
            format!("its upper bound is {}", bounds.max)
        } else if sample.room == 0 {
            "no node has room for another task".to_owned()
        } else {
            let most = self.replicas.saturating_mul(AUTOSCALE_GROWTH_MAX);
            let most = most
                .min(self.replicas.saturating_add(sample.room))
                .min(bounds.max);
            return Decision::Resize {
                replicas: overload.tasks.max(self.replicas + 1).min(most),
                reason: overload.reason,
            };
        };
        Decision::Blocked(reason)
    }

    /// Returns the fewest tasks with which this load is far from making the service grow.
    fn needed(&self, spec: &ServiceSpec, bounds: Autoscale, sample: &Sample) -> u32 {
        let open = sample.active + sample.waiting;
        let for_requests = self
            .capacity_of(spec)
            .map_or(0.0, |capacity| open / capacity / USE_AFTER_SHRINKING);
        let for_cpu = cpu_target(bounds, sample).map_or(0.0, |target| {
            sample.cores / cores_per_task(spec) / target / CPU_AFTER_SHRINKING
        });
        tasks(for_requests.max(for_cpu)).max(bounds.min)
    }

    fn shrink(&mut self, now: Duration, needed: u32) -> Option<Decision> {
        if needed >= self.replicas {
            self.surplus = None;
            return None;
        }

        let (since, most) = self.surplus.get_or_insert((now, needed));
        *most = needed.max(*most);
        (now >= *since + AUTOSCALE_SHRINK_DELAY).then(|| Decision::Resize {
            replicas: self.replicas.div_ceil(2).max(*most),
            reason: format!(
                "{most} would have been enough in the last {} s",
                AUTOSCALE_SHRINK_DELAY.as_secs()
            ),
        })
    }
}

fn of_cpu(spec: &ServiceSpec, bounds: Autoscale, sample: &Sample) -> Option<Overload> {
    let (running, target) = (f64::from(sample.running), cpu_target(bounds, sample)?);
    let share = sample.cores / cores_per_task(spec) / running;
    let factor = match share {
        CPU_SATURATED.. if share >= target => (share / target).max(2.0),
        _ if share >= CPU_TO_GROW * target => share / target,
        _ => return None,
    };
    Some(Overload {
        tasks: tasks(running * factor),
        reason: format!("its tasks use {:.0} % of their CPU", share * 100.0),
    })
}

/// A program without requests may compute all the time on purpose, so it needs a target of its own.
fn cpu_target(bounds: Autoscale, sample: &Sample) -> Option<f64> {
    let own = bounds.cpu_percent.map(|percent| f64::from(percent) / 100.0);
    own.or((sample.active > 0.0).then_some(CPU_TARGET_DEFAULT))
}

fn cores_per_task(spec: &ServiceSpec) -> f64 {
    match spec.task.resources.limit_cpu_millis {
        0 => 1.0,
        millis => (f64::from(millis) / 1e3).min(1.0),
    }
}

fn tasks(number: f64) -> u32 {
    number.ceil() as u32
}
