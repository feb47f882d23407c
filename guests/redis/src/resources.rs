//! Estimates the memory that a command needs, and rejects the command if it is not free.

use crate::command::{Access, KeyPositions, Spec};
use crate::error::{CommandError, OUT_OF_MEMORY};
use crate::keyspace::Keyspace;
use crate::limits::{ARGUMENT_BYTES, REPLY_COPIES, REQUEST_COPIES, SMALL_BYTES};
use crate::memory;
use crate::value::Value;

/// Checks a command before it runs. Commands that select a part of a value check its size later.
pub fn check(keys: &Keyspace, spec: &Spec, request: &[Vec<u8>]) -> Result<(), CommandError> {
    match spec.access {
        Access::Write if !memory::has_room(write_bytes(keys, spec, request)) => Err(OUT_OF_MEMORY),
        Access::Read => check_reply(reply_bytes(keys, spec, request)),
        _ => Ok(()),
    }
}

/// Checks that there is room for a reply of this size.
pub fn check_reply(bytes: usize) -> Result<(), CommandError> {
    let bytes = bytes.saturating_mul(REPLY_COPIES);
    if bytes <= SMALL_BYTES || memory::has_room(bytes) {
        Ok(())
    } else {
        Err(OUT_OF_MEMORY)
    }
}

/// Returns the size of a reply with elements of these lengths.
pub fn elements_bytes(lengths: impl IntoIterator<Item = usize>) -> usize {
    let mut bytes: usize = 0;
    for length in lengths {
        bytes = bytes.saturating_add(length + ARGUMENT_BYTES);
    }
    bytes
}

/// The maximum number of bytes that a write allocates: the copies of its arguments and the growth
/// of tables.
fn write_bytes(keys: &Keyspace, spec: &Spec, request: &[Vec<u8>]) -> usize {
    let bytes: usize = request.iter().map(Vec::len).sum();
    // A command with two keys moves something to the second.
    let destination = if spec.keys.1 == 2 { 2 } else { 1 };
    let value = request.get(destination).and_then(|key| keys.get(key));
    let growth = value.map_or(0, |value| value.growth(request.len(), bytes));

    bytes * REQUEST_COPIES + growth + keys.growth(request.len())
}

/// The maximum size of the reply, for commands that can return a whole value. For other commands,
/// it is 0.
fn reply_bytes(keys: &Keyspace, spec: &Spec, request: &[Vec<u8>]) -> usize {
    const RETURN_WHOLE_VALUES: [&str; 7] = [
        "get", "hgetall", "hkeys", "hvals", "keys", "mget", "smembers",
    ];
    if !RETURN_WHOLE_VALUES.contains(&spec.name) {
        return 0;
    }

    let named_keys = match (spec.keys, request) {
        (KeyPositions(1, -1, 1), [_, keys @ ..]) => keys,
        (KeyPositions(1, ..), [_, key, ..]) => std::slice::from_ref(key),
        _ => return keys.len() * ARGUMENT_BYTES,
    };
    named_keys
        .iter()
        .filter_map(|key| keys.get(key))
        .map(Value::weight)
        .fold(0, usize::saturating_add)
}
