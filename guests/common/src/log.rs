//! Writes log lines to standard output, including access logs in the Common Log Format.

use std::cell::RefCell;
use std::fmt::Display;

thread_local! {
    /// The time of the last access log line, and its text.
    static LAST_TIME: RefCell<(Option<i64>, String)> = const { RefCell::new((None, String::new())) };
}

/// Writes one line. Errors are ignored, so that a service keeps running without its log.
pub fn line(text: impl Display) {
    write(&format!("{text}\n"));
}

/// A request and its response, as the access log shows them.
#[derive(Clone, Copy)]
pub struct Access<'a> {
    pub unix_seconds: i64,
    pub client: Option<&'a str>,
    pub method: &'a str,
    pub path: &'a str,
    pub status: u16,
    pub bytes: usize,
}

/// Writes one access log line in the Common Log Format.
pub fn access(access: Access<'_>) {
    write(&access_line(access));
}

/// The standard library would call the host three times for each line.
#[cfg(target_family = "wasm")]
fn write(text: &str) {
    use wasip2::cli::stdout::{OutputStream, get_stdout};

    /// The most that WASI accepts in one blocking write.
    const WRITE_BYTES_MAX: usize = 4096;
    thread_local!(static STDOUT: OutputStream = get_stdout());

    for chunk in text.as_bytes().chunks(WRITE_BYTES_MAX) {
        let _ = STDOUT.with(|stdout| stdout.blocking_write_and_flush(chunk));
    }
}

#[cfg(not(target_family = "wasm"))]
fn write(text: &str) {
    let _ = std::io::Write::write_all(&mut std::io::stdout(), text.as_bytes());
}

/// This runs for each request, so it does not use the slow `format!`.
fn access_line(access: Access<'_>) -> String {
    let mut line = String::with_capacity(access.path.len() + 128);
    push_printable(&mut line, access.client.unwrap_or("-"));

    line.push_str(" - - [");
    push_time(&mut line, access.unix_seconds);
    line.push_str("] \"");

    push_printable(&mut line, access.method);
    line.push(' ');
    push_printable(&mut line, access.path);
    line.push_str(" HTTP/1.1\" ");

    line.push_str(itoa::Buffer::new().format(access.status));
    line.push(' ');
    line.push_str(itoa::Buffer::new().format(access.bytes));
    line.push('\n');
    line
}

fn push_time(line: &mut String, seconds: i64) {
    LAST_TIME.with_borrow_mut(|(last, text)| {
        if last.replace(seconds) != Some(seconds) {
            *text = common_time(seconds);
        }
        line.push_str(text);
    });
}

/// Formats Unix seconds as `10/Oct/2000:13:55:36 +0000`, always in UTC.
fn common_time(seconds: i64) -> String {
    const MONTHS: [&str; 12] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ];
    const DAY_SECONDS: i64 = 86_400;

    let (year, month, day) = civil(seconds.div_euclid(DAY_SECONDS));
    let month = MONTHS[(month - 1) as usize];

    let second_of_day = seconds.rem_euclid(DAY_SECONDS);
    let hour = second_of_day / 3600;
    let minute = second_of_day / 60 % 60;
    let second = second_of_day % 60;

    format!("{day:02}/{month}/{year}:{hour:02}:{minute:02}:{second:02} +0000")
}

/// Converts days since 1970-01-01 to year, month and day.
///
/// Source: `civil_from_days` in Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms".
fn civil(days: i64) -> (i64, i64, i64) {
    let days = days + 719_468;
    let era = days.div_euclid(146_097);
    let day_of_era = days.rem_euclid(146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);

    // The algorithm counts months from March.
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 {
        month_from_march + 3
    } else {
        month_from_march - 9
    };

    let year = year_of_era + era * 400 + i64::from(month <= 2);
    (year, month, day)
}

/// Escapes quotes and control characters, so that a request cannot forge a log line.
fn push_printable(line: &mut String, text: &str) {
    let is_plain = |byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\'' | b'\\');
    if text.bytes().all(is_plain) {
        line.push_str(text);
    } else {
        line.extend(text.escape_debug());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACCESS: Access<'_> = Access {
        unix_seconds: 971_186_136,
        client: None,
        method: "GET",
        path: "/32",
        status: 200,
        bytes: 32,
    };

    #[test]
    fn access_lines_use_the_common_log_format() {
        let rest = "- - [10/Oct/2000:13:55:36 +0000] \"GET /32 HTTP/1.1\" 200 32\n";
        assert_eq!(access_line(ACCESS), format!("- {rest}"));

        let client = Some("2001:db8::7");
        assert_eq!(
            access_line(Access { client, ..ACCESS }),
            format!("2001:db8::7 {rest}")
        );
    }

    #[test]
    fn times_before_the_epoch_and_on_leap_days_are_correct() {
        assert_eq!(common_time(0), "01/Jan/1970:00:00:00 +0000");
        assert_eq!(common_time(-1), "31/Dec/1969:23:59:59 +0000");
        assert_eq!(common_time(1_709_164_800), "29/Feb/2024:00:00:00 +0000");
    }

    #[test]
    fn a_request_cannot_forge_a_log_line() {
        for (path, logged) in [("/\n", r"/\n"), ("/\"", r#"/\""#), (r"/\", r"/\\")] {
            let line = access_line(Access { path, ..ACCESS });
            assert!(line.contains(&format!("GET {logged} HTTP")), "{line}");
        }
    }

    #[test]
    fn each_line_has_its_own_time() {
        for (unix_seconds, time) in [(0, "00:00:00"), (1, "00:00:01"), (0, "00:00:00")] {
            let line = access_line(Access {
                unix_seconds,
                ..ACCESS
            });
            assert!(line.contains(time), "{line}");
        }
    }
}
