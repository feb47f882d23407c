//! Commands that take elements from the first of several keys, or that wait for an element.
//!
//! A command that finds nothing asks the engine to wait, and returns the reply that applies inside
//! a transaction. See [`crate::blocking`].

use crate::blocking::Wait;
use crate::command::{Call, Effect, Outcome};
use crate::commands::lists::{self, Side};
use crate::commands::zsets::{self, Extreme};
use crate::error::{CommandError, NO_KEYS, SYNTAX};
use crate::number::{parse_float, parse_positive};
use crate::reply::Reply;
use std::ops::Range;

/// The end of a value from which elements are taken.
#[derive(Debug, Clone, Copy)]
enum Source {
    List(Side),
    SortedSet(Extreme),
}

/// What a command takes.
struct Pop {
    /// The positions of the keys among the words.
    keys: Range<usize>,
    source: Source,
    /// Without a count, the reply is a flat array with one element.
    count: Option<usize>,
}

/// `BLPOP key [key ...] timeout`
pub fn blpop(call: &mut Call) -> Outcome {
    pop_one(call, Source::List(Side::Left))
}

/// `BRPOP key [key ...] timeout`
pub fn brpop(call: &mut Call) -> Outcome {
    pop_one(call, Source::List(Side::Right))
}

/// `BZPOPMIN key [key ...] timeout`
pub fn bzpopmin(call: &mut Call) -> Outcome {
    pop_one(call, Source::SortedSet(Extreme::Min))
}

/// `BZPOPMAX key [key ...] timeout`
pub fn bzpopmax(call: &mut Call) -> Outcome {
    pop_one(call, Source::SortedSet(Extreme::Max))
}

/// `LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count]`
pub fn lmpop(call: &mut Call) -> Outcome {
    Pop::parse(call, 1, Source::list)?.run(call)
}

/// `BLMPOP timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]`
pub fn blmpop(call: &mut Call) -> Outcome {
    Pop::parse(call, 2, Source::list)?.run_or_wait(call, 1)
}

/// `ZMPOP numkeys key [key ...] MIN|MAX [COUNT count]`
pub fn zmpop(call: &mut Call) -> Outcome {
    Pop::parse(call, 1, Source::sorted_set)?.run(call)
}

/// `BZMPOP timeout numkeys key [key ...] MIN|MAX [COUNT count]`
pub fn bzmpop(call: &mut Call) -> Outcome {
    Pop::parse(call, 2, Source::sorted_set)?.run_or_wait(call, 1)
}

/// `BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout`
pub fn blmove(call: &mut Call) -> Outcome {
    move_or_wait(call, Side::parse(call.arg(3))?, Side::parse(call.arg(4))?)
}

/// `BRPOPLPUSH source destination timeout`
pub fn brpoplpush(call: &mut Call) -> Outcome {
    move_or_wait(call, Side::Right, Side::Left)
}

fn move_or_wait(call: &mut Call, from: Side, to: Side) -> Outcome {
    let deadline_ms = deadline_ms(call, call.args.len() - 1)?;

    let reply = lists::move_element(call, from, to)?;
    if matches!(reply, Reply::Null) {
        call.effect = Effect::Wait(Wait {
            keys: 1..2,
            type_name: "list",
            deadline_ms,
        });
    }
    Ok(reply)
}

fn pop_one(call: &mut Call, source: Source) -> Outcome {
    let last = call.args.len() - 1;
    let pop = Pop {
        keys: 1..last,
        source,
        count: None,
    };
    pop.run_or_wait(call, last)
}

impl Source {
    fn list(word: &[u8]) -> Result<Self, CommandError> {
        Side::parse(word).map(Self::List)
    }

    fn sorted_set(word: &[u8]) -> Result<Self, CommandError> {
        match word.to_ascii_uppercase().as_slice() {
            b"MIN" => Ok(Self::SortedSet(Extreme::Min)),
            b"MAX" => Ok(Self::SortedSet(Extreme::Max)),
            _ => Err(SYNTAX),
        }
    }
}

impl Pop {
    /// Parses the words from `numkeys` on, which has the position `at`.
    fn parse(
        call: &Call,
        at: usize,
        source: fn(&[u8]) -> Result<Source, CommandError>,
    ) -> Result<Self, CommandError> {
        let keys = parse_positive(call.arg(at)).ok_or(NO_KEYS)?;
        let keys = at + 1..keys.saturating_add(at + 1);
        let source = source(call.args.get(keys.end).ok_or(SYNTAX)?)?;

        let count = match call.rest(keys.end + 1) {
            [] => 1,
            [name, count] if name.eq_ignore_ascii_case(b"COUNT") => parse_positive(count)
                .ok_or(CommandError::fixed("ERR count should be greater than 0"))?,
            _ => return Err(SYNTAX),
        };
        Ok(Self {
            keys,
            source,
            count: Some(count),
        })
    }

    fn run(&self, call: &mut Call) -> Outcome {
        let keys = &call.args[self.keys.clone()];
        let Some(key) = keys.iter().find(|key| call.keys.contains(key)) else {
            return Ok(Reply::NullArray);
        };

        let count = self.count.unwrap_or(1);
        let taken = match self.source {
            Source::List(side) => lists::take(call, key, side, count)?.unwrap_or_default(),
            Source::SortedSet(extreme) => {
                let pairs = zsets::take(call, key, extreme, count)?;
                let nested = |(member, score)| Reply::Array(vec![member, score]);
                match self.count {
                    Some(_) => pairs.into_iter().map(nested).collect(),
                    None => zsets::flat(pairs),
                }
            }
        };

        let mut reply = vec![Reply::bulk(key)];
        match self.count {
            Some(_) => reply.push(Reply::Array(taken)),
            None => reply.extend(taken),
        }
        Ok(Reply::Array(reply))
    }

    fn run_or_wait(self, call: &mut Call, timeout_at: usize) -> Outcome {
        let deadline_ms = deadline_ms(call, timeout_at)?;

        let reply = self.run(call)?;
        if matches!(reply, Reply::NullArray) {
            // The server keeps copies of the keys while the client waits.
            call.check_room(call.args.iter().map(Vec::len))?;
            let type_name = match self.source {
                Source::List(_) => "list",
                Source::SortedSet(_) => "zset",
            };
            call.effect = Effect::Wait(Wait {
                keys: self.keys,
                type_name,
                deadline_ms,
            });
        }
        Ok(reply)
    }
}

/// Converts a timeout in seconds to Unix milliseconds. A timeout of 0 never expires.
fn deadline_ms(call: &Call, at: usize) -> Result<Option<u64>, CommandError> {
    let invalid = CommandError::fixed("ERR timeout is not a float or out of range");
    let timeout_ms = (parse_float(call.arg(at)).ok_or(invalid)? * 1000.0).ceil();
    if timeout_ms < 0.0 {
        return Err(CommandError::fixed("ERR timeout is negative"));
    }

    let deadline_ms = call.now_ms.saturating_add(timeout_ms as u64);
    if i64::try_from(deadline_ms).is_err() {
        return Err(CommandError::fixed("ERR timeout is out of range"));
    }
    Ok((timeout_ms > 0.0).then_some(deadline_ms))
}
