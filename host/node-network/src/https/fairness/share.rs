//! The part of one connection in the memory `budget`, and that of its client in the `turns` on the threads.
//! All work for the connection runs through it.
use std::future::poll_fn;
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use minicloud_net::client_of;
use tokio_util::sync::CancellationToken;

use super::budget::{Budget, Usage};
use super::turns::{Lane, Ticket};
use crate::limits::HTTPS_POOL_BUSY_REQUESTS;

/// Clones belong to the same connection.
#[derive(Clone)]
pub(crate) struct Share(Arc<Inner>);

struct Inner {
    budget: Arc<Budget>,
    usage: Arc<Usage>,
    /// The connections of a trusted proxy have none, because all its clients would wait in the same one.
    lane: Option<Arc<Lane>>,
}

impl Share {
    pub(crate) fn new(budget: Arc<Budget>, address: IpAddr, lane: Option<Arc<Lane>>) -> Share {
        let usage = budget.add(client_of(address));
        Share(Arc::new(Inner {
            budget,
            usage,
            lane,
        }))
    }

    /// Returns the share for a request that a proxy has sent on this connection for one of its clients.
    pub(crate) fn in_lane(&self, lane: Arc<Lane>) -> Share {
        Share(Arc::new(Inner {
            budget: self.0.budget.clone(),
            usage: self.0.usage.clone(),
            lane: Some(lane),
        }))
    }

    /// See [`Usage::ended`].
    pub(crate) fn ended(&self) -> &CancellationToken {
        &self.0.usage.ended
    }

    pub(crate) fn budget(&self) -> &Budget {
        &self.0.budget
    }

    /// Counts a request of the client until the result is dropped.
    pub(crate) fn count_request(&self) -> Option<Arc<()>> {
        self.0.lane.as_ref().map(|lane| lane.requests.clone())
    }

    /// Whether the client has many such requests.
    pub(crate) fn is_busy(&self) -> bool {
        let lane = self.0.lane.as_ref();
        lane.is_some_and(|lane| Arc::strong_count(&lane.requests) - 1 > HTTPS_POOL_BUSY_REQUESTS)
    }

    /// Whether both belong to the same connection.
    pub(crate) fn is_same(&self, other: &Share) -> bool {
        Arc::ptr_eq(&self.0.usage, &other.0.usage)
    }

    /// Polls the work while the budget has room and the client has its turn. Counts its memory and time.
    pub(crate) fn run<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        let mut work = self.0.usage.account.charge(|| Box::pin(work));
        let mut ticket = Ticket::default();
        poll_fn(move |cx| self.poll(&mut work, &mut ticket, cx))
    }

    /// One step of [`Share::run`].
    pub(crate) fn poll<F: Future + Unpin>(
        &self,
        work: &mut F,
        ticket: &mut Ticket,
        cx: &mut Context<'_>,
    ) -> Poll<F::Output> {
        let Inner {
            budget,
            usage,
            lane,
        } = &*self.0;
        ready!(budget.poll_room(usage, cx));

        let mut step = |cx: &mut Context<'_>| usage.account.charge(|| work.poll_unpin(cx));
        let polled = match lane {
            Some(lane) => lane.step(ticket, cx, step),
            None => step(cx),
        };
        budget.count_growth(usage);
        polled
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Share {
    fn execute(&self, work: F) {
        tokio::spawn(self.clone().run(work));
    }
}
