//! Failed attempts to get a certificate, and the delay before the next attempt.
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Certificate;
use crate::limits::{
    ACME_OUTAGES_PER_ORDER_MAX, ACME_RETRY_AFTER_MAX, CERTIFICATE_OUTAGE_DELAYS_S,
    CERTIFICATE_REASON_CHARS_MAX, CERTIFICATE_REFUSAL_DELAYS_S,
};
use crate::time::Timestamp;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// One line for the user.
    pub reason: String,
    /// The numbers of failures since the last success.
    pub refusals: u32,
    pub outages: u32,
    pub retry_at: Timestamp,
    /// Whether the server has asked for the delay.
    pub is_rate_limit: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The server or the cluster did not answer. The order can continue later.
    Outage,
    /// The server asks for no requests during this time.
    RateLimit(Duration),
    /// The server has rejected the order.
    Refusal,
    /// The server could not validate the challenge.
    Validation,
}

impl Certificate {
    /// Records a failed attempt. The certificate that was issued earlier stays.
    pub fn fail(&mut self, cause: Cause, reason: &str, now: Timestamp) {
        let failure = self.failure.get_or_insert_default();
        let characters = reason.chars().take(CERTIFICATE_REASON_CHARS_MAX);
        failure.reason = characters
            .map(|c| if c.is_control() { ' ' } else { c })
            .collect();
        failure.is_rate_limit = matches!(cause, Cause::RateLimit(_));

        let delay = match cause {
            Cause::Outage => next_delay(&mut failure.outages, CERTIFICATE_OUTAGE_DELAYS_S),
            Cause::RateLimit(asked) => {
                let backoff = next_delay(&mut failure.outages, CERTIFICATE_OUTAGE_DELAYS_S);
                asked.min(ACME_RETRY_AFTER_MAX).max(backoff)
            }
            Cause::Refusal | Cause::Validation => {
                next_delay(&mut failure.refusals, CERTIFICATE_REFUSAL_DELAYS_S)
            }
        };
        failure.retry_at = now + delay;

        let is_stuck =
            cause == Cause::Outage && failure.outages.is_multiple_of(ACME_OUTAGES_PER_ORDER_MAX);
        if is_stuck || matches!(cause, Cause::Refusal | Cause::Validation) {
            self.order = None;
        }
        // The server may reach only one of the ports 80 and 443.
        if cause == Cause::Validation {
            self.challenge_kind = self.challenge_kind.other();
        }
    }
}

/// Counts a failure and returns its delay. The last delay repeats.
fn next_delay(count: &mut u32, delays_s: &[u64]) -> Duration {
    let delay_s = delays_s[(*count as usize).min(delays_s.len() - 1)];
    *count = count.saturating_add(1);
    Duration::from_secs(delay_s)
}
