//! Limits the number of requests that one HTTP task handles at a time. Further requests wait in a
//! queue of limited length.
//!
//! A request holds a [`Permit`] until the last byte of its response is sent. The counters that
//! show a bottleneck (active, queued, saturated) come from here.
mod queue;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::oneshot;

use queue::{Queue, Ticket};

/// The admission of requests to one task.
pub(crate) struct Admission {
    active_max: u32,
    state: Mutex<State>,
}

struct State {
    active: u32,
    admitted: u64,
    queue: Queue<oneshot::Sender<Permit>>,
    saturated: Duration,
    saturated_since: Option<Instant>,
}

/// The queue has no room for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct QueueFull;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdmissionCounts {
    pub admitted: u64,
    pub active: u32,
    pub queued: u32,
    /// The time during which the task had no permit left.
    pub saturated: Duration,
}

/// Allows a request to run in the guest. Dropping it admits the next request.
pub(crate) struct Permit {
    admission: Arc<Admission>,
    has_waited: bool,
}

enum Entry {
    Admitted(Permit),
    Queued(Ticket, oneshot::Receiver<Permit>),
}

/// A place in the queue. Dropping it leaves the queue.
struct Place<'a> {
    admission: &'a Admission,
    ticket: Ticket,
}

impl Admission {
    pub(crate) fn new(active_max: u32, queued_max: usize) -> Arc<Admission> {
        Arc::new(Admission {
            active_max: active_max.max(1),
            state: Mutex::new(State {
                active: 0,
                admitted: 0,
                queue: Queue::new(queued_max),
                saturated: Duration::ZERO,
                saturated_since: None,
            }),
        })
    }

    /// Waits for a permit. Dropping the future leaves the queue.
    ///
    /// A request that waits can still fail, if another client needs its place in a full queue.
    pub(crate) async fn enter(self: &Arc<Self>, client: IpAddr) -> Result<Permit, QueueFull> {
        let (ticket, permit) = match self.enter_or_queue(client)? {
            Entry::Admitted(permit) => return Ok(permit),
            Entry::Queued(ticket, permit) => (ticket, permit),
        };

        let _place = Place {
            admission: self,
            ticket,
        };
        let mut permit = permit.await.map_err(|_| QueueFull)?;
        permit.has_waited = true;
        Ok(permit)
    }

    pub(crate) fn counts(&self) -> AdmissionCounts {
        let state = self.state.lock();
        let saturated_now = state.saturated_since.map(|since| since.elapsed());
        AdmissionCounts {
            admitted: state.admitted,
            active: state.active,
            queued: u32::try_from(state.queue.len()).unwrap_or(u32::MAX),
            saturated: state.saturated + saturated_now.unwrap_or_default(),
        }
    }

    fn enter_or_queue(self: &Arc<Self>, client: IpAddr) -> Result<Entry, QueueFull> {
        let mut state = self.state.lock();
        if state.active < self.active_max {
            state.active += 1;
            state.admitted += 1;
            if state.active == self.active_max {
                state.saturated_since = Some(Instant::now());
            }
            return Ok(Entry::Admitted(self.permit()));
        }

        let (sender, receiver) = oneshot::channel();
        let ticket = state.queue.push(client, sender).ok_or(QueueFull)?;
        Ok(Entry::Queued(ticket, receiver))
    }

    /// Passes a permit on to the next request, or frees it if none waits.
    fn leave(self: &Arc<Self>) {
        let mut state = self.state.lock();
        let Some(next) = state.queue.pop() else {
            state.active -= 1;
            if let Some(since) = state.saturated_since.take() {
                state.saturated += since.elapsed();
            }
            return;
        };
        state.admitted += 1;
        drop(state);

        // If that request has just been dropped, dropping its permit calls this function again.
        if let Err(permit) = next.send(self.permit()) {
            self.state.lock().admitted -= 1;
            drop(permit);
        }
    }

    fn permit(self: &Arc<Self>) -> Permit {
        Permit {
            admission: self.clone(),
            has_waited: false,
        }
    }
}

impl Permit {
    pub(crate) fn has_waited(&self) -> bool {
        self.has_waited
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.admission.state.lock().queue.remove(self.ticket);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.admission.leave();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn poll<F: Future>(future: std::pin::Pin<&mut F>) -> Poll<F::Output> {
        future.poll(&mut Context::from_waker(Waker::noop()))
    }

    fn ready<F: Future>(future: std::pin::Pin<&mut F>) -> F::Output {
        match poll(future) {
            Poll::Ready(output) => output,
            Poll::Pending => panic!("not admitted"),
        }
    }

    #[test]
    fn the_requests_of_a_client_are_admitted_in_order() {
        let admission = Admission::new(1, 10);
        let first = ready(pin!(admission.enter(CLIENT))).unwrap();
        let (mut second, mut third) =
            (pin!(admission.enter(CLIENT)), pin!(admission.enter(CLIENT)));
        assert!(poll(second.as_mut()).is_pending());
        assert!(poll(third.as_mut()).is_pending());
        assert_eq!(admission.counts().queued, 2);
        drop(first);
        assert!(poll(third.as_mut()).is_pending());
        let second = ready(second).unwrap();
        assert_eq!(
            (admission.counts().active, admission.counts().queued),
            (1, 1)
        );
        drop(second);
        drop(ready(third).unwrap());
        assert_eq!(
            (admission.counts().active, admission.counts().admitted),
            (0, 3)
        );
    }

    #[test]
    fn a_dropped_request_leaves_the_queue() {
        let admission = Admission::new(1, 10);
        let first = ready(pin!(admission.enter(CLIENT))).unwrap();
        let mut gone = Box::pin(admission.enter(CLIENT));
        assert!(poll(gone.as_mut()).is_pending());
        let mut last = pin!(admission.enter(CLIENT));
        assert!(poll(last.as_mut()).is_pending());
        drop(gone);
        assert_eq!(admission.counts().queued, 1);
        drop(first);
        drop(ready(last).unwrap());
        assert_eq!(admission.counts().active, 0);
    }

    #[test]
    fn a_dropped_request_passes_its_permit_on() {
        let admission = Admission::new(1, 10);
        let first = ready(pin!(admission.enter(CLIENT))).unwrap();
        let mut handed = Box::pin(admission.enter(CLIENT));
        let mut last = pin!(admission.enter(CLIENT));
        assert!(poll(handed.as_mut()).is_pending() && poll(last.as_mut()).is_pending());
        drop(first);
        drop(handed);
        drop(ready(last).unwrap());
        assert_eq!(admission.counts().active, 0);
    }

    #[test]
    fn the_queue_has_a_limit() {
        let admission = Admission::new(1, 1);
        let _first = ready(pin!(admission.enter(CLIENT))).unwrap();
        let mut second = pin!(admission.enter(CLIENT));
        assert!(poll(second.as_mut()).is_pending());
        assert_eq!(ready(pin!(admission.enter(CLIENT))).err(), Some(QueueFull));
    }

    #[test]
    fn saturation_is_the_time_in_which_all_places_are_taken() {
        let admission = Admission::new(2, 1);
        let one = ready(pin!(admission.enter(CLIENT))).unwrap();
        assert_eq!(admission.counts().saturated, Duration::ZERO);
        let two = ready(pin!(admission.enter(CLIENT))).unwrap();
        let before = admission.counts().saturated;
        std::hint::black_box(&two);
        while admission.counts().saturated == before {}
        drop(two);
        let after = admission.counts().saturated;
        assert!(after > before);
        assert_eq!(admission.counts().saturated, after);
        drop(one);
    }
}
