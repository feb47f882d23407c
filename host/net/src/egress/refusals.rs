//! Passes the lines about refused connections and unsaved data to the log and the status of a task.
//!
//! A task can try millions of times, so each destination is reported once, and only a few in all.
use std::collections::HashSet;
use std::fmt;
use std::sync::OnceLock;

use minicloud_core::unsaved::{SEPARATOR, Unsaved};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::limits::{REFUSALS_MAX, REFUSALS_PERIOD, UNSAVED_REPORTED_MAX};
use crate::monitor::{self, Cause};

type Log = Box<dyn Fn(&str) + Send + Sync>;

#[derive(Default)]
pub(crate) struct Refusals {
    pub(crate) log: OnceLock<Log>,
    /// The last line that was reported, followed by the unsaved data. It is empty if there is neither.
    pub(crate) latest: watch::Sender<String>,
    lines: Mutex<Lines>,
    pub(super) counter: monitor::Refusals,
    period: Mutex<Option<Period>>,
}

#[derive(Default)]
struct Lines {
    refusal: Option<String>,
    unsaved: Vec<Unsaved>,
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
        self.change(|lines| lines.refusal = Some(line));
    }

    /// Returns whether this is news.
    pub(crate) fn report_unsaved(&self, data: Unsaved) -> bool {
        let has_room = |all: &[Unsaved]| all.len() < UNSAVED_REPORTED_MAX && !all.contains(&data);
        let is_news = has_room(&self.lines.lock().unsaved);
        if is_news {
            self.change(|lines| lines.unsaved.push(data));
        }
        is_news
    }

    /// Forgets all refusals, because the rules have changed.
    pub(crate) fn clear(&self) {
        if self.period.lock().take().is_some() {
            self.change(|lines| lines.refusal = None);
        }
    }

    fn change(&self, change: impl FnOnce(&mut Lines)) {
        let mut lines = self.lines.lock();
        change(&mut lines);

        let unsaved = lines.unsaved.iter().map(Unsaved::to_string);
        let parts = Vec::from_iter(lines.refusal.iter().cloned().chain(unsaved));
        self.latest.send_replace(parts.join(SEPARATOR));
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
