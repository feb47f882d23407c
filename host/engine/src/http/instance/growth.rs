//! The rule by which a task adds and drops long-lived instances. `pool` follows it for WASI 0.3, and `reusable` for
//! WASI 0.2.
//!
//! Another instance helps only if it finds a free core, or if all others are stuck. Under overload, more instances
//! would fill the memory without answering more requests.
use std::sync::Arc;
use std::time::Duration;

use minicloud_net::monitor::Cause;
use tokio::time::Instant;

use super::Failure;
use super::room_queue::{Attempt, create};
use crate::guest::component::Component;
use crate::guest::store::TaskContext;
use crate::limits::{
    INSTANCE_FAILURE_DELAY, INSTANCE_GROWTH_DELAY, INSTANCE_IDLE_TIMEOUT, INSTANCE_QUEUE_DELAY,
    INSTANCE_RETRY_DELAY, INSTANCE_STALL_DELAY, INSTANCES_MEMORY_SHARE,
};

/// How often idle instances are looked for.
pub(super) const IDLE_CHECK_INTERVAL: Duration =
    INSTANCE_IDLE_TIMEOUT.checked_div(4).expect("4 is not 0");

/// Creates the instances of a task, and knows whether another one is possible.
pub(super) struct Growth {
    context: Arc<TaskContext>,
    component: Component,
    calls: Calls,
    /// How long the last instance took to create.
    creation_time: Duration,
    /// The memory of the first instance before its first request.
    new_bytes: Option<u64>,
    /// The earliest time for another instance, after one could not be created.
    retry_at: Instant,
}

/// How many requests an instance handles at a time.
#[derive(Clone, Copy)]
pub(super) enum Calls {
    One,
    Many,
}

#[derive(Clone, Copy)]
pub(super) struct Rule {
    pub cores: usize,
    /// How long requests must wait beside a free core. An instance that is expensive to create is not worth a moment.
    pub delay: Duration,
}

/// The history of a queue of requests that is not empty.
#[derive(Clone, Copy)]
pub(super) struct Backlog {
    /// Since then, some request has always waited, and each check has found a free core.
    pub began: Instant,
    /// When an instance last took a request, or was added.
    pub progressed: Instant,
}

impl Rule {
    /// `working` counts the instances that use a core or wait for one.
    pub(super) fn needs_instance(
        self,
        backlog: &mut Backlog,
        working: usize,
        now: Instant,
    ) -> bool {
        if working >= self.cores {
            backlog.began = now;
        }

        let has_core = now >= backlog.began + self.delay;
        let is_stalled = now >= backlog.progressed + INSTANCE_STALL_DELAY;
        has_core || is_stalled
    }
}

/// Reports whether an instance should end, unless it is the last one or still has work.
pub(super) fn is_idle(last_request: Instant, now: Instant) -> bool {
    now >= last_request + INSTANCE_IDLE_TIMEOUT
}

impl Backlog {
    pub(super) fn new(now: Instant) -> Backlog {
        Backlog {
            began: now,
            progressed: now,
        }
    }
}

impl Growth {
    pub(super) fn new(context: Arc<TaskContext>, component: Component, calls: Calls) -> Growth {
        Growth {
            context,
            component,
            calls,
            creation_time: Duration::ZERO,
            new_bytes: None,
            retry_at: Instant::now(),
        }
    }

    pub(super) fn rule(&self) -> Rule {
        Rule {
            cores: self.context.cores,
            delay: self
                .creation_time
                .clamp(INSTANCE_QUEUE_DELAY, INSTANCE_GROWTH_DELAY),
        }
    }

    /// Reports whether a task with `count` instances can have another one, and still has memory for their requests.
    pub(super) fn has_room(&self, count: usize) -> bool {
        self.fits(count) && Instant::now() >= self.retry_at
    }

    /// Reports whether the memory limit allows another instance beside `count` others.
    pub(super) fn fits(&self, count: usize) -> bool {
        let memory = &self.context.memory;
        match self.calls {
            _ if count == 0 => true,
            Calls::One => memory.has_room_for_instance_of(2 * self.new_bytes.unwrap_or(0)),
            Calls::Many => {
                let expected_bytes = memory.used_bytes() + memory.used_bytes() / count as u64;
                expected_bytes <= memory.limit_bytes() / INSTANCES_MEMORY_SHARE
            }
        }
    }

    /// Lets `why` report that requests wait, because the memory limit allows only `count` instances.
    pub(super) fn report_shortage(&self, count: usize, waiting: usize) {
        let memory = &self.context.memory;
        let each_bytes = memory.used_bytes() / count.max(1) as u64;
        let needed_mib = (memory.limit_bytes() + each_bytes * waiting as u64).div_ceil(1 << 20);
        let detail = format!(
            "another instance, because its memory limit has room for only {count}; run 'minicloud service update --limit-memory {needed_mib}m SERVICE'"
        );
        self.context.net.refusals().count(Cause::ByTask, &detail);
    }

    /// Creates an instance beside `count` others. The caller reports the failure only if there are none.
    pub(super) async fn add(&mut self, count: usize) -> Attempt {
        let began = Instant::now();
        let attempt = create(&self.context, &self.component).await;

        match &attempt {
            Ok(_) => {
                self.creation_time = began.elapsed();
                self.measure_first();
            }
            Err((Failure::NoRoom, _)) if count == 0 => self.pause(INSTANCE_RETRY_DELAY),
            Err((failure, error)) => {
                if count > 0 && !matches!(failure, Failure::NoRoom) {
                    self.report(error);
                }
                self.pause(INSTANCE_FAILURE_DELAY);
            }
        }
        attempt
    }

    pub(super) fn measure_first(&mut self) {
        let used_bytes = self.context.memory.used_bytes();
        self.new_bytes.get_or_insert(used_bytes);
    }

    pub(super) fn report(&self, error: &impl std::fmt::Display) {
        self.context
            .log_error(&format!("minicloud: cannot add an instance: {error}"));
    }

    fn pause(&mut self, time: Duration) {
        self.retry_at = Instant::now() + time;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: Rule = Rule {
        cores: 2,
        delay: INSTANCE_GROWTH_DELAY,
    };

    #[test]
    fn a_core_gets_an_instance_if_it_stays_free_although_the_queue_moves() {
        let mut now = Instant::now();
        let mut backlog = Backlog::new(now);
        let mut check = |working| {
            now += RULE.delay / 2;
            backlog.progressed = now;
            RULE.needs_instance(&mut backlog, working, now)
        };

        let working = [1, 2, 2, 2, 1, 2, 1, 1];
        let needed = [false, false, false, false, false, false, false, true];
        assert_eq!(working.map(&mut check), needed);
    }

    #[test]
    fn busy_cores_get_another_instance_only_if_no_request_is_taken() {
        let now = Instant::now();
        let backlog = &mut Backlog::new(now);
        assert!(!RULE.needs_instance(backlog, 2, now + INSTANCE_STALL_DELAY / 2));
        assert!(RULE.needs_instance(backlog, 2, now + INSTANCE_STALL_DELAY));
    }
}
