//! Commands that iterate with a cursor.
//!
//! Hashes, sets and sorted sets are scanned from their last position to their first. A removal
//! moves the last element into the gap, so no element moves into the part that is already scanned.

use crate::command::{Call, Outcome};
use crate::error::{CommandError, INVALID_CURSOR, NOT_AN_INTEGER, SYNTAX};
use crate::glob;
use crate::number::{format_float, parse_integer, parse_positive};
use crate::reply::Reply;
use crate::value::{Hash, Set, Value};
use crate::zset::SortedSet;
use std::ops::Range;

/// The number of positions that one call reads by default.
const SCAN_COUNT: usize = 10;
/// As in Redis, a value with at most this many elements is returned in one call.
const SMALL_VALUE_ELEMENTS: usize = 128;

struct Options<'a> {
    pattern: Option<&'a [u8]>,
    type_name: Option<&'a [u8]>,
    count: usize,
    with_values: bool,
}

/// `SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]`
pub fn scan(call: &mut Call) -> Outcome {
    let cursor = cursor(call.arg(1))?;
    let options = Options::parse(call, 2)?;

    let (next, mut keys) = call.keys.scan(cursor, options.count);
    keys.retain(|key| {
        let actual = call.keys.get(key).map_or("none", Value::type_name);
        let is_actual = |wanted: &[u8]| wanted.eq_ignore_ascii_case(actual.as_bytes());
        options.matches(key) && options.type_name.is_none_or(is_actual)
    });

    call.check_room(keys.iter().map(|key| key.len()))?;
    Ok(page(next, keys.into_iter().map(Reply::bulk).collect()))
}

/// `HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]`
pub fn hscan(call: &mut Call) -> Outcome {
    let cursor = cursor(call.arg(2))?;
    let Some(hash) = call.keys.read::<Hash>(call.arg(1))? else {
        return Ok(page(0, Vec::new()));
    };
    let options = Options::parse(call, 3)?;

    let (next, positions) = options.step(cursor, hash.len());
    let elements = positions.filter_map(|at| hash.get_index(at));
    call.check_room(
        elements
            .clone()
            .map(|(field, value)| field.len() + value.len()),
    )?;

    let mut found = Vec::new();
    for (field, value) in elements {
        if options.matches(field) {
            found.push(Reply::bulk(field));
            found.extend(options.with_values.then(|| Reply::bulk(value)));
        }
    }
    Ok(page(next, found))
}

/// `SSCAN key cursor [MATCH pattern] [COUNT count]`
pub fn sscan(call: &mut Call) -> Outcome {
    let cursor = cursor(call.arg(2))?;
    let Some(set) = call.keys.read::<Set>(call.arg(1))? else {
        return Ok(page(0, Vec::new()));
    };
    let options = Options::parse(call, 3)?;

    let (next, positions) = options.step(cursor, set.len());
    let elements = positions.filter_map(|at| set.get_index(at));
    call.check_room(elements.clone().map(Vec::len))?;

    let mut found = Vec::new();
    for member in elements {
        if options.matches(member) {
            found.push(Reply::bulk(member));
        }
    }
    Ok(page(next, found))
}

/// `ZSCAN key cursor [MATCH pattern] [COUNT count]`
pub fn zscan(call: &mut Call) -> Outcome {
    let cursor = cursor(call.arg(2))?;
    let Some(set) = call.keys.read::<SortedSet>(call.arg(1))? else {
        return Ok(page(0, Vec::new()));
    };
    let options = Options::parse(call, 3)?;

    let (next, positions) = options.step(cursor, set.len());
    let elements = positions.filter_map(|at| set.get_index(at));
    call.check_room(elements.clone().map(|(member, _)| member.len()))?;

    let mut found = Vec::new();
    for (member, score) in elements {
        if options.matches(member) {
            found.push(Reply::bulk(member));
            found.push(Reply::bulk(format_float(score)));
        }
    }
    Ok(page(next, found))
}

impl<'a> Options<'a> {
    fn parse(call: &Call<'a>, at: usize) -> Result<Self, CommandError> {
        let mut options = Self {
            pattern: None,
            type_name: None,
            count: SCAN_COUNT,
            with_values: true,
        };

        let mut words = call.rest(at).iter();
        while let Some(name) = words.next() {
            let mut value = || words.next().ok_or(SYNTAX);
            match name.to_ascii_uppercase().as_slice() {
                b"MATCH" => options.pattern = Some(value()?),
                b"TYPE" if call.name() == "scan" => options.type_name = Some(value()?),
                b"COUNT" => {
                    let count = value()?;
                    parse_integer(count).ok_or(NOT_AN_INTEGER)?;
                    options.count = parse_positive(count).ok_or(SYNTAX)?;
                }
                b"NOVALUES" if call.name() == "hscan" => options.with_values = false,
                b"NOVALUES" => {
                    return Err(CommandError::fixed(
                        "ERR NOVALUES option can only be used in HSCAN",
                    ));
                }
                _ => return Err(SYNTAX),
            }
        }
        Ok(options)
    }

    fn matches(&self, name: &[u8]) -> bool {
        self.pattern
            .is_none_or(|pattern| glob::matches(pattern, name))
    }

    /// Returns the next cursor and the positions to read in a value with `length` elements.
    fn step(&self, cursor: u64, length: usize) -> (u64, Range<usize>) {
        let end = match usize::try_from(cursor) {
            Ok(0) | Err(_) => length,
            Ok(cursor) => cursor.min(length),
        };
        if length <= SMALL_VALUE_ELEMENTS {
            return (0, 0..end);
        }

        let start = end.saturating_sub(self.count);
        (start as u64, start..end)
    }
}

fn cursor(word: &[u8]) -> Result<u64, CommandError> {
    let text = std::str::from_utf8(word).map_err(|_| INVALID_CURSOR)?;
    text.parse().map_err(|_| INVALID_CURSOR)
}

fn page(next: u64, found: Vec<Reply>) -> Reply {
    Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(found)])
}
