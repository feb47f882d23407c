//! Resolves names as other programs on the machine do, with `getaddrinfo`.
//!
//! That call blocks a thread and cannot be cancelled. Each service gets only a few threads, so that a
//! slow name server delays only the service that asks it.
use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::thread;

use dns_lookup::{LookupErrorKind, lookup_host};
use minicloud_core::id::ServiceId;
use minicloud_net::NetError;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;
use tracing::{debug, warn};

use crate::limits::{LOOK_UP_TIMEOUT, LOOK_UPS_MAX, LOOK_UPS_PER_SERVICE_MAX};

pub(super) struct Resolver {
    threads: Arc<Semaphore>,
    by_service: Mutex<HashMap<Option<ServiceId>, Arc<Semaphore>>>,
}

impl Default for Resolver {
    fn default() -> Resolver {
        Resolver {
            threads: Arc::new(Semaphore::new(LOOK_UPS_MAX)),
            by_service: Mutex::default(),
        }
    }
}

impl Resolver {
    pub(super) fn resolve(
        &self,
        service: Option<ServiceId>,
        name: String,
    ) -> impl Future<Output = Result<Vec<IpAddr>, NetError>> + use<> {
        let (of_service, of_node) = (self.threads_of(service), self.threads.clone());
        let resolving = async move {
            let permits = (
                of_service.acquire_owned().await,
                of_node.acquire_owned().await,
            );

            // A node that stops would wait for a blocking thread of Tokio.
            let (sender, result) = oneshot::channel();
            let run = move || {
                let _permits = permits;
                sender.send(look_up(&name)).ok();
            };
            if let Err(error) = thread::Builder::new().name("look-up".to_owned()).spawn(run) {
                warn!(%error, "cannot start a thread to look up a name");
                return None;
            }
            result.await.ok()
        };

        async move {
            match timeout(LOOK_UP_TIMEOUT, resolving).await {
                Ok(Some(result)) => result,
                Ok(None) | Err(_) => Err(NetError::ResolverFailed),
            }
        }
    }

    fn threads_of(&self, service: Option<ServiceId>) -> Arc<Semaphore> {
        let mut by_service = self.by_service.lock();
        by_service.retain(|_, threads| Arc::strong_count(threads) > 1);

        let new = || Arc::new(Semaphore::new(LOOK_UPS_PER_SERVICE_MAX));
        by_service.entry(service).or_insert_with(new).clone()
    }
}

fn look_up(name: &str) -> Result<Vec<IpAddr>, NetError> {
    let error = match lookup_host(name) {
        Ok(addresses) => return Ok(addresses.collect()),
        Err(error) => error,
    };
    if matches!(
        error.kind(),
        LookupErrorKind::NoName | LookupErrorKind::NoData
    ) {
        return Err(NetError::NameNotFound);
    }

    debug!(name, error = %io::Error::from(error), "the resolver of the machine failed");
    Err(NetError::ResolverFailed)
}
