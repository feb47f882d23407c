//! Explains the errors of a bucket in one line.
use std::io;

use minicloud_node_transport::identity::explain_untimely_server;
use object_store::Error;

/// The error code of S3 for a request whose signature has a wrong time.
const CLOCK_SKEW_CODE: &str = "RequestTimeTooSkewed";

/// Shortens an error of the object store. The original repeats each cause, and contains the whole
/// response.
pub fn explain(error: io::Error) -> io::Error {
    let store_error = error.get_ref().and_then(|inner| inner.downcast_ref());
    let missing = || {
        io::Error::new(
            io::ErrorKind::NotFound,
            "the bucket or the object does not exist",
        )
    };
    match store_error {
        // A list has no error of its own for this.
        Some(Error::Generic { .. }) if error.to_string().contains("<Code>NoSuchBucket") => {
            missing()
        }
        Some(Error::NotFound { .. }) => missing(),
        Some(Error::PermissionDenied { .. }) if error.to_string().contains(CLOCK_SKEW_CODE) => {
            io::Error::other(
                "the server refuses the request, because its clock differs from that of this machine by more than 15 minutes; check 'date -u', and correct the clock",
            )
        }
        Some(Error::PermissionDenied { .. } | Error::Unauthenticated { .. }) => io::Error::new(
            io::ErrorKind::PermissionDenied,
            "access denied; check the credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in the AWS profile",
        ),
        _ => {
            let mut cause: &dyn std::error::Error = &error;
            while let Some(next) = cause.source() {
                cause = next;
            }
            let text = cause.to_string();
            let text = explain_untimely_server(&text).unwrap_or(text);
            let end = text.find(": <").unwrap_or(text.len());
            io::Error::other(&text[..end])
        }
    }
}

pub(super) fn explained(error: Error) -> io::Error {
    explain(io::Error::other(error))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::CertificateError::ExpiredContext;
    use rustls::pki_types::UnixTime;

    use super::*;

    fn line(error: Error) -> String {
        explain(io::Error::other(error)).to_string()
    }

    #[test]
    fn errors_that_a_wrong_clock_causes_name_it() {
        let day = |number: u64| UnixTime::since_unix_epoch(Duration::from_secs(number * 86_400));
        let expired = rustls::Error::InvalidCertificate(ExpiredContext {
            time: day(9),
            not_after: day(6),
        });
        let error = line(Error::Generic {
            store: "S3",
            source: io::Error::other(expired).into(),
        });
        assert!(error.contains("3 days ago by the clock"), "{error}");

        let denied = |code: &str| {
            line(Error::PermissionDenied {
                path: "backup".into(),
                source: format!("403 Forbidden: <Code>{code}</Code>").into(),
            })
        };
        assert!(denied(CLOCK_SKEW_CODE).contains("correct the clock"));
        assert!(denied("AccessDenied").contains("check the credentials"));
    }
}
