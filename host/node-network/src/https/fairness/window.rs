//! The requests of busy clients that are on their way to a service.
//!
//! A task answers in the order of arrival. If one client could send it thousands of requests, each
//! request of another client would wait for all of them. So most requests of a busy client wait here.
//!
//! A request leaves the window after [`HTTPS_WINDOW_TIME_MAX`] even without a response. Long polls
//! therefore do not block the other requests of their client.
use std::collections::HashMap;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;

use minicloud_core::id::ServiceId;
use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::limits::{HTTPS_WINDOW_REQUESTS_MAX, HTTPS_WINDOW_TASKS_MAX, HTTPS_WINDOW_TIME_MAX};

#[derive(Default)]
pub(crate) struct Windows(Mutex<HashMap<(ServiceId, IpAddr), Window>>);

/// The window of one client for one service.
#[derive(Clone)]
pub(crate) struct Window(Arc<Semaphore>);

impl Windows {
    pub(crate) fn of(&self, service: ServiceId, client: IpAddr) -> Window {
        let permits = HTTPS_WINDOW_REQUESTS_MAX * HTTPS_WINDOW_TASKS_MAX;
        let new = || Window(Arc::new(Semaphore::new(permits as usize)));

        let mut windows = self.0.lock();
        let window = windows.entry((service, client_of(client)));
        window.or_insert_with(new).clone()
    }

    pub(crate) fn forget_unused(&self) {
        let mut windows = self.0.lock();
        windows.retain(|_, window| Arc::strong_count(&window.0) > 1);
    }
}

impl Window {
    /// Runs a request when there is room. It needs less room if the service has more `tasks`.
    pub(crate) async fn pass<T>(self, tasks: usize, request: impl Future<Output = T>) -> T {
        let tasks = u32::try_from(tasks.max(1)).unwrap_or(u32::MAX);
        let room = self.0.acquire_many(HTTPS_WINDOW_TASKS_MAX.div_ceil(tasks));
        let room = room.await;

        let mut request = pin!(request);
        if let Ok(response) = timeout(HTTPS_WINDOW_TIME_MAX, &mut request).await {
            return response;
        }
        drop(room);
        request.await
    }
}
