//! Puts a [`ServiceChange`] into a request, and reads it from there.
//!
//! The released requests have a field for each older setting. This is the only code that uses these
//! fields, and its list does not grow: newer settings are inside `settings`.
use minicloud_core::spec::ServiceChange;

use super::{CreateService, UpdateService};

/// Copies the fields that the change and both requests have.
macro_rules! copy {
    ($from:ident, $to:ident) => {
        $to.hostname.clone_from(&$from.hostname);
        $to.limit_memory_bytes.clone_from(&$from.limit_memory_bytes);
        $to.limit_cpu_millis.clone_from(&$from.limit_cpu_millis);
        $to.reserve_memory_bytes
            .clone_from(&$from.reserve_memory_bytes);
        $to.reserve_cpu_millis.clone_from(&$from.reserve_cpu_millis);
        $to.concurrency.clone_from(&$from.concurrency);
        $to.request_timeout_ms.clone_from(&$from.request_timeout_ms);
        $to.http_port.clone_from(&$from.http_port);
        $to.replicas_max_per_node
            .clone_from(&$from.replicas_max_per_node);
        $to.stop_grace_ms.clone_from(&$from.stop_grace_ms);
        $to.health.clone_from(&$from.health);
        $to.egress.clone_from(&$from.egress);
        $to.restart.clone_from(&$from.restart);
        $to.update.clone_from(&$from.update);
        $to.rollback.clone_from(&$from.rollback);
        $to.settings.clone_from(&$from.settings);
    };
}

impl CreateService {
    pub fn with_change(mut self, change: &ServiceChange) -> Self {
        copy!(change, self);
        self
    }

    pub fn change(&self) -> ServiceChange {
        let mut change = ServiceChange::default();
        copy!(self, change);
        change
    }
}

impl UpdateService {
    pub fn with_change(mut self, change: &ServiceChange) -> Self {
        copy!(change, self);
        self
    }

    pub fn change(&self) -> ServiceChange {
        let mut change = ServiceChange::default();
        copy!(self, change);
        change
    }
}
