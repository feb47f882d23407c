//! Commands for sets.

use crate::command::{Call, Outcome};
use crate::error::{CommandError, SYNTAX};
use crate::number::random_below;
use crate::reply::Reply;
use crate::resources::elements_bytes;
use crate::value::Set;

fn set<'a>(call: &'a Call) -> Result<Option<&'a Set>, CommandError> {
    call.keys.read::<Set>(call.arg(1))
}

/// `SADD key member [member ...]`
pub fn sadd(call: &mut Call) -> Outcome {
    let set = call.keys.write_or_create::<Set>(call.arg(1))?;
    let mut added = 0;
    for member in &call.args[2..] {
        added += usize::from(set.insert(member.clone()));
    }

    call.changed_if(added > 0);
    Ok(Reply::count(added))
}

/// `SREM key member [member ...]`
pub fn srem(call: &mut Call) -> Outcome {
    let key = call.arg(1);
    let Some(set) = call.keys.write::<Set>(key)? else {
        return Ok(Reply::Integer(0));
    };

    let mut removed = 0;
    for member in &call.args[2..] {
        removed += usize::from(set.swap_remove(member));
    }

    call.keys.remove_if_empty(key);
    call.changed_if(removed > 0);
    Ok(Reply::count(removed))
}

/// `SMEMBERS key`
pub fn smembers(call: &mut Call) -> Outcome {
    Ok(Reply::Set(
        set(call)?.into_iter().flatten().map(Reply::bulk).collect(),
    ))
}

/// `SISMEMBER key member`
pub fn sismember(call: &mut Call) -> Outcome {
    Ok(Reply::flag(
        set(call)?.is_some_and(|set| set.contains(call.arg(2))),
    ))
}

/// `SMISMEMBER key member [member ...]`
pub fn smismember(call: &mut Call) -> Outcome {
    let set = set(call)?;
    let flag = |member: &Vec<u8>| Reply::flag(set.is_some_and(|set| set.contains(&member[..])));
    Ok(Reply::Array(call.rest(2).iter().map(flag).collect()))
}

/// `SMOVE source destination member`
pub fn smove(call: &mut Call) -> Outcome {
    let (source, destination, member) = (call.arg(1), call.arg(2), call.arg(3));
    let Some(set) = set(call)? else {
        return Ok(Reply::Integer(0));
    };
    let exists = set.contains(member);
    let target = call.keys.read::<Set>(destination)?;
    if !exists || source == destination {
        return Ok(Reply::flag(exists));
    }

    if target.is_none_or(|target| !target.contains(member)) {
        call.keys
            .write_or_create::<Set>(destination)?
            .insert(member.to_vec());
    }
    call.keys
        .write_or_create::<Set>(source)?
        .swap_remove(member);
    call.keys.remove_if_empty(source);
    call.changed();
    Ok(Reply::Integer(1))
}

/// `SCARD key`
pub fn scard(call: &mut Call) -> Outcome {
    Ok(Reply::count(set(call)?.map_or(0, Set::len)))
}

/// `SPOP key [count]` returns members in no particular order. It is logged as a removal of these
/// members.
pub fn spop(call: &mut Call) -> Outcome {
    let count = match call.rest(2) {
        [] => None,
        [_] => Some(call.count(2)?),
        _ => return Err(SYNTAX),
    };

    let key = call.arg(1);
    let Some(set) = call.keys.write::<Set>(key)? else {
        return Ok(if count.is_some() {
            Reply::Set(Vec::new())
        } else {
            Reply::Null
        });
    };

    // The size is known only after the choice, so the chosen members first move to the end.
    let kept = set.len().saturating_sub(count.unwrap_or(1));
    for last in (kept..set.len()).rev() {
        set.swap_indices(random_below(last + 1), last);
    }
    let bytes = elements_bytes(set[kept..].iter().map(Vec::len));
    // The journal needs the members too.
    call.check_room_to_pop([bytes, bytes])?;

    let members: Vec<_> = call
        .keys
        .write_or_create::<Set>(key)?
        .drain(kept..)
        .collect();
    call.keys.remove_if_empty(key);
    if !members.is_empty() {
        let mut words: Vec<&[u8]> = vec![b"SREM", key];
        words.extend(members.iter().map(Vec::as_slice));
        call.changed_as(&words);
    }

    let mut members = members.into_iter().map(Reply::Bulk);
    Ok(match count {
        Some(_) => Reply::Set(members.collect()),
        None => members.next().unwrap_or(Reply::Null),
    })
}
