//! Parses requests: arrays of bulk strings and inline commands.
//!
//! The parser keeps its position between reads, so it does not parse the start of a long command
//! again. It checks each length before it allocates memory for it.

use crate::error::OUT_OF_MEMORY;
use crate::limits::{
    ARGUMENT_BYTES, BULK_BYTES_MAX, INLINE_BYTES_MAX, REQUEST_BYTES_MAX, REQUEST_COPIES,
    REQUEST_ITEMS_MAX, SMALL_BYTES, UNAUTHENTICATED_ITEMS_MAX, UNAUTHENTICATED_REQUEST_BYTES_MAX,
};
use crate::memory::Claim;
use crate::number::parse_integer;

/// A command and its arguments.
pub type Request = Vec<Vec<u8>>;

/// An error after which the connection is closed. It contains the text of the error reply, as in
/// Redis.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProtocolError(pub String);

impl ProtocolError {
    fn new(text: &str) -> Self {
        Self(format!("ERR Protocol error: {text}"))
    }
}

/// Splits a stream of bytes into requests.
#[derive(Debug, Default)]
pub struct Parser {
    buffer: Vec<u8>,
    /// The number of bytes in `buffer` that are already parsed.
    at: usize,
    partial: Option<Partial>,
    /// The client has yet to send the password, so only small requests are accepted.
    pub unauthenticated: bool,
}

/// An array whose bulk strings have not all been received.
#[derive(Debug)]
struct Partial {
    items: Request,
    missing: usize,
    bytes: usize,
    bulk_length: Option<usize>,
    claim: Claim,
}

impl Parser {
    /// Takes the buffer out of the parser, with space for `spare` more bytes. Append new data and
    /// return the buffer with [`Self::put_buffer`].
    pub fn take_buffer(&mut self, spare: usize) -> Vec<u8> {
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.drain(..self.at);
        self.at = 0;
        // The buffer of an earlier long command is too large to keep while the client is idle.
        if buffer.is_empty() && buffer.capacity() > 4 * spare {
            buffer = Vec::new();
        }

        buffer.reserve(spare);
        buffer
    }

    pub fn put_buffer(&mut self, buffer: Vec<u8>) {
        self.buffer = buffer;
    }

    /// The number of received bytes that belong to no complete request. In a partly received array,
    /// only the bytes after the last complete element count.
    pub fn unread(&self) -> usize {
        self.buffer.len() - self.at
    }

    /// Returns the next complete request, or `None` if more data is needed.
    pub fn next_request(&mut self) -> Result<Option<Request>, ProtocolError> {
        loop {
            if self.partial.is_some() {
                return self.continue_array();
            }

            match self.buffer.get(self.at) {
                None => return Ok(None),
                Some(b'*') => {
                    let Some(count) = self.array_length()? else {
                        return Ok(None);
                    };
                    if count == 0 {
                        continue;
                    }

                    self.partial = Some(Partial {
                        items: Vec::new(),
                        missing: count,
                        bytes: 0,
                        bulk_length: None,
                        claim: Claim::default(),
                    });
                }
                Some(_) => {
                    let Some(line) = self.line("too big inline request")? else {
                        return Ok(None);
                    };

                    let words = split_words(&line)
                        .ok_or_else(|| ProtocolError::new("unbalanced quotes in request"))?;
                    if !words.is_empty() {
                        return Ok(Some(words));
                    }
                }
            }
        }
    }

    fn array_length(&mut self) -> Result<Option<usize>, ProtocolError> {
        let Some(line) = self.line("too big mbulk count string")? else {
            return Ok(None);
        };

        let invalid = || ProtocolError::new("invalid multibulk length");
        let count = parse_integer(&line[1..]).ok_or_else(invalid)?;
        // A negative count means an empty request. A count that does not fit in `usize` is invalid.
        let count = usize::try_from(count.max(0))
            .ok()
            .filter(|count| *count <= REQUEST_ITEMS_MAX);
        let count = count.ok_or_else(invalid)?;

        if self.unauthenticated && count > UNAUTHENTICATED_ITEMS_MAX {
            return Err(ProtocolError::new("unauthenticated multibulk length"));
        }
        Ok(Some(count))
    }

    fn continue_array(&mut self) -> Result<Option<Request>, ProtocolError> {
        while let Some(partial) = &self.partial {
            if partial.missing == 0 {
                return Ok(self.partial.take().map(|partial| partial.items));
            }

            let length = match partial.bulk_length {
                Some(length) => length,
                None => match self.bulk_length()? {
                    Some(length) => length,
                    None => return Ok(None),
                },
            };

            let end = self.at + length;
            let Some(bulk) = self
                .buffer
                .get(self.at..end + 2)
                .map(|bulk| bulk[..length].to_vec())
            else {
                return Ok(None);
            };

            self.at = end + 2;
            if let Some(partial) = &mut self.partial {
                partial.items.push(bulk);
                partial.missing -= 1;
                partial.bulk_length = None;
            }
        }
        Ok(None)
    }

    fn bulk_length(&mut self) -> Result<Option<usize>, ProtocolError> {
        match self.buffer.get(self.at) {
            None => return Ok(None),
            Some(b'$') => {}
            Some(&other) => {
                let shown = char::from(if other.is_ascii_graphic() {
                    other
                } else {
                    b'?'
                });
                return Err(ProtocolError::new(&format!("expected '$', got '{shown}'")));
            }
        }

        let Some(line) = self.line("too big bulk count string")? else {
            return Ok(None);
        };

        let invalid = || ProtocolError::new("invalid bulk length");
        let length = parse_integer(&line[1..]).and_then(|length| usize::try_from(length).ok());
        let length = length
            .filter(|length| *length <= BULK_BYTES_MAX)
            .ok_or_else(invalid)?;

        if let Some(partial) = &mut self.partial {
            partial.bytes += length + ARGUMENT_BYTES;
            if self.unauthenticated && partial.bytes > UNAUTHENTICATED_REQUEST_BYTES_MAX {
                return Err(ProtocolError::new("unauthenticated bulk length"));
            }
            if partial.bytes > REQUEST_BYTES_MAX + REQUEST_ITEMS_MAX * ARGUMENT_BYTES {
                return Err(invalid());
            }

            if partial.bytes > SMALL_BYTES {
                // The claim grows in steps of `SMALL_BYTES`, because each increase takes time.
                let needed = partial.bytes.next_multiple_of(SMALL_BYTES) * REQUEST_COPIES;
                if !partial.claim.grow_to(needed) {
                    return Err(ProtocolError(OUT_OF_MEMORY.text().to_owned()));
                }
                // Reserving the exact size avoids a buffer of twice the size.
                self.buffer
                    .reserve_exact((self.at + length + 2).saturating_sub(self.buffer.len()));
            }

            partial.bulk_length = Some(length);
        }
        Ok(Some(length))
    }

    /// Takes the next line without its end. A line ends with `\r\n` or `\n`.
    fn line(&mut self, too_long: &str) -> Result<Option<Vec<u8>>, ProtocolError> {
        let limit = if self.unauthenticated {
            UNAUTHENTICATED_REQUEST_BYTES_MAX
        } else {
            INLINE_BYTES_MAX
        };

        let rest = &self.buffer[self.at..];
        let searched = &rest[..rest.len().min(limit)];
        let Some(end) = searched.iter().position(|byte| *byte == b'\n') else {
            return if rest.len() >= limit {
                Err(ProtocolError::new(too_long))
            } else {
                Ok(None)
            };
        };

        let line = rest[..end]
            .strip_suffix(b"\r")
            .unwrap_or(&rest[..end])
            .to_vec();
        self.at += end + 1;
        Ok(Some(line))
    }
}

/// Splits an inline command into words. Returns `None` if a quote is not closed or is followed by
/// text.
pub fn split_words(line: &[u8]) -> Option<Request> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();

    while !rest.is_empty() {
        let (word, after) = word(rest)?;
        words.push(word);
        rest = after.trim_ascii_start();
    }
    Some(words)
}

/// Takes the first word of `rest`. Returns it with the remaining text.
fn word(mut rest: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let mut word = Vec::new();
    loop {
        match rest {
            [] => return Some((word, rest)),
            [byte, ..] if byte.is_ascii_whitespace() => return Some((word, rest)),
            [b'"', after @ ..] => {
                rest = double_quoted(after, &mut word)?;
                return closed(rest).then_some((word, rest));
            }
            [b'\'', after @ ..] => {
                rest = single_quoted(after, &mut word)?;
                return closed(rest).then_some((word, rest));
            }
            [byte, after @ ..] => {
                word.push(*byte);
                rest = after;
            }
        }
    }
}

/// Returns whether a closing quote is followed by a space or by nothing.
fn closed(rest: &[u8]) -> bool {
    rest.first().is_none_or(u8::is_ascii_whitespace)
}

fn double_quoted<'a>(mut rest: &'a [u8], word: &mut Vec<u8>) -> Option<&'a [u8]> {
    loop {
        match rest {
            [b'"', after @ ..] => return Some(after),
            [b'\\', b'x', high, low, after @ ..]
                if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() =>
            {
                word.push(hex_digit(*high) << 4 | hex_digit(*low));
                rest = after;
            }
            [b'\\', escaped, after @ ..] => {
                word.push(match escaped {
                    b'n' => b'\n',
                    b'r' => b'\r',
                    b't' => b'\t',
                    b'b' => 8,
                    b'a' => 7,
                    other => *other,
                });
                rest = after;
            }
            [byte, after @ ..] => {
                word.push(*byte);
                rest = after;
            }
            [] => return None,
        }
    }
}

fn single_quoted<'a>(mut rest: &'a [u8], word: &mut Vec<u8>) -> Option<&'a [u8]> {
    loop {
        match rest {
            [b'\'', after @ ..] => return Some(after),
            [b'\\', b'\'', after @ ..] => {
                word.push(b'\'');
                rest = after;
            }
            [byte, after @ ..] => {
                word.push(*byte);
                rest = after;
            }
            [] => return None,
        }
    }
}

fn hex_digit(digit: u8) -> u8 {
    match digit {
        b'0'..=b'9' => digit - b'0',
        _ => (digit | 0x20) - b'a' + 10,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_requests_need_the_password() {
        let two_arguments = format!("*2\r\n$3000\r\n{}\r\n$3000\r\n", "x".repeat(3000));
        let inline = "x".repeat(5000);

        for start in ["*11\r\n", "*1\r\n$16385\r\n", &two_arguments, &inline] {
            for unauthenticated in [false, true] {
                let mut parser = Parser {
                    unauthenticated,
                    ..Parser::default()
                };
                parser.put_buffer(start.into());
                assert_eq!(parser.next_request().is_err(), unauthenticated, "{start}");
            }
        }
    }

    fn feed(parser: &mut Parser, bytes: &[u8]) {
        let mut buffer = parser.take_buffer(0);
        buffer.extend_from_slice(bytes);
        parser.put_buffer(buffer);
    }

    fn requests(bytes: &[u8]) -> Result<Vec<Request>, ProtocolError> {
        let mut parser = Parser::default();
        feed(&mut parser, bytes);
        let mut all = Vec::new();
        while let Some(request) = parser.next_request()? {
            all.push(request);
        }
        Ok(all)
    }

    fn words(words: &[&str]) -> Request {
        words.iter().map(|word| word.as_bytes().to_vec()).collect()
    }

    const PIPELINE: &[u8] = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n\r\nPING\r\n*0\r\n*-1\r\n*1\r\n$0\r\n\r\nget 'a b' \"\\x41\\n\"\n";

    #[test]
    fn arrays_and_inline_commands_can_be_mixed() {
        let expected = vec![
            words(&["GET", "k"]),
            words(&["PING"]),
            words(&[""]),
            words(&["get", "a b", "A\n"]),
        ];
        assert_eq!(requests(PIPELINE).unwrap(), expected);
    }

    #[test]
    fn requests_can_arrive_one_byte_at_a_time() {
        let mut parser = Parser::default();
        let mut all = Vec::new();
        for byte in PIPELINE {
            feed(&mut parser, &[*byte]);
            while let Some(request) = parser.next_request().unwrap() {
                all.push(request);
            }
        }
        assert_eq!(all, requests(PIPELINE).unwrap());
    }

    #[test]
    fn invalid_requests_return_the_errors_of_redis() {
        let long = vec![b'x'; INLINE_BYTES_MAX + 1];
        let cases: [(&[u8], &str); 11] = [
            (b"*x\r\n", "invalid multibulk length"),
            (b"*1048577\r\n", "invalid multibulk length"),
            (b"*99999999999\r\n", "invalid multibulk length"),
            (b"*99999999999999999999\r\n", "invalid multibulk length"),
            (b"*1\r\n!3\r\n", "expected '$', got '!'"),
            (b"*1\r\n\0", "expected '$', got '?'"),
            (b"*1\r\n$-1\r\n", "invalid bulk length"),
            (b"*1\r\n$x\r\n", "invalid bulk length"),
            (b"*1\r\n$536870913\r\n", "invalid bulk length"),
            (b"get \"x\r\n", "unbalanced quotes in request"),
            (&long, "too big inline request"),
        ];
        for (bytes, text) in cases {
            assert_eq!(requests(bytes), Err(ProtocolError::new(text)), "{text}");
        }
    }

    #[test]
    fn random_input_does_not_panic() {
        let mut state = 0x2545_f491_4f6c_dd1d_u64;
        for _ in 0..2000 {
            let mut bytes = PIPELINE.to_vec();
            for _ in 0..4 {
                state ^= state << 13;
                state ^= state >> 7;
                state ^= state << 17;
                let at = (state as usize) % bytes.len();
                bytes[at] = (state >> 32) as u8;
            }
            let _ = requests(&bytes);
        }
    }
}
