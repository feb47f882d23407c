//! Answers a client whose writes have run, but do not fit in the append-only file. Pure.
//!
//! Such writes cannot be undone, and their replies would promise that they are saved.

use crate::engine::{Engine, Output};
use crate::error::CommandError;
use crate::reply::{Protocol, Reply};
use crate::session::ClientId;

impl Engine {
    /// Turns the replies of an output into errors. Does nothing and returns `false` if the file can be written.
    pub fn refuse_output(&mut self, client: ClientId, output: &mut Output) -> bool {
        let Some(reason) = &self.write_error else {
            return false;
        };
        let error = Reply::Error(CommandError::new(format!(
            "MISCONF The last writes are only in memory until the AOF file can be written: {reason}"
        )));
        output.bytes = replace_replies(&output.bytes, &error);

        // Its next reads need not wait.
        if self.own_positions.get(&client) <= Some(&output.position) {
            self.own_positions.remove(&client);
        }
        true
    }
}

/// The messages of subscriptions in RESP3 stay, because they answer no request.
fn replace_replies(mut encoded: &[u8], error: &Reply) -> Vec<u8> {
    let mut replaced = Vec::new();
    while let Some((first, rest)) =
        first_length(encoded).and_then(|at| encoded.split_at_checked(at))
    {
        match first[0] {
            b'>' => replaced.extend_from_slice(first),
            _ => error.encode(&mut replaced, Protocol::Resp2),
        }
        encoded = rest;
    }
    replaced
}

/// The length of the first reply, with its elements.
fn first_length(encoded: &[u8]) -> Option<usize> {
    let (mut length, mut missing) = (0, 1_usize);
    while missing > 0 {
        let rest = encoded.get(length..)?;
        let line = &rest[..rest.iter().position(|byte| *byte == b'\n')?];
        let (kind, text) = line.split_first()?;
        let count = str::from_utf8(text)
            .ok()
            .and_then(|text| text.trim_end().parse::<usize>().ok());

        (length, missing) = (length + line.len() + 1, missing - 1);
        match (kind, count) {
            (b'$' | b'=', Some(bytes)) => length += bytes + 2,
            (b'*' | b'~' | b'>', Some(items)) => missing += items,
            (b'%', Some(pairs)) => missing += 2 * pairs,
            _ => {}
        }
    }
    Some(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reply_becomes_one_error() {
        let nested = Reply::Array(vec![
            Reply::bulk("a\r\n+b"),
            Reply::NullArray,
            Reply::Integer(3),
        ]);
        let replies = Reply::Many(vec![
            Reply::Ok,
            Reply::Null,
            Reply::Verbatim("\n\n".to_owned()),
            Reply::Map(vec![(Reply::Double(0.5), nested)]),
            Reply::Set(Vec::new()),
        ]);
        let error = Reply::Error(CommandError::new("NO"));

        for (protocol, message) in [(Protocol::Resp2, ""), (Protocol::Resp3, ">1\r\n:1\r\n")] {
            let mut encoded = Vec::from(message);
            replies.encode(&mut encoded, protocol);
            let expected = message.to_owned() + &"-NO\r\n".repeat(5);
            assert_eq!(replace_replies(&encoded, &error), expected.as_bytes());
        }
    }
}
