//! Commands that read and remove single members of sorted sets.

use crate::command::{Call, Outcome};
use crate::error::{CommandError, SYNTAX};
use crate::reply::Reply;
use crate::zset::SortedSet;

/// An end of a sorted set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extreme {
    Min,
    Max,
}

pub fn sorted_set<'a>(call: &'a Call) -> Result<Option<&'a SortedSet>, CommandError> {
    call.keys.read::<SortedSet>(call.arg(1))
}

/// `ZCARD key`
pub fn zcard(call: &mut Call) -> Outcome {
    Ok(Reply::count(sorted_set(call)?.map_or(0, SortedSet::len)))
}

/// `ZSCORE key member`
pub fn zscore(call: &mut Call) -> Outcome {
    let score = sorted_set(call)?.and_then(|set| set.score(call.arg(2)));
    Ok(score.map_or(Reply::Null, Reply::Double))
}

/// `ZMSCORE key member [member ...]`
pub fn zmscore(call: &mut Call) -> Outcome {
    let set = sorted_set(call)?;
    let scores = call.rest(2).iter().map(|member| set?.score(member));
    let replies = scores.map(|score| score.map_or(Reply::Null, Reply::Double));
    Ok(Reply::Array(replies.collect()))
}

/// `ZRANK key member [WITHSCORE]`
pub fn zrank(call: &mut Call) -> Outcome {
    rank(call, Extreme::Min)
}

/// `ZREVRANK key member [WITHSCORE]`
pub fn zrevrank(call: &mut Call) -> Outcome {
    rank(call, Extreme::Max)
}

fn rank(call: &Call, first: Extreme) -> Outcome {
    let (with_score, missing) = match call.rest(3) {
        [] => (false, Reply::Null),
        [word] if word.eq_ignore_ascii_case(b"WITHSCORE") => (true, Reply::NullArray),
        [_] => return Err(SYNTAX),
        _ => return Err(call.arity_error()),
    };

    let member = call.arg(2);
    let Some(set) = sorted_set(call)? else {
        return Ok(missing);
    };
    let Some(score) = set.score(member) else {
        return Ok(missing);
    };

    let is_other = |(other, _): &(&[u8], f64)| *other != member;
    let rank = Reply::count(match first {
        Extreme::Min => set.iter().take_while(is_other).count(),
        Extreme::Max => set.iter().rev().take_while(is_other).count(),
    });
    Ok(if with_score {
        Reply::Array(vec![rank, Reply::Double(score)])
    } else {
        rank
    })
}

/// `ZREM key member [member ...]`
pub fn zrem(call: &mut Call) -> Outcome {
    let key = call.arg(1);
    let Some(set) = call.keys.write::<SortedSet>(key)? else {
        return Ok(Reply::Integer(0));
    };

    let mut removed = 0;
    for member in &call.args[2..] {
        removed += usize::from(set.remove(member));
    }

    call.keys.remove_if_empty(key);
    call.changed_if(removed > 0);
    Ok(Reply::count(removed))
}

/// `ZPOPMIN key [count]`
pub fn zpopmin(call: &mut Call) -> Outcome {
    pop(call, Extreme::Min)
}

/// `ZPOPMAX key [count]`
pub fn zpopmax(call: &mut Call) -> Outcome {
    pop(call, Extreme::Max)
}

fn pop(call: &mut Call, extreme: Extreme) -> Outcome {
    let count = match call.rest(2) {
        [] => None,
        [_] => Some(call.count(2)?),
        _ => return Err(SYNTAX),
    };

    let pairs = take(call, call.arg(1), extreme, count.unwrap_or(1))?;
    match count {
        Some(_) => Ok(Reply::Pairs(pairs)),
        None => Ok(Reply::Array(flat(pairs))),
    }
}

/// Removes up to `count` members and returns them with their scores.
pub fn take(
    call: &mut Call,
    key: &[u8],
    extreme: Extreme,
    count: usize,
) -> Result<Vec<(Reply, Reply)>, CommandError> {
    if let Some(set) = call.keys.read::<SortedSet>(key)? {
        let lengths = set.iter().map(|(member, _)| member.len());
        match extreme {
            Extreme::Min => call.check_room_to_pop(lengths.take(count))?,
            Extreme::Max => call.check_room_to_pop(lengths.rev().take(count))?,
        }
    }

    let Some(set) = call.keys.write::<SortedSet>(key)? else {
        return Ok(Vec::new());
    };

    let popped = std::iter::from_fn(|| match extreme {
        Extreme::Min => set.pop_first(),
        Extreme::Max => set.pop_last(),
    });
    let pairs: Vec<_> = popped
        .take(count)
        .map(|(member, score)| (Reply::Bulk(member), Reply::Double(score)))
        .collect();
    call.keys.remove_if_empty(key);

    let name = match extreme {
        Extreme::Min => b"ZPOPMIN",
        Extreme::Max => b"ZPOPMAX",
    };
    if !pairs.is_empty() {
        call.changed_as(&[name, key, pairs.len().to_string().as_bytes()]);
    }
    Ok(pairs)
}

/// The reply for a single member, which is flat in both protocols.
pub fn flat(mut pairs: Vec<(Reply, Reply)>) -> Vec<Reply> {
    pairs
        .pop()
        .map_or_else(Vec::new, |(member, score)| vec![member, score])
}
