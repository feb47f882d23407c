//! Compares the validity of a certificate with a clock, and explains a mismatch.
//!
//! Nodes renew their certificates long before these expire. A certificate that is not valid therefore
//! usually means that a clock is wrong, or was wrong when the certificate was signed.
use std::time::{Duration, UNIX_EPOCH};

use minicloud_core::time::Timestamp;

use crate::limits::CERTIFICATE_BACKDATE;

/// The last time that has a year of four digits.
const TIME_MAX: Timestamp = Timestamp(253_402_300_799_000);

/// A certificate that is not valid at the time `now`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Untimely {
    now: Timestamp,
    /// The closest time at which the certificate is valid.
    pub valid_at: Timestamp,
}

impl Untimely {
    /// Returns `None` if a certificate with this validity is valid.
    pub fn check(not_before: Timestamp, not_after: Timestamp, now: Timestamp) -> Option<Untimely> {
        let valid_at = now.max(not_before).min(not_after);
        (valid_at != now).then_some(Untimely { now, valid_at })
    }

    /// If not, the certificate is not valid yet.
    pub fn has_expired(self) -> bool {
        self.valid_at < self.now
    }

    /// Returns a message for users. `owner` has the certificate, and `machine` has the clock.
    pub fn explain(self, owner: &str, machine: &str) -> String {
        let time = UNIX_EPOCH + Duration::from_millis(self.now.min(TIME_MAX).0);
        let time = httpdate::fmt_http_date(time);
        let distance = self.now.distance(self.valid_at);

        let cause = if self.has_expired() {
            let age = rounded(distance);
            format!("expired {age} ago by the clock of {machine}, which shows {time}")
        } else {
            let difference = rounded(distance + CERTIFICATE_BACKDATE);
            format!(
                "is not valid yet: the clock that signed it was {difference} or more ahead of the clock of {machine}, which shows {time}"
            )
        };
        format!(
            "the certificate of {owner} {cause}; compare 'date -u' on the nodes, and correct a wrong clock, for example with 'timedatectl set-ntp true'"
        )
    }
}

/// Returns a message for users if `error` says that the certificate of a server outside the cluster has
/// expired or is not valid yet. HTTP clients pass the errors of rustls on only as text.
pub fn explain_untimely_server(error: &str) -> Option<String> {
    let (before, after) = error.split_once(" seconds ")?;
    let (cause, seconds) = before.rsplit_once('(')?;
    let distance = rounded(Duration::from_secs(seconds.parse().ok()?));

    let fault = if cause.contains("certificate expired") && after.starts_with("ago") {
        format!("expired {distance} ago")
    } else if cause.contains("certificate not valid yet") {
        format!("becomes valid in {distance}")
    } else {
        return None;
    };
    Some(format!(
        "its certificate {fault} by the clock of this machine; check 'date -u', and correct the clock if it is wrong"
    ))
}

/// Formats a duration in the largest unit that fits at least twice.
fn rounded(duration: Duration) -> String {
    const UNITS: [(u64, &str); 4] = [
        (365 * 24 * 3600, "years"),
        (24 * 3600, "days"),
        (3600, "hours"),
        (60, "minutes"),
    ];

    let seconds = duration.as_secs();
    for (unit, name) in UNITS {
        if seconds >= 2 * unit {
            return format!("{} {name}", (seconds + unit / 2) / unit);
        }
    }
    format!("{seconds} s")
}

#[cfg(test)]
mod tests {
    use super::super::tests::NOW;
    use super::*;
    use crate::limits::CERTIFICATE_LIFE;

    const DAY: Duration = Duration::from_secs(24 * 3600);

    #[test]
    fn the_error_for_a_server_names_the_clock_and_the_difference() {
        use rustls::CertificateError::{ExpiredContext, NotValidYetContext, UnknownIssuer};

        let day = |number| rustls::pki_types::UnixTime::since_unix_epoch(DAY * number);
        let explain =
            |error| explain_untimely_server(&rustls::Error::InvalidCertificate(error).to_string());

        let expired = explain(ExpiredContext {
            time: day(9),
            not_after: day(6),
        })
        .unwrap();
        assert!(
            expired.contains("expired 3 days ago by the clock"),
            "{expired}"
        );
        let early = explain(NotValidYetContext {
            time: day(1),
            not_before: day(6),
        })
        .unwrap();
        assert!(early.contains("valid in 5 days by the clock"), "{early}");
        assert_eq!(explain(UnknownIssuer), None);
    }

    fn explained(now: Timestamp) -> Option<String> {
        let untimely = Untimely::check(NOW - CERTIFICATE_BACKDATE, NOW + CERTIFICATE_LIFE, now)?;
        Some(untimely.explain("n7", "this machine"))
    }

    #[test]
    fn the_message_names_the_clock_and_the_difference() {
        assert_eq!(explained(NOW - CERTIFICATE_BACKDATE), None);
        assert_eq!(explained(NOW + CERTIFICATE_LIFE), None);

        for (now, expected) in [
            (
                NOW - DAY + Duration::from_secs(5),
                "was 24 hours or more ahead of the clock of this machine",
            ),
            (Timestamp(0), "57 years or more ahead"),
            (Timestamp(0), "shows Thu, 01 Jan 1970 00:00:00 GMT"),
            (NOW + DAY * 100, "n7 expired 10 days ago by the clock"),
            (Timestamp(u64::MAX), "31 Dec 9999"),
        ] {
            let message = explained(now).unwrap();
            assert!(message.contains(expected), "{message}");
        }
    }
}
