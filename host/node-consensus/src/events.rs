//! The latest events of the cluster, as this manager has applied them.
//!
//! The events are in a ring. A reader has a position in the ring and no queue of its own, so a slow
//! reader costs nothing. If the ring has dropped events that a reader has not read yet, the reader
//! gets their number. The state machine writes the events, and the API reads them.
use std::collections::VecDeque;
use std::sync::Arc;

use minicloud_core::event::{Event, Subject};
use minicloud_core::id::Index;
use minicloud_core::time::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::limits::{EVENT_DETAIL_BYTES_MAX, EVENTS_KEPT_MAX};

/// The ring of events. Cheap to clone. All clones share the ring.
#[derive(Clone, Default)]
pub struct Events {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    ring: Mutex<Ring>,
    /// The number of events so far, including those that the ring has dropped.
    count: watch::Sender<u64>,
}

#[derive(Default)]
struct Ring {
    kept: VecDeque<Arc<Event>>,
    /// The number of events that were dropped from the front.
    dropped: u64,
    term: Option<Term>,
    leader: Option<Leader>,
}

/// The first entry of a term. It is kept until the leader of the term is known.
struct Term {
    term: u64,
    index: Index,
    at: Timestamp,
}

/// The leader of a term, as consensus reports it.
struct Leader {
    term: u64,
    id: String,
    hostname: String,
}

/// The position at which a reader starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Begin {
    /// The next event that happens.
    Now,
    /// The first event at or after this time that is still in the ring.
    Time(Timestamp),
    /// The first event of this log entry, or of a later one.
    Index(Index),
}

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Read {
    Event(Arc<Event>),
    /// The ring has dropped this many events before they were read.
    Missed(u64),
}

impl Events {
    pub fn push(&self, events: impl IntoIterator<Item = Event>) {
        let count = {
            let mut ring = self.shared.ring.lock();
            for event in events {
                ring.push(event);
            }
            ring.end()
        };
        self.set_count(count);
    }

    /// Adds an event that no entry of the log has caused. It gets the position after the last event,
    /// because clients skip events whose position they have passed.
    pub fn push_after_last(&self, mut event: Event) {
        let count = {
            let mut ring = self.shared.ring.lock();
            let positions = ring.kept.iter().map(|kept| (kept.index, kept.number));
            if let Some((index, number)) = positions.max() {
                (event.index, event.number) = (index, number.saturating_add(1));
            }
            ring.push(event);
            ring.end()
        };
        self.set_count(count);
    }

    /// Records the first entry of a term. [`Events::leads`] adds the leader of the term.
    pub fn term_began(&self, term: u64, index: Index, at: Timestamp) {
        let count = {
            let mut ring = self.shared.ring.lock();
            ring.term = Some(Term { term, index, at });
            ring.push_leader();
            ring.end()
        };
        self.set_count(count);
    }

    /// Records the leader of a term. This becomes an event when the state has reached the term.
    pub fn leads(&self, term: u64, id: String, hostname: String) {
        let count = {
            let mut ring = self.shared.ring.lock();
            ring.leader = Some(Leader { term, id, hostname });
            ring.push_leader();
            ring.end()
        };
        self.set_count(count);
    }

    pub fn reader(&self, begin: Begin) -> Reader {
        let count = self.shared.count.subscribe();
        let ring = self.shared.ring.lock();
        let position = match begin {
            Begin::Now => None,
            // Events have the times of several clocks, so they are not always in order.
            Begin::Time(time) => ring.kept.iter().position(|event| event.at_ms >= time),
            Begin::Index(index) => ring.kept.iter().position(|event| event.index >= index),
        };
        let position = position.unwrap_or(ring.kept.len());
        let next = ring.dropped + position as u64;
        drop(ring);

        Reader {
            events: self.clone(),
            count,
            next,
        }
    }

    fn set_count(&self, count: u64) {
        self.shared
            .count
            .send_if_modified(|known| std::mem::replace(known, count) != count);
    }
}

impl Ring {
    fn push(&mut self, mut event: Event) {
        let end = event.detail.floor_char_boundary(EVENT_DETAIL_BYTES_MAX);
        event.detail.truncate(end);

        self.kept.push_back(Arc::new(event));
        if self.kept.len() > EVENTS_KEPT_MAX {
            self.kept.pop_front();
            self.dropped += 1;
        }
    }

    /// Returns the number of events so far, including the dropped ones.
    fn end(&self) -> u64 {
        self.dropped + self.kept.len() as u64
    }

    /// Adds the event for a new leader, once both the first entry of its term and its name are
    /// known.
    fn push_leader(&mut self) {
        let (Some(began), Some(leader)) = (&self.term, &self.leader) else {
            return;
        };
        if began.term != leader.term {
            return;
        }

        let event = Event {
            index: began.index,
            // The first entry of a term has no other events.
            number: 0,
            at_ms: began.at,
            subject: Subject::Cluster,
            action: "leader_changed".into(),
            id: leader.id.clone(),
            name: leader.hostname.clone(),
            service: None,
            node: Some(leader.hostname.clone()),
            detail: format!("leads in term {}", began.term),
        };
        self.term = None;
        self.push(event);
    }
}

/// Reads the ring from one position on.
pub struct Reader {
    events: Events,
    count: watch::Receiver<u64>,
    next: u64,
}

impl Reader {
    /// Waits for the next event. The result is never `None`, because the ring exists as long as its
    /// reader.
    pub async fn next(&mut self) -> Option<Read> {
        loop {
            self.count.borrow_and_update();
            if let Some(read) = self.take() {
                return Some(read);
            }
            // This cannot fail, because the reader holds the sender.
            self.count.changed().await.ok()?;
        }
    }

    /// Returns the next event, if there is one already.
    pub fn take(&mut self) -> Option<Read> {
        let ring = self.events.shared.ring.lock();
        let missed = ring.dropped.saturating_sub(self.next);
        if missed > 0 {
            self.next = ring.dropped;
            return Some(Read::Missed(missed));
        }

        let at = usize::try_from(self.next - ring.dropped).ok()?;
        let event = Arc::clone(ring.kept.get(at)?);
        self.next += 1;
        Some(Read::Event(event))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(index: u64) -> Event {
        Event {
            index: Index(index),
            number: 0,
            at_ms: Timestamp(index * 1_000),
            subject: Subject::Service,
            action: "created".into(),
            id: String::new(),
            name: format!("s{index}"),
            service: None,
            node: None,
            detail: String::new(),
        }
    }

    fn taken(reader: &mut Reader) -> Vec<String> {
        let text = |read| match read {
            Read::Event(event) => format!("{} {}", event.action, event.name),
            Read::Missed(count) => format!("missed {count}"),
        };
        std::iter::from_fn(|| reader.take()).map(text).collect()
    }

    #[test]
    fn a_reader_starts_at_the_chosen_event() {
        let events = Events::default();
        events.push((1..=3).map(event));
        let mut now = events.reader(Begin::Now);
        assert_eq!(taken(&mut now), Vec::<String>::new());

        assert_eq!(
            taken(&mut events.reader(Begin::Time(Timestamp(2_000)))),
            ["created s2", "created s3"]
        );
        assert_eq!(
            taken(&mut events.reader(Begin::Index(Index(3)))),
            ["created s3"]
        );
        assert_eq!(
            taken(&mut events.reader(Begin::Index(Index(9)))),
            Vec::<String>::new()
        );

        events.push([event(4)]);
        assert_eq!(taken(&mut now), ["created s4"]);
    }

    #[test]
    fn a_slow_reader_gets_the_number_of_missed_events() {
        let events = Events::default();
        let mut slow = events.reader(Begin::Now);
        events.push((1..=EVENTS_KEPT_MAX as u64 + 5).map(event));
        let all = taken(&mut slow);
        assert_eq!(all.len(), EVENTS_KEPT_MAX + 1);
        assert_eq!(all[..2], ["missed 5", "created s6"]);

        events.push([event(1)]);
        assert_eq!(taken(&mut slow), ["created s1"]);
    }

    #[tokio::test]
    async fn a_waiting_reader_gets_the_next_event() {
        let events = Events::default();
        let mut reader = events.reader(Begin::Now);
        let (read, ()) = tokio::join!(reader.next(), async { events.push([event(1)]) });
        assert!(matches!(read, Some(Read::Event(event)) if event.index == Index(1)));
    }

    #[test]
    fn a_new_leader_is_reported_once_its_term_and_its_name_are_known() {
        let events = Events::default();
        let mut reader = events.reader(Begin::Now);
        events.leads(1, "n1".into(), "node1".into());
        assert_eq!(taken(&mut reader), Vec::<String>::new());
        events.term_began(1, Index(1), Timestamp(5));
        assert_eq!(taken(&mut reader), ["leader_changed node1"]);

        // Consensus reports the same leader again when followers come and go.
        events.leads(1, "n1".into(), "node1".into());
        assert_eq!(taken(&mut reader), Vec::<String>::new());

        // A term that ended before its leader was known causes no event.
        events.term_began(2, Index(7), Timestamp(6));
        events.term_began(3, Index(8), Timestamp(7));
        events.leads(3, "n2".into(), "node2".into());

        let read = reader.take();
        assert!(
            matches!(read, Some(Read::Event(event)) if event.index == Index(8) && event.detail == "leads in term 3")
        );
    }

    #[test]
    fn an_event_without_an_entry_has_a_position_of_its_own() {
        let events = Events::default();
        let mut reader = events.reader(Begin::Now);
        events.push([event(4)]);
        events.push_after_last(event(4));
        events.push_after_last(event(4));
        events.push([event(5)]);

        let mut positions = Vec::new();
        while let Some(Read::Event(event)) = reader.take() {
            positions.push((event.index.0, event.number));
        }
        assert_eq!(positions, [(4, 0), (4, 1), (4, 2), (5, 0)]);
    }

    #[test]
    fn long_details_are_cut_between_characters() {
        let events = Events::default();
        let mut reader = events.reader(Begin::Now);
        events.push([Event {
            detail: "ü".repeat(EVENT_DETAIL_BYTES_MAX),
            ..event(1)
        }]);
        let Some(Read::Event(event)) = reader.take() else {
            panic!("the event is missing")
        };

        assert!(
            event.detail.len() <= EVENT_DETAIL_BYTES_MAX
                && event.detail.len() > EVENT_DETAIL_BYTES_MAX - 2
        );
    }
}
