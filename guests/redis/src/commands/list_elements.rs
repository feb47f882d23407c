//! Commands that find and change elements anywhere in a list.

use crate::command::{Call, Outcome};
use crate::commands::lists::{list, span};
use crate::error::{CommandError, NO_SUCH_KEY, NOT_AN_INTEGER, SYNTAX};
use crate::number::{magnitude, parse_count, parse_integer};
use crate::reply::Reply;
use crate::value::List;

/// `LINDEX key index`
pub fn lindex(call: &mut Call) -> Outcome {
    let Some(list) = list(call)? else {
        return Ok(Reply::Null);
    };

    let element = position(call.integer(2)?, list).map(|at| &list[at]);
    call.check_room(element.map(Vec::len))?;
    Ok(Reply::optional(element))
}

/// `LSET key index element`
pub fn lset(call: &mut Call) -> Outcome {
    let list = list(call)?.ok_or(NO_SUCH_KEY)?;
    let at =
        position(call.integer(2)?, list).ok_or(CommandError::fixed("ERR index out of range"))?;

    change(call)?[at] = call.arg(3).to_vec();
    Ok(Reply::Ok)
}

/// `LINSERT key BEFORE|AFTER pivot element`
pub fn linsert(call: &mut Call) -> Outcome {
    let offset = match call.arg(2).to_ascii_uppercase().as_slice() {
        b"BEFORE" => 0,
        b"AFTER" => 1,
        _ => return Err(SYNTAX),
    };
    let (pivot, element) = (call.arg(3), call.arg(4));

    let Some(list) = list(call)? else {
        return Ok(Reply::Integer(0));
    };
    let Some(at) = list.iter().position(|other| other == pivot) else {
        return Ok(Reply::Integer(-1));
    };

    let list = change(call)?;
    list.insert(at + offset, element.to_vec());
    Ok(Reply::count(list.len()))
}

/// `LTRIM key start stop`
pub fn ltrim(call: &mut Call) -> Outcome {
    let (start, stop) = (call.integer(2)?, call.integer(3)?);
    let length = list(call)?.map_or(0, List::len);
    let kept = span(start, stop, length);

    if kept.len() < length {
        let list = change(call)?;
        list.truncate(kept.end);
        list.drain(..kept.start);
        call.keys.remove_if_empty(call.arg(1));
    }
    Ok(Reply::Ok)
}

/// `LREM key count element`. A negative count starts at the end, and 0 removes all matches.
pub fn lrem(call: &mut Call) -> Outcome {
    let count = signed(call.arg(2))?;
    let Some(list) = list(call)? else {
        return Ok(Reply::Integer(0));
    };

    let matches = positions(list, count).filter(|at| list[*at] == call.arg(3));
    let mut found: Vec<usize> = matches.take(all_if_zero(magnitude(count))).collect();
    if count >= 0 {
        found.reverse();
    }

    let removed = found.len();
    match found[..] {
        [] => {}
        // Queues remove one element near an end, which must not cost a pass over the whole list.
        [at] => drop(change(call)?.remove(at)),
        _ => {
            let mut at = 0;
            change(call)?.retain(|_| {
                let is_kept = found.pop_if(|next| *next == at).is_none();
                at += 1;
                is_kept
            });
        }
    }

    call.keys.remove_if_empty(call.arg(1));
    Ok(Reply::count(removed))
}

/// `LPOS key element [RANK rank] [COUNT count] [MAXLEN length]`
pub fn lpos(call: &mut Call) -> Outcome {
    const ZERO_RANK: &str = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

    let (mut rank, mut count, mut compared) = (1, None, usize::MAX);
    for option in call.rest(3).chunks(2) {
        let [name, value] = option else {
            return Err(SYNTAX);
        };
        let limit = |error| {
            parse_count(value)
                .map(all_if_zero)
                .ok_or(CommandError::fixed(error))
        };

        match name.to_ascii_uppercase().as_slice() {
            b"RANK" if value == b"0" => return Err(CommandError::fixed(ZERO_RANK)),
            b"RANK" => rank = signed(value)?,
            b"COUNT" => count = Some(limit("ERR COUNT can't be negative")?),
            b"MAXLEN" => compared = limit("ERR MAXLEN can't be negative")?,
            _ => return Err(SYNTAX),
        }
    }

    let empty = List::new();
    let list = list(call)?.unwrap_or(&empty);
    let matches = positions(list, rank)
        .take(compared)
        .filter(|at| list[*at] == call.arg(2));
    let mut found = matches.skip(magnitude(rank) - 1).take(count.unwrap_or(1));

    if count.is_none() {
        return Ok(found.next().map_or(Reply::Null, Reply::count));
    }
    call.check_room(found.clone().map(|_| 0))?;
    Ok(Reply::Array(found.map(Reply::count).collect()))
}

/// Returns the list so that it can be changed, and records the command.
fn change<'a>(call: &'a mut Call) -> Result<&'a mut List, CommandError> {
    call.changed();
    call.keys.write_or_create(call.arg(1))
}

/// Converts an index to a position in the list. A negative index counts from the end.
fn position(index: i64, list: &List) -> Option<usize> {
    span(index, index, list.len()).next()
}

/// All positions of a list, starting at its end if `direction` is negative.
fn positions(list: &List, direction: i64) -> impl Iterator<Item = usize> + Clone {
    let length = list.len();
    (0..length).map(move |step| {
        if direction < 0 {
            length - 1 - step
        } else {
            step
        }
    })
}

/// Parses a number whose sign is a direction.
fn signed(word: &[u8]) -> Result<i64, CommandError> {
    match parse_integer(word).ok_or(NOT_AN_INTEGER)? {
        i64::MIN => Err(CommandError::fixed(
            "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
        )),
        number => Ok(number),
    }
}

fn all_if_zero(count: usize) -> usize {
    if count == 0 { usize::MAX } else { count }
}
