//! Commands that add, remove and move elements at the ends of lists, and `LRANGE`.

use crate::command::{Call, Outcome};
use crate::error::{CommandError, SYNTAX};
use crate::reply::Reply;
use crate::value::List;

#[derive(Debug, Clone, Copy)]
pub enum Side {
    Left,
    Right,
}

impl Side {
    pub fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word.to_ascii_uppercase().as_slice() {
            b"LEFT" => Ok(Self::Left),
            b"RIGHT" => Ok(Self::Right),
            _ => Err(SYNTAX),
        }
    }

    fn name(self) -> &'static [u8] {
        match self {
            Self::Left => b"LEFT",
            Self::Right => b"RIGHT",
        }
    }

    fn push(self, list: &mut List, element: &[u8]) {
        match self {
            Self::Left => list.push_front(element.to_vec()),
            Self::Right => list.push_back(element.to_vec()),
        }
    }

    fn pop(self, list: &mut List) -> Option<Vec<u8>> {
        match self {
            Self::Left => list.pop_front(),
            Self::Right => list.pop_back(),
        }
    }
}

/// `LPUSH key element [element ...]`
pub fn lpush(call: &mut Call) -> Outcome {
    push(call, Side::Left)
}

/// `RPUSH key element [element ...]`
pub fn rpush(call: &mut Call) -> Outcome {
    push(call, Side::Right)
}

/// `LPUSHX key element [element ...]`
pub fn lpushx(call: &mut Call) -> Outcome {
    push_if_exists(call, Side::Left)
}

/// `RPUSHX key element [element ...]`
pub fn rpushx(call: &mut Call) -> Outcome {
    push_if_exists(call, Side::Right)
}

fn push_if_exists(call: &mut Call, side: Side) -> Outcome {
    match list(call)? {
        Some(_) => push(call, side),
        None => Ok(Reply::Integer(0)),
    }
}

fn push(call: &mut Call, side: Side) -> Outcome {
    let list = call.keys.write_or_create::<List>(call.arg(1))?;
    for element in &call.args[2..] {
        side.push(list, element);
    }

    let length = list.len();
    call.changed();
    Ok(Reply::count(length))
}

/// `LPOP key [count]`
pub fn lpop(call: &mut Call) -> Outcome {
    pop(call, Side::Left)
}

/// `RPOP key [count]`
pub fn rpop(call: &mut Call) -> Outcome {
    pop(call, Side::Right)
}

fn pop(call: &mut Call, side: Side) -> Outcome {
    let count = match call.rest(2) {
        [] => None,
        [_] => Some(call.count(2)?),
        _ => return Err(call.arity_error()),
    };

    let taken = take(call, call.arg(1), side, count.unwrap_or(1))?;
    Ok(match count {
        Some(_) => taken.map_or(Reply::NullArray, Reply::Array),
        None => taken
            .and_then(|mut taken| taken.pop())
            .unwrap_or(Reply::Null),
    })
}

/// Removes up to `count` elements. Returns `None` if the key does not exist.
pub fn take(
    call: &mut Call,
    key: &[u8],
    side: Side,
    count: usize,
) -> Result<Option<Vec<Reply>>, CommandError> {
    if let Some(list) = call.keys.read::<List>(key)? {
        let lengths = list.iter().map(Vec::len);
        match side {
            Side::Left => call.check_room_to_pop(lengths.take(count))?,
            Side::Right => call.check_room_to_pop(lengths.rev().take(count))?,
        }
    }

    let Some(list) = call.keys.write::<List>(key)? else {
        return Ok(None);
    };

    let elements = std::iter::from_fn(|| side.pop(list)).take(count);
    let taken: Vec<Reply> = elements.map(Reply::Bulk).collect();
    call.keys.remove_if_empty(key);

    let name = match side {
        Side::Left => b"LPOP",
        Side::Right => b"RPOP",
    };
    match taken.len() {
        0 => {}
        1 => call.changed_as(&[name, key]),
        count => call.changed_as(&[name, key, count.to_string().as_bytes()]),
    }
    Ok(Some(taken))
}

/// `LMOVE source destination LEFT|RIGHT LEFT|RIGHT`
pub fn lmove(call: &mut Call) -> Outcome {
    move_element(call, Side::parse(call.arg(3))?, Side::parse(call.arg(4))?)
}

/// `RPOPLPUSH source destination`
pub fn rpoplpush(call: &mut Call) -> Outcome {
    move_element(call, Side::Right, Side::Left)
}

/// Moves an element from the first key to the second. The reply is null if there is none.
pub fn move_element(call: &mut Call, from: Side, to: Side) -> Outcome {
    let (source, destination) = (call.arg(1), call.arg(2));
    if list(call)?.is_some() {
        // The element must stay where it is if the destination has another type.
        call.keys.read::<List>(destination)?;
    }

    let list = call.keys.write::<List>(source)?;
    let Some(element) = list.and_then(|list| from.pop(list)) else {
        return Ok(Reply::Null);
    };

    to.push(call.keys.write_or_create(destination)?, &element);
    call.keys.remove_if_empty(source);
    call.changed_as(&[b"LMOVE", source, destination, from.name(), to.name()]);
    Ok(Reply::Bulk(element))
}

pub fn list<'a>(call: &'a Call) -> Result<Option<&'a List>, CommandError> {
    call.keys.read::<List>(call.arg(1))
}

/// `LLEN key`
pub fn llen(call: &mut Call) -> Outcome {
    Ok(Reply::count(list(call)?.map_or(0, List::len)))
}

/// `LRANGE key start stop`
pub fn lrange(call: &mut Call) -> Outcome {
    let start = call.integer(2)?;
    let stop = call.integer(3)?;
    let Some(list) = list(call)? else {
        return Ok(Reply::Array(Vec::new()));
    };

    let elements = list.range(span(start, stop, list.len()));
    call.check_room(elements.clone().map(Vec::len))?;
    Ok(Reply::bulks(elements))
}

/// Converts `start` and `stop`, which are both included, to a range of positions. Negative numbers
/// count from the end.
pub fn span(start: i64, stop: i64, length: usize) -> std::ops::Range<usize> {
    let length_i64 = i64::try_from(length).unwrap_or(i64::MAX);
    let from_end = |at: i64| {
        if at < 0 {
            at.saturating_add(length_i64)
        } else {
            at
        }
    };

    let start = usize::try_from(from_end(start).max(0)).unwrap_or(usize::MAX);
    let end = usize::try_from(from_end(stop).saturating_add(1).max(0))
        .unwrap_or(usize::MAX)
        .min(length);

    start.min(end)..end
}

#[cfg(test)]
mod tests {
    use super::span;

    #[test]
    fn ranges_are_limited_to_the_list() {
        assert_eq!(span(0, -1, 3), 0..3);
        assert_eq!(span(-2, -1, 3), 1..3);
        assert_eq!(span(-100, 100, 3), 0..3);
        assert_eq!(span(1, 1, 3), 1..2);
        assert!(span(2, 1, 3).is_empty() && span(5, 9, 3).is_empty() && span(0, -9, 3).is_empty());
        assert_eq!(span(i64::MIN, i64::MAX, 3), 0..3);
    }
}
