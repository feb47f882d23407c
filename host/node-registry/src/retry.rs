//! Decides whether and when a request to a registry is sent again.
//!
//! A request is repeated if the registry or its token server is busy or fails, or if the connection
//! breaks. It is not repeated after a timeout, because the user has waited long enough by then.
use std::time::{Duration, SystemTime};

use http::HeaderMap;
use http::header::{DATE, RETRY_AFTER};
use minicloud_node_base::backoff::Backoff;
use tokio::time::sleep;
use tracing::debug;

use super::{OciError, Remote};
use crate::limits::{
    REGISTRY_PAUSE_REPORTED_MIN, REGISTRY_PAUSES_MAX, REGISTRY_RETRY_DELAY, REGISTRY_TRIES_MAX,
};

/// The result of an attempt that failed.
#[derive(Debug)]
pub(crate) struct Failure {
    pub error: OciError,
    /// The shortest pause before another attempt, or `None` if there must be none.
    pub retry_after: Option<Duration>,
}

impl From<OciError> for Failure {
    fn from(error: OciError) -> Failure {
        Failure {
            error,
            retry_after: None,
        }
    }
}

/// The attempts and the time for pauses that one request has left.
pub(crate) struct Retry {
    backoff: Backoff,
    failures: u32,
    pauses_left: Duration,
}

impl Retry {
    pub(crate) fn new(pauses_max: Duration) -> Retry {
        Retry {
            backoff: Backoff::new(REGISTRY_RETRY_DELAY, REGISTRY_PAUSES_MAX),
            failures: 0,
            pauses_left: pauses_max,
        }
    }

    /// Restores the attempts, because a transfer got further than before. The time for pauses is
    /// not restored, so the retries remain limited.
    pub(crate) fn progressed(&mut self) {
        self.backoff.reset();
        self.failures = 0;
    }

    /// Returns the pause before the next attempt, or `None` if there is no further attempt.
    fn next(&mut self, failure: &Failure) -> Option<Duration> {
        let pause = failure.retry_after?.max(self.backoff.next_delay());
        self.failures += 1;
        self.pauses_left = self.pauses_left.checked_sub(pause)?;
        (self.failures < REGISTRY_TRIES_MAX).then_some(pause)
    }
}

impl Remote {
    /// Calls `attempt` until it succeeds or `retry` allows no further attempt.
    pub(super) async fn repeat<T, F>(
        &self,
        mut retry: Retry,
        attempt: impl Fn() -> F,
    ) -> Result<T, OciError>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        loop {
            match attempt().await {
                Ok(result) => return Ok(result),
                Err(failure) => self.pause(&mut retry, failure).await?,
            }
        }
    }

    /// Waits for the next attempt. Returns the error for the user if there is none.
    pub(super) async fn pause(&self, retry: &mut Retry, failure: Failure) -> Result<(), OciError> {
        let Some(pause) = retry.next(&failure) else {
            return Err(final_error(failure));
        };

        debug!(error = %failure.error, ?pause, "repeating a request to a registry");
        if pause >= REGISTRY_PAUSE_REPORTED_MIN {
            let (error, seconds) = (failure.error, pause.as_secs());
            (self.report_pause)(format!("{error}; trying again in {seconds} s"));
        }
        sleep(pause).await;
        Ok(())
    }
}

/// Adds the pause that the server asks for to the error.
fn final_error(mut failure: Failure) -> OciError {
    if let OciError::Unreachable { reason, .. } = &mut failure.error
        && let Some(pause) = failure.retry_after.filter(|pause| !pause.is_zero())
    {
        reason.push_str(&format!("; try again in {} s", pause.as_secs()));
    }
    failure.error
}

/// Returns the pause that an answer asks for, or zero: RFC 9110, section 10.2.3.
///
/// A date is compared with the server's own time if possible, because the clocks can differ.
pub(crate) fn retry_after(headers: &HeaderMap, now: SystemTime) -> Duration {
    let text = |name| Some(headers.get(name)?.to_str().ok()?.trim());
    let date = |name| httpdate::parse_http_date(text(name)?).ok();

    if let Some(seconds) = text(RETRY_AFTER).and_then(|text| text.parse().ok()) {
        return Duration::from_secs(seconds);
    }
    let now = date(DATE).unwrap_or(now);
    let pause = date(RETRY_AFTER).and_then(|then| then.duration_since(now).ok());
    pause.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy(seconds: u64) -> Failure {
        Failure {
            error: OciError::silent("r.io/a"),
            retry_after: Some(Duration::from_secs(seconds)),
        }
    }

    fn pauses_ms(failure: &Failure) -> Vec<u128> {
        let mut retry = Retry::new(REGISTRY_PAUSES_MAX);
        let pauses = std::iter::from_fn(|| retry.next(failure));
        pauses.map(|pause| pause.as_millis()).collect()
    }

    #[test]
    fn pauses_grow_and_are_never_shorter_than_the_server_asks() {
        assert_eq!(pauses_ms(&busy(0)), [500, 1_000, 2_000, 4_000]);
        assert_eq!(pauses_ms(&busy(3)), [3_000, 3_000, 3_000, 4_000]);
        assert_eq!(pauses_ms(&busy(25)), [25_000, 25_000]);
        assert!(pauses_ms(&busy(u64::MAX)).is_empty());
        assert!(pauses_ms(&OciError::silent("r.io/a").into()).is_empty());
    }

    #[test]
    fn progress_does_not_allow_endless_attempts() {
        let mut retry = Retry::new(REGISTRY_PAUSES_MAX);
        let pauses = std::iter::from_fn(|| {
            retry.progressed();
            retry.next(&busy(0))
        });
        assert_eq!(pauses.take(1_000).count(), 120);
    }

    #[test]
    fn retry_after_is_a_number_or_a_date() {
        let now = httpdate::parse_http_date("Mon, 01 Jun 2026 10:00:00 GMT").unwrap();
        let later = "Mon, 01 Jun 2026 10:00:30 GMT";

        for (value, date, seconds) in [
            ("7", "", 7),
            (later, "", 30),
            (later, "Mon, 01 Jun 2026 10:00:28 GMT", 2),
            (later, "Mon, 01 Jun 2026 11:00:00 GMT", 0),
            ("-1", "", 0),
            ("soon", "", 0),
        ] {
            let headers = [(RETRY_AFTER, value), (DATE, date)];
            let headers = headers.map(|(name, value)| (name, value.parse().unwrap()));
            let pause = retry_after(&headers.into_iter().collect(), now);
            assert_eq!(pause.as_secs(), seconds, "{value}, {date}");
        }
    }
}
