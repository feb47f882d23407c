//! Recognises the requests and responses of HTTP/1 in the bytes of a connection, for `exchanges`.
//!
//! It reads only the first bytes of each message, and skips no body by its length. Client and server take turns, so a
//! request starts with the first bytes after a response has begun, and a response with the first bytes after a
//! request. Bytes that look like neither are the rest of a body.
use http::StatusCode;

/// The start of a response. `#` stands for a digit.
const STATUS_LINE: &[u8] = b"HTTP/1.# ###";
/// The longest registered method is `UPDATEREDIRECTREF`.
pub(super) const METHOD_BYTES_MAX: usize = 17;

#[derive(Debug, Default)]
pub(super) struct Http1 {
    phase: Phase,
    /// Whether a status line has proved the protocol.
    is_proven: bool,
    /// Whether the first bytes of the last request were enough to recognise it.
    is_request_certain: bool,
}

#[derive(Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    /// A request waits. So many bytes of its status line have passed, and these are the last three digits in them.
    Waiting { matched: usize, digits: u16 },
    /// The headers of a response such as `100 Continue` pass.
    Interim { is_line_empty: bool },
}

/// What some bytes mean.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Nothing,
    Request,
    Response(StatusCode),
    OtherProtocol,
}

const WAITING: Phase = Phase::Waiting {
    matched: 0,
    digits: 0,
};

impl Http1 {
    pub(super) fn read_client(&mut self, bytes: &[u8]) -> Step {
        if self.phase != Phase::Idle {
            return Step::Nothing;
        }

        let start = bytes.iter().take(METHOD_BYTES_MAX);
        let method_bytes = start
            .take_while(|c| matches!(c, b'A'..=b'Z' | b'-'))
            .count();
        self.is_request_certain = match &bytes[method_bytes..] {
            _ if method_bytes == 0 => return self.mismatch(),
            [] | [b' '] => false,
            [b' ', b'/' | b'*', ..] => true,
            [b' ', rest @ ..] if rest.starts_with(b"http://") => true,
            _ => return self.mismatch(),
        };
        self.phase = WAITING;
        Step::Request
    }

    pub(super) fn read_server(&mut self, bytes: &[u8]) -> Step {
        for byte in bytes {
            match &mut self.phase {
                Phase::Idle => return self.mismatch(),
                Phase::Interim { is_line_empty } => match byte {
                    b'\n' if *is_line_empty => self.phase = WAITING,
                    b'\r' => {}
                    _ => *is_line_empty = *byte == b'\n',
                },
                Phase::Waiting { matched, digits } => {
                    match STATUS_LINE[*matched] {
                        b'#' if byte.is_ascii_digit() => {
                            *digits = *digits % 100 * 10 + u16::from(byte - b'0');
                        }
                        expected if expected != b'#' && expected == *byte => {}
                        _ => {
                            self.phase = WAITING;
                            return self.mismatch();
                        }
                    }

                    *matched += 1;
                    if *matched == STATUS_LINE.len() {
                        let digits = *digits;
                        match self.end_status(digits) {
                            Step::Nothing => {}
                            step => return step,
                        }
                    }
                }
            }
        }
        Step::Nothing
    }

    /// Whether a request of HTTP waits for its response.
    pub(super) fn is_unanswered(&self) -> bool {
        self.phase != Phase::Idle && self.is_request_certain
    }

    fn end_status(&mut self, digits: u16) -> Step {
        self.phase = Phase::Idle;
        let Ok(status) = StatusCode::from_u16(digits) else {
            return Step::OtherProtocol;
        };

        self.is_proven = true;
        if status.is_informational() && status != StatusCode::SWITCHING_PROTOCOLS {
            self.phase = Phase::Interim {
                is_line_empty: false,
            };
            return Step::Nothing;
        }
        Step::Response(status)
    }

    fn mismatch(&self) -> Step {
        match self.is_proven {
            true => Step::Nothing,
            false => Step::OtherProtocol,
        }
    }
}

/// Returns the method and the path in the start of a request line. The query, and the authority of an absolute URL, can
/// contain passwords.
pub(super) fn method_and_path(line: &[u8]) -> (&[u8], &[u8]) {
    let mut words = line.split(|byte| b" ?#\r\n".contains(byte));
    let method = words.next().unwrap_or_default();
    let target = words.next().unwrap_or_default();

    let start = match target.strip_prefix(b"http://") {
        Some(rest) => rest.iter().position(|c| *c == b'/').map(|at| &rest[at..]),
        None => Some(target).filter(|target| matches!(target, [b'/', ..] | [b'*'])),
    };
    (method, start.unwrap_or(b"/"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_path_has_no_query_and_no_authority() {
        for (line, path) in [
            ("GET /a/b?secret HTTP/1.1\r\n", "/a/b"),
            ("GET /a#secret HTTP/1.1\r\n", "/a"),
            ("GET /a\r\ncookie: secret", "/a"),
            ("GET http://me:secret@host/a?secret HTTP/1.1", "/a"),
            ("GET http://me:secret", "/"),
            ("GET me:secret@host", "/"),
            ("GET * HTTP/1.1", "*"),
        ] {
            let expected = (&b"GET"[..], path.as_bytes());
            assert_eq!(method_and_path(line.as_bytes()), expected, "{line}");
        }
    }

    proptest! {
        #[test]
        fn a_status_is_found_however_the_response_is_split(status in 200..1000_u16, size in 1..80_usize) {
            let mut http = Http1::default();
            prop_assert_eq!(http.read_client(b"PUT / HTTP/1.1\r\n"), Step::Request);

            let response = format!("HTTP/1.1 100 Continue\r\na: b\r\n\r\nHTTP/1.0 {status} \r\n\r\nHTTP/1.1 500 ");
            let steps = response.as_bytes().chunks(size).map(|bytes| http.read_server(bytes));
            let steps = Vec::from_iter(steps.filter(|step| *step != Step::Nothing));
            prop_assert_eq!(steps, [Step::Response(StatusCode::from_u16(status).unwrap())]);
        }

        #[test]
        fn any_bytes_give_at_most_one_response_for_each_request(
            pieces in prop::collection::vec((any::<bool>(), "(GET /|HTTP/1\\.1 [0-9]{0,4}|\r?\n|.){0,3}"), 0..20),
        ) {
            let (mut http, mut open) = (Http1::default(), 0);
            for (is_client, text) in pieces {
                let step = match is_client {
                    true => http.read_client(text.as_bytes()),
                    false => http.read_server(text.as_bytes()),
                };
                match step {
                    Step::Request => open += 1,
                    Step::Response(_) => open -= 1,
                    Step::OtherProtocol => break,
                    Step::Nothing => {}
                }
                prop_assert!((0..=1).contains(&open));
            }
        }
    }
}
