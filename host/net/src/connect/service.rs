//! Connections to a service: tries its backends, and waits if none is ready yet.
use std::collections::HashSet;

use minicloud_core::id::ServiceId;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{Lease, Request};
use crate::connection::Connection;
use crate::error::NetError;
use crate::limits;
use crate::route_table::Group;
use crate::switch::Switch;

/// A round of attempts to connect to the backends of a service.
#[derive(Clone, Copy)]
enum Round {
    /// Tries every backend.
    First,
    /// Tries at most [`limits::BACKENDS_PER_RETRY_MAX`] backends.
    Retry,
}

impl Switch {
    /// The connection counts as load of its backend.
    pub(super) async fn connect_service(
        &self,
        request: &Request<'_>,
        service: ServiceId,
    ) -> Result<Connection, NetError> {
        let (mut connection, lease) = self.connect_backend(request, service).await?;
        connection.hold(lease.count);
        Ok(connection)
    }

    /// Tries the backends of a service until one accepts the connection, for at most
    /// [`limits::CONNECT_READY_WAIT`], or [`limits::REPLACEMENT_WAIT`] if its last task has just gone.
    pub(super) async fn connect_backend(
        &self,
        request: &Request<'_>,
        service: ServiceId,
    ) -> Result<(Connection, Lease), NetError> {
        let start = Instant::now();
        let mut deadline = start;
        let mut round = Round::First;
        let mut refused = false;
        loop {
            // Enabled before the backends are tried, so that no change is missed in between.
            let changed = self.changed().notified();
            tokio::pin!(changed);
            changed.as_mut().enable();

            let group = self
                .routes()
                .group(request.network, service)
                .cloned()
                .ok_or(NetError::Refused)?;
            deadline = deadline.max(group.ready_deadline(start));
            let error = match self.try_backends(&group, request, round, deadline).await {
                Ok(connected) => return Ok(connected),
                Err(error) => error,
            };
            refused |= error != NetError::TimedOut;

            let now = Instant::now();
            let nothing_to_wait_for = group.candidates.is_empty() && !group.expects_tasks;
            if nothing_to_wait_for || now >= deadline {
                self.count_unaccepted(Some(service), request.port);

                // The deadline can cut the last round short. If the service refused in an earlier
                // round, a timeout in the last one does not mean that it is silent.
                return Err(if refused { NetError::Refused } else { error });
            }

            // Wait for a change or for the poll interval, but never less than the shortest time
            // between two rounds.
            let _ = timeout_at(deadline.min(now + limits::READY_POLL_INTERVAL), changed).await;
            sleep_until(deadline.min(now + limits::ROUND_INTERVAL_MIN)).await;
            round = Round::Retry;
        }
    }

    async fn try_backends(
        &self,
        group: &Group,
        request: &Request<'_>,
        round: Round,
        deadline: Instant,
    ) -> Result<(Connection, Lease), NetError> {
        let backends = group.candidates.len();
        let (tries, mut chosen) = match round {
            Round::First => (backends, request.chosen),
            Round::Retry => (backends.min(limits::BACKENDS_PER_RETRY_MAX), None),
        };

        let mut tried = HashSet::new();
        // Also contains the backends on nodes that did not answer. Each of them would cost another timeout.
        let mut unpromising = HashSet::new();
        let mut timed_out = 0;
        while tried.len() < tries {
            let chosen = chosen.take().and_then(|task| group.choose_task(task));
            let chosen = chosen.or_else(|| group.choose(&unpromising));
            let Some((index, count)) = chosen.or_else(|| group.choose(&tried)) else {
                break;
            };
            tried.insert(index);

            let candidate = &group.candidates[index];
            let mut header = request.header(candidate.task, candidate.ip);
            if request.follows_http_port
                && let Some(port) = candidate.old_http_port
            {
                header.destination.set_port(port);
            }

            let opened = if candidate.node == self.node() {
                self.open_local(header, request)
            } else {
                let mut time_limit = deadline.saturating_duration_since(Instant::now());
                if tried.len() < group.candidates.len() {
                    time_limit = time_limit.min(limits::BACKEND_TIMEOUT);
                }
                self.open_remote(candidate.node, header, &request.first, time_limit)
                    .await
            };

            match opened {
                Ok(connection) => {
                    let (task, node) = (candidate.task, candidate.node);
                    return Ok((connection, Lease { task, node, count }));
                }
                Err(NetError::TimedOut) => {
                    timed_out += 1;
                    unpromising.extend(group.on_node(candidate.node));
                }
                Err(_) => {
                    unpromising.insert(index);
                }
            }
        }

        // The attempt counts as timed out only if every backend timed out. Any other errors mean
        // that the service refuses the connection.
        if timed_out > 0 && timed_out == tried.len() {
            Err(NetError::TimedOut)
        } else {
            Err(NetError::Refused)
        }
    }
}
