//! The programs for which the shell has not waited to the end.
use std::collections::BTreeMap;

use tokio::sync::oneshot;

use super::streams::Streams;
use crate::guest::capability::capture::Collection;
use crate::guest::capability::programs::Outcome;
use crate::limits::PROGRAMS_PER_TASK_MAX;

#[derive(Default)]
pub(super) struct Slots {
    by_number: BTreeMap<u32, Slot>,
    last_number: u32,
    /// The number of the program for which the shell waits. It makes one call at a time.
    awaited: Option<(u32, oneshot::Sender<Outcome>)>,
}

struct Slot {
    streams: Streams,
    state: State,
}

enum State {
    Running,
    Ended(u8),
    /// The shell has the last output, and is writing it.
    Delivered,
}

impl Slots {
    /// Returns the number of the program, unless there are too many.
    pub(super) fn add(&mut self, streams: Streams) -> Option<u32> {
        if self.by_number.len() >= PROGRAMS_PER_TASK_MAX {
            return None;
        }
        self.last_number = self.last_number.wrapping_add(1);
        let state = State::Running;
        self.by_number
            .insert(self.last_number, Slot { streams, state });
        Some(self.last_number)
    }

    pub(super) fn end(&mut self, number: u32, code: u8) {
        if let Some(slot) = self.by_number.get_mut(&number) {
            slot.state = State::Ended(code);
        }
        if let Some((number, answer)) = self.awaited.take() {
            self.wait(number, answer);
        }
    }

    pub(super) fn wait(&mut self, number: u32, answer: oneshot::Sender<Outcome>) {
        let Some(slot) = self.by_number.get_mut(&number) else {
            return;
        };
        let outcome = match slot.state {
            State::Running => return self.awaited = Some((number, answer)),
            State::Ended(code) => slot.streams.at_end(code),
            State::Delivered => Outcome::default(),
        };

        match (&slot.state, slot.streams.collection) {
            (State::Ended(_), Collection::Meanwhile) => slot.state = State::Delivered,
            _ => drop(self.by_number.remove(&number)),
        }
        answer.send(outcome).ok();
    }

    /// The streams of the program for which the shell waits, if it takes their output meanwhile.
    pub(super) fn streaming(&self) -> Option<Streams> {
        let slot = self.by_number.get(&self.awaited.as_ref()?.0)?;
        (slot.streams.collection == Collection::Meanwhile).then(|| slot.streams.clone())
    }

    pub(super) fn pass_output_on(&mut self) {
        if let Some(streams) = self.streaming()
            && let Some((_, answer)) = self.awaited.take()
        {
            answer.send(streams.so_far()).ok();
        }
    }

    /// Whether the shell has written all output that it takes meanwhile.
    pub(super) fn are_written(&self) -> bool {
        let mut slots = self.by_number.values();
        slots.all(|slot| slot.streams.collection == Collection::AtEnd)
    }
}
