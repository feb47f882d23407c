//! The part of one connection in the memory `budget`. All work for the connection runs through it.
use std::future::poll_fn;
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use minicloud_net::client_of;
use tokio_util::sync::CancellationToken;

use super::budget::{Budget, Usage};

/// Clones belong to the same connection.
#[derive(Clone)]
pub struct Share(Arc<Inner>);

struct Inner {
    budget: Arc<Budget>,
    usage: Arc<Usage>,
}

impl Share {
    pub fn new(budget: Arc<Budget>, address: IpAddr) -> Share {
        let usage = budget.add(client_of(address));
        Share(Arc::new(Inner { budget, usage }))
    }

    /// See [`Usage::ended`].
    pub fn ended(&self) -> &CancellationToken {
        &self.0.usage.ended
    }

    pub fn budget(&self) -> &Budget {
        &self.0.budget
    }

    pub fn is_same(&self, other: &Share) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Polls the work while the budget has room, and counts its memory.
    pub fn run<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        let mut work = self.0.usage.account.charge(|| Box::pin(work));
        poll_fn(move |cx| self.poll(&mut work, cx))
    }

    /// One step of [`Share::run`].
    pub fn poll<F: Future + Unpin>(&self, work: &mut F, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Inner { budget, usage } = &*self.0;
        ready!(budget.poll_room(usage, cx));

        let polled = usage.account.charge(|| work.poll_unpin(cx));
        budget.count_growth(usage);
        polled
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Share {
    fn execute(&self, work: F) {
        tokio::spawn(self.clone().run(work));
    }
}
