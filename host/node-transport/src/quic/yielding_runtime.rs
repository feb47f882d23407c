//! Runs the tasks of quinn on tokio in such a way that other ready tasks run first.
//!
//! tokio runs the task that was woken last before all others. This would be the driver of a
//! connection, woken by the first stream that has data to send. Then every request would be sent in
//! its own packet, with its own system call. If the driver runs after the other tasks, one packet
//! contains the data of all of them.
use std::future::Future;
use std::io;
use std::net::UdpSocket;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Instant;

use quinn::{AsyncTimer, AsyncUdpSocket, Runtime, TokioRuntime};
use tokio::task::yield_now;

use super::draining_driver::DrainingDriver;

/// The runtime of one endpoint.
#[derive(Debug, Default)]
pub(super) struct YieldingRuntime {
    has_spawned: AtomicBool,
}

pub(super) type Driver = Pin<Box<dyn Future<Output = ()> + Send>>;

impl Runtime for YieldingRuntime {
    fn new_timer(&self, at: Instant) -> Pin<Box<dyn AsyncTimer>> {
        TokioRuntime.new_timer(at)
    }

    fn spawn(&self, mut driver: Driver) {
        // The driver of the endpoint starts before those of its connections.
        if !self.has_spawned.swap(true, Ordering::Relaxed) {
            driver = Box::pin(DrainingDriver::new(driver));
        }

        TokioRuntime.spawn(Box::pin(YieldingDriver {
            driver,
            yielded: false,
        }));
    }

    fn wrap_udp_socket(&self, socket: UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        TokioRuntime.wrap_udp_socket(socket)
    }

    fn now(&self) -> Instant {
        TokioRuntime.now()
    }
}

/// Delays the driver once after each wake-up, until no other task is ready.
struct YieldingDriver {
    driver: Driver,
    yielded: bool,
}

impl Future for YieldingDriver {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.yielded = !self.yielded;
        if self.yielded {
            // A yielded task is woken when its thread runs out of work, without waking another
            // thread to look for work. A task that wakes itself would do so.
            let _ = pin!(yield_now()).poll(cx);
            return Poll::Pending;
        }
        self.driver.as_mut().poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;
    use tokio::sync::Notify;

    /// Wakes the driver first, and then two other tasks.
    #[tokio::test]
    async fn other_ready_tasks_run_before_a_driver() {
        let order = Arc::new(Mutex::new(Vec::new()));
        let wake = Arc::new(Notify::new());
        let (driver_order, woken) = (order.clone(), wake.clone());
        YieldingRuntime::default().spawn(Box::pin(async move {
            woken.notified().await;
            driver_order.lock().unwrap().push("driver");
        }));
        tokio::task::yield_now().await;
        tokio::task::yield_now().await;

        wake.notify_one();
        let others = ["first", "second"].map(|name| {
            let order = order.clone();
            tokio::spawn(async move { order.lock().unwrap().push(name) })
        });
        for other in others {
            other.await.unwrap();
        }

        tokio::task::yield_now().await;
        tokio::task::yield_now().await;
        assert_eq!(*order.lock().unwrap(), ["first", "second", "driver"]);
    }
}
