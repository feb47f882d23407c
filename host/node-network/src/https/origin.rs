//! Who has opened a connection, and which limits and privileges this peer has.
use std::net::IpAddr;
use std::time::Duration;

use minicloud_core::spec::RouteClients;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::https::Proxy;
use crate::https::refusal::Refusal;
use crate::limits::{
    HTTPS_HANDSHAKES_PER_REQUEST_MAX, HTTPS_HANDSHAKES_PER_SECOND_MIN, HTTPS_WARNING_INTERVAL,
};

/// The address of a task is virtual, so the ranges of proxies do not apply to it. Neither does the rate limit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Outside,
    Task,
}

pub(super) struct Origin {
    /// The peer, or the address that it has named with the PROXY protocol.
    pub address: IpAddr,
    pub side: Side,
    /// Whether a balancer has ended TLS, and sends the plain bytes to the port for HTTP.
    pub had_tls: bool,
}

/// Lets strangers cause a warning only once in a while.
#[derive(Default)]
pub(super) struct WarningLimit(Mutex<Option<Instant>>);

impl Origin {
    pub(super) fn is_task(&self) -> bool {
        self.side == Side::Task
    }

    pub(super) fn is_trusted_proxy(&self, settings: &RouteClients) -> bool {
        self.side == Side::Outside && settings.trusts(self.address)
    }

    /// Counts a request of `client`, which is this peer or one behind it.
    pub(super) fn admit_request(
        &self,
        proxy: &Proxy,
        client: IpAddr,
        settings: &RouteClients,
    ) -> Result<(), Refusal> {
        match settings.rate_limit.get() {
            Some((requests, period)) if self.side == Side::Outside => proxy
                .requests
                .admit(client, requests, period)
                .map_err(Refusal::TooManyRequests),
            _ => Ok(()),
        }
    }

    /// Counts a TLS handshake. The status 429 needs one too, so this limit is well above that of requests.
    pub(super) fn admit_handshake(&self, proxy: &Proxy, settings: &RouteClients) -> bool {
        let Some((requests, period)) = settings.rate_limit.get() else {
            return true;
        };
        if self.side == Side::Task || self.is_trusted_proxy(settings) {
            return true;
        }

        let per_second = requests * HTTPS_HANDSHAKES_PER_REQUEST_MAX / period.as_secs() as u32;
        let amount = per_second.max(HTTPS_HANDSHAKES_PER_SECOND_MIN);
        let second = Duration::from_secs(1);
        proxy.handshakes.admit(self.address, amount, second).is_ok()
    }
}

impl WarningLimit {
    pub(super) fn allows(&self) -> bool {
        let mut warned_at = self.0.lock();
        let is_due = warned_at.is_none_or(|at| at.elapsed() >= HTTPS_WARNING_INTERVAL);
        if is_due {
            *warned_at = Some(Instant::now());
        }
        is_due
    }
}
