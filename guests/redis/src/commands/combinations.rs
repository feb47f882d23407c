//! Commands for unions, intersections and differences of sets and of sorted sets.

use crate::combination::{Combination, Input, Operation, sum};
use crate::command::{Call, Outcome};
use crate::commands::zrange::{with_scores, without_scores};
use crate::error::{CommandError, NO_KEYS, SYNTAX, WRONG_TYPE};
use crate::interval::Members;
use crate::number::{magnitude, parse_count, parse_float, parse_positive};
use crate::reply::Reply;
use crate::value::{Set, Value};
use crate::zset::SortedSet;

type Words<'a> = &'a [Vec<u8>];
type Format = fn(Members) -> Reply;

/// `SUNION key [key ...]`
pub fn sunion(call: &mut Call) -> Outcome {
    read_set(call, Operation::Union)
}

/// `SUNIONSTORE destination key [key ...]`
pub fn sunionstore(call: &mut Call) -> Outcome {
    store_set(call, Operation::Union)
}

/// `SINTER key [key ...]`
pub fn sinter(call: &mut Call) -> Outcome {
    read_set(call, Operation::Intersection)
}

/// `SINTERSTORE destination key [key ...]`
pub fn sinterstore(call: &mut Call) -> Outcome {
    store_set(call, Operation::Intersection)
}

/// `SDIFF key [key ...]`
pub fn sdiff(call: &mut Call) -> Outcome {
    read_set(call, Operation::Difference)
}

/// `SDIFFSTORE destination key [key ...]`
pub fn sdiffstore(call: &mut Call) -> Outcome {
    store_set(call, Operation::Difference)
}

/// `ZUNION numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]`
pub fn zunion(call: &mut Call) -> Outcome {
    read_sorted_set(call, Operation::Union)
}

/// `ZUNIONSTORE destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX]`
pub fn zunionstore(call: &mut Call) -> Outcome {
    store_sorted_set(call, Operation::Union)
}

/// `ZINTER numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]`
pub fn zinter(call: &mut Call) -> Outcome {
    read_sorted_set(call, Operation::Intersection)
}

/// `ZINTERSTORE destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX]`
pub fn zinterstore(call: &mut Call) -> Outcome {
    store_sorted_set(call, Operation::Intersection)
}

/// `ZDIFF numkeys key [key ...] [WITHSCORES]`
pub fn zdiff(call: &mut Call) -> Outcome {
    read_sorted_set(call, Operation::Difference)
}

/// `ZDIFFSTORE destination numkeys key [key ...]`
pub fn zdiffstore(call: &mut Call) -> Outcome {
    store_sorted_set(call, Operation::Difference)
}

/// `SINTERCARD numkeys key [key ...] [LIMIT limit]`
pub fn sintercard(call: &mut Call) -> Outcome {
    let count = parse_positive(call.arg(1)).ok_or(NO_KEYS)?;
    let too_many = CommandError::fixed("ERR Number of keys can't be greater than number of args");
    let (keys, options) = call.rest(2).split_at_checked(count).ok_or(too_many)?;

    let limit = limit(options)?;
    let combination = combine(call, keys, Operation::Intersection, &["set"])?;
    Ok(Reply::count(combination.members().take(limit).count()))
}

/// `ZINTERCARD numkeys key [key ...] [LIMIT limit]`
pub fn zintercard(call: &mut Call) -> Outcome {
    let (combination, options) = combine_counted(call, 1, Operation::Intersection)?;
    let limit = limit(options)?;
    Ok(Reply::count(combination.members().take(limit).count()))
}

fn read_set(call: &Call, operation: Operation) -> Outcome {
    let set = set(call, call.rest(1), operation)?;
    Ok(Reply::Set(set.into_iter().map(Reply::Bulk).collect()))
}

fn store_set(call: &mut Call, operation: Operation) -> Outcome {
    let set = set(call, call.rest(2), operation)?;
    let length = set.len();
    call.store(Value::Set(set));
    Ok(Reply::count(length))
}

fn set(call: &Call, keys: Words, operation: Operation) -> Result<Set, CommandError> {
    let combination = combine(call, keys, operation, &["set"])?;
    call.check_room(combination.members().map(|(member, _)| member.len()))?;
    Ok(combination
        .members()
        .map(|(member, _)| member.to_vec())
        .collect())
}

fn read_sorted_set(call: &Call, operation: Operation) -> Outcome {
    let (set, format) = sorted_set(call, 1, operation)?;
    call.check_room(set.iter().map(|(member, _)| member.len()))?;
    Ok(format.unwrap_or(without_scores)(Box::new(set.iter())))
}

fn store_sorted_set(call: &mut Call, operation: Operation) -> Outcome {
    let (set, None) = sorted_set(call, 2, operation)? else {
        return Err(SYNTAX);
    };

    let length = set.len();
    call.store(Value::SortedSet(set));
    Ok(Reply::count(length))
}

/// Returns the result, and the format of the reply if an option selects one.
fn sorted_set(
    call: &Call,
    at: usize,
    operation: Operation,
) -> Result<(SortedSet, Option<Format>), CommandError> {
    const INVALID_WEIGHT: CommandError = CommandError::fixed("ERR weight value is not a float");

    let (mut combination, options) = combine_counted(call, at, operation)?;
    let mut format: Option<Format> = None;

    let mut words = options.iter();
    while let Some(word) = words.next() {
        match word.to_ascii_uppercase().as_slice() {
            b"WITHSCORES" => format = Some(with_scores),
            _ if operation == Operation::Difference => return Err(SYNTAX),
            b"WEIGHTS" if words.len() >= combination.inputs.len() => {
                for (input, weight) in combination.inputs.iter_mut().zip(&mut words) {
                    input.weight = parse_float(weight).ok_or(INVALID_WEIGHT)?;
                }
            }
            b"AGGREGATE" => {
                let name = words.next().ok_or(SYNTAX)?;
                combination.aggregate = match name.to_ascii_uppercase().as_slice() {
                    b"SUM" => sum,
                    b"MIN" => f64::min,
                    b"MAX" => f64::max,
                    _ => return Err(SYNTAX),
                };
            }
            _ => return Err(SYNTAX),
        }
    }

    call.check_room(combination.members().map(|(member, _)| member.len()))?;
    Ok((combination.sorted_set(), format))
}

/// Reads `numkeys`, which has the position `at`, and the keys. Also returns the remaining words.
fn combine_counted<'a>(
    call: &'a Call,
    at: usize,
    operation: Operation,
) -> Result<(Combination<'a>, Words<'a>), CommandError> {
    let count = call.integer(at)?;
    if count < 1 {
        let name = call.name();
        return Err(CommandError::new(format!(
            "ERR at least 1 input key is needed for '{name}' command"
        )));
    }

    let words = call.rest(at + 1);
    let (keys, options) = words.split_at_checked(magnitude(count)).ok_or(SYNTAX)?;
    Ok((combine(call, keys, operation, &["set", "zset"])?, options))
}

fn combine<'a>(
    call: &'a Call,
    keys: Words,
    operation: Operation,
    type_names: &[&str],
) -> Result<Combination<'a>, CommandError> {
    let mut inputs = Vec::new();
    for key in keys {
        let value = call.keys.get(key);
        if value.is_some_and(|value| !type_names.contains(&value.type_name())) {
            return Err(WRONG_TYPE);
        }
        inputs.push(Input { value, weight: 1.0 });
    }

    Ok(Combination {
        operation,
        inputs,
        aggregate: sum,
    })
}

fn limit(options: Words) -> Result<usize, CommandError> {
    match options {
        [] => Ok(usize::MAX),
        [name, limit] if name.eq_ignore_ascii_case(b"LIMIT") => match parse_count(limit) {
            Some(0) => Ok(usize::MAX),
            limit => limit.ok_or(CommandError::fixed("ERR LIMIT can't be negative")),
        },
        _ => Err(SYNTAX),
    }
}
