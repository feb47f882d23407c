//! The reads and writes of all clients, and a check that they are linearizable.
//!
//! Every write adds a new element to a set, and no element is ever removed. If such a history is
//! linearizable, then
//!
//! - a read returns every element whose write was acknowledged before the read started,
//! - a read returns no element whose write failed or had not started yet, and
//! - of two reads, one returns all elements of the other, and a later read returns at least as many
//!   elements as an earlier one.
//!
//! One violation is not detected: a read that overlaps two writes, of which one ended before the
//! other started, may return only the element of the later write.
use std::collections::{BTreeMap, BTreeSet};

/// The position of an event in the order in which requests and answers happened.
pub(crate) type Tick = u64;

/// The result of a write, as its client knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// The write was acknowledged.
    Done(Tick),
    /// The write has certainly failed.
    NotDone,
    /// The write has no answer, or an error that leaves the result open.
    Unknown,
}

struct Write {
    invoked: Tick,
    ended: Ended,
}

struct Read {
    invoked: Tick,
    answered: Tick,
    seen: BTreeSet<u64>,
}

#[derive(Default)]
pub(crate) struct History {
    tick: Tick,
    writes: BTreeMap<u64, Write>,
    reads: Vec<Read>,
}

impl History {
    /// Returns the position of the next event.
    pub(crate) fn tick(&mut self) -> Tick {
        self.tick += 1;
        self.tick
    }

    /// A client starts to write an element.
    pub(crate) fn write(&mut self, element: u64) {
        let write = Write {
            invoked: self.tick(),
            ended: Ended::Unknown,
        };
        self.writes.insert(element, write);
    }

    /// The write of an element was acknowledged.
    pub(crate) fn done(&mut self, element: u64) {
        let tick = self.tick();
        self.ended(element, Ended::Done(tick));
    }

    /// The write of an element has certainly failed.
    pub(crate) fn not_done(&mut self, element: u64) {
        self.ended(element, Ended::NotDone);
    }

    fn ended(&mut self, element: u64, ended: Ended) {
        let write = self
            .writes
            .get_mut(&element)
            .expect("the write was started");
        write.ended = ended;
    }

    /// A read that started at `invoked` has returned these elements.
    pub(crate) fn read(&mut self, invoked: Tick, seen: BTreeSet<u64>) {
        let answered = self.tick();
        self.reads.push(Read {
            invoked,
            answered,
            seen,
        });
    }

    /// The numbers of acknowledged writes, of failed writes, of writes with an unknown result, and
    /// of reads.
    pub(crate) fn counts(&self) -> (usize, usize, usize, usize) {
        let (mut done, mut not_done, mut unknown) = (0, 0, 0);
        for write in self.writes.values() {
            match write.ended {
                Ended::Done(_) => done += 1,
                Ended::NotDone => not_done += 1,
                Ended::Unknown => unknown += 1,
            }
        }
        (done, not_done, unknown, self.reads.len())
    }

    /// The elements whose writes were acknowledged.
    pub(crate) fn acknowledged(&self) -> BTreeSet<u64> {
        self.writes
            .iter()
            .filter(|(_, write)| matches!(write.ended, Ended::Done(_)))
            .map(|(element, _)| *element)
            .collect()
    }

    /// Describes each reason why the history is not linearizable.
    pub(crate) fn violations(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for read in &self.reads {
            for (element, write) in &self.writes {
                let seen = read.seen.contains(element);
                match write.ended {
                    Ended::Done(at) if at < read.invoked && !seen => wrong.push(format!(
                        "lost: a read misses {element}, which was acknowledged before it"
                    )),
                    Ended::NotDone if seen => wrong.push(format!(
                        "a read shows {element}, whose write was reported as failed"
                    )),
                    _ if seen && write.invoked > read.answered => {
                        wrong.push(format!("a read shows {element} before it was written"))
                    }
                    _ => {}
                }
            }

            for element in &read.seen {
                if !self.writes.contains_key(element) {
                    wrong.push(format!("a read shows {element}, which nobody has written"));
                }
            }
        }
        self.order_violations(&mut wrong);
        wrong
    }

    /// Checks the reads against each other.
    fn order_violations(&self, wrong: &mut Vec<String>) {
        // If each read contains the next smaller one, any two reads agree on the order of writes.
        let mut by_size: Vec<&Read> = self.reads.iter().collect();
        by_size.sort_by_key(|read| read.seen.len());
        for pair in by_size.windows(2) {
            if !pair[0].seen.is_subset(&pair[1].seen) {
                wrong.push("two reads saw different orders of writes".to_owned());
            }
        }

        // A read must return at least as many elements as every read that ended before it started.
        let mut by_start: Vec<&Read> = self.reads.iter().collect();
        by_start.sort_by_key(|read| read.invoked);
        let mut by_answer: Vec<&Read> = self.reads.iter().collect();
        by_answer.sort_by_key(|read| read.answered);
        let mut earlier = by_answer.into_iter().peekable();
        let mut most = 0;
        for read in by_start {
            while let Some(before) = earlier.next_if(|before| before.answered < read.invoked) {
                most = most.max(before.seen.len());
            }
            if read.seen.len() < most {
                wrong.push(format!(
                    "stale: a read returned {} elements after another one had returned {most}",
                    read.seen.len()
                ));
            }
        }
    }
}

#[test]
fn a_lost_write_is_a_violation() {
    let mut history = History::default();
    history.write(1);
    history.done(1);
    let tick = history.tick();
    history.read(tick, BTreeSet::new());
    assert_eq!(history.violations().len(), 1);
}

#[test]
fn a_stale_read_and_a_read_of_a_failed_write_are_violations() {
    let mut history = History::default();
    history.write(1);
    let first = history.tick();
    history.read(first, BTreeSet::from([1]));
    let second = history.tick();
    history.read(second, BTreeSet::new());
    let violations = history.violations();
    assert!(
        violations.iter().any(|text| text.starts_with("stale")),
        "{violations:?}"
    );

    history.not_done(1);
    let violations = history.violations();
    assert!(
        violations
            .iter()
            .any(|text| text.contains("reported as failed")),
        "{violations:?}"
    );
}
