//! Passes the lines about refused connections to the log and the status of a task.
//!
//! A task can try millions of times, so each destination is reported once, and only a few in all.
use std::collections::HashSet;
use std::fmt;
use std::sync::OnceLock;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::limits::{REFUSALS_MAX, REFUSALS_PERIOD};
use crate::monitor::{self, Cause};

type Log = Box<dyn Fn(&str) + Send + Sync>;

#[derive(Default)]
pub(crate) struct Refusals {
    pub(crate) log: OnceLock<Log>,
    /// The last line that was reported. It is empty if there is none.
    pub(crate) latest: watch::Sender<String>,
    pub(super) counter: monitor::Refusals,
    period: Mutex<Option<Period>>,
}

struct Period {
    began_at: Instant,
    destinations: HashSet<String>,
}

impl Refusals {
    pub(crate) fn report(&self, destination: String, line: String) {
        self.counter.count(Cause::Egress, &line);
        if !self.is_news(destination) {
            return;
        }
        if let Some(log) = self.log.get() {
            log(&line);
        }
        self.latest.send_replace(line);
    }

    /// Forgets all refusals, because the rules have changed.
    pub(crate) fn clear(&self) {
        if self.period.lock().take().is_some() {
            self.latest.send_replace(String::new());
        }
    }

    fn is_news(&self, destination: String) -> bool {
        let mut period = self.period.lock();
        period.take_if(|period| period.began_at.elapsed() >= REFUSALS_PERIOD);

        let period = period.get_or_insert_with(|| Period {
            began_at: Instant::now(),
            destinations: HashSet::new(),
        });
        period.destinations.len() < REFUSALS_MAX && period.destinations.insert(destination)
    }
}

impl fmt::Debug for Refusals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Refusals({:?})", *self.latest.borrow())
    }
}
