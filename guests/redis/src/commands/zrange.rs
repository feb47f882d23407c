//! Commands that read, count, store and remove ranges of sorted sets.

use crate::command::{Call, Outcome};
use crate::commands::zsets::sorted_set;
use crate::error::{CommandError, NOT_AN_INTEGER, SYNTAX};
use crate::interval::{By, Interval, Members, Order};
use crate::number::parse_integer;
use crate::reply::Reply;
use crate::value::Value;
use crate::zset::SortedSet;

/// The arguments of `ZRANGE` after the key.
#[derive(Debug)]
struct Query {
    interval: Interval,
    with_scores: bool,
    offset: usize,
    count: usize,
}

/// `ZRANGE key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]`
pub fn zrange(call: &mut Call) -> Outcome {
    read(call, None, None)
}

/// `ZREVRANGE key start stop [WITHSCORES]`
pub fn zrevrange(call: &mut Call) -> Outcome {
    read(call, Some(By::Rank), Some(Order::Descending))
}

/// `ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]`
pub fn zrangebyscore(call: &mut Call) -> Outcome {
    read(call, Some(By::Score), Some(Order::Ascending))
}

/// `ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]`
pub fn zrevrangebyscore(call: &mut Call) -> Outcome {
    read(call, Some(By::Score), Some(Order::Descending))
}

/// `ZRANGEBYLEX key min max [LIMIT offset count]`
pub fn zrangebylex(call: &mut Call) -> Outcome {
    read(call, Some(By::Member), Some(Order::Ascending))
}

/// `ZREVRANGEBYLEX key max min [LIMIT offset count]`
pub fn zrevrangebylex(call: &mut Call) -> Outcome {
    read(call, Some(By::Member), Some(Order::Descending))
}

/// `ZRANGESTORE destination source start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count]`
pub fn zrangestore(call: &mut Call) -> Outcome {
    let query = Query::parse(call.rest(3), None, None)?;
    if query.with_scores {
        return Err(SYNTAX);
    }

    let mut set = SortedSet::default();
    for (member, score) in query.run(call, call.arg(2))? {
        set.insert(member, score);
    }

    let length = set.len();
    call.store(Value::SortedSet(set));
    Ok(Reply::count(length))
}

/// `ZCOUNT key min max`
pub fn zcount(call: &mut Call) -> Outcome {
    count(call, By::Score)
}

/// `ZLEXCOUNT key min max`
pub fn zlexcount(call: &mut Call) -> Outcome {
    count(call, By::Member)
}

/// `ZREMRANGEBYRANK key start stop`
pub fn zremrangebyrank(call: &mut Call) -> Outcome {
    remove(call, By::Rank)
}

/// `ZREMRANGEBYSCORE key min max`
pub fn zremrangebyscore(call: &mut Call) -> Outcome {
    remove(call, By::Score)
}

/// `ZREMRANGEBYLEX key min max`
pub fn zremrangebylex(call: &mut Call) -> Outcome {
    remove(call, By::Member)
}

fn read(call: &Call, by: Option<By>, order: Option<Order>) -> Outcome {
    let query = Query::parse(call.rest(2), by, order)?;
    let members = query.run(call, call.arg(1))?;
    Ok(if query.with_scores {
        with_scores(members)
    } else {
        without_scores(members)
    })
}

fn count(call: &Call, by: By) -> Outcome {
    let interval = Interval::parse(call.arg(2), call.arg(3), by, Order::Ascending)?;
    let count = sorted_set(call)?.map_or(0, |set| interval.members(set).count());
    Ok(Reply::count(count))
}

fn remove(call: &mut Call, by: By) -> Outcome {
    let interval = Interval::parse(call.arg(2), call.arg(3), by, Order::Ascending)?;
    let Some(set) = sorted_set(call)? else {
        return Ok(Reply::Integer(0));
    };

    // The names are not copied, because this command must also work when memory is low.
    let members = interval.members(set);
    let names: Vec<_> = members
        .filter_map(|(name, _)| set.shared_name(name))
        .collect();

    if !names.is_empty() {
        let set = call.keys.write_or_create::<SortedSet>(call.arg(1))?;
        for name in &names {
            set.remove(name);
        }
        call.keys.remove_if_empty(call.arg(1));
        call.changed();
    }
    Ok(Reply::count(names.len()))
}

impl Query {
    /// `by` and `order` are set if the name of the command determines them.
    fn parse(
        words: &[Vec<u8>],
        mut by: Option<By>,
        mut order: Option<Order>,
    ) -> Result<Self, CommandError> {
        let number = |word: &[u8]| parse_integer(word).ok_or(NOT_AN_INTEGER);
        let (mut offset, mut count, mut with_scores) = (0, -1, false);

        let mut rest = &words[2..];
        while let [word, after @ ..] = rest {
            rest = after;
            match (word.to_ascii_uppercase().as_slice(), after) {
                (b"BYSCORE", _) if by.is_none() => by = Some(By::Score),
                (b"BYLEX", _) if by.is_none() => by = Some(By::Member),
                (b"REV", _) if order.is_none() => order = Some(Order::Descending),
                (b"WITHSCORES", _) => with_scores = true,
                (b"LIMIT", [first, second, after @ ..]) => {
                    (offset, count) = (number(first)?, number(second)?);
                    rest = after;
                }
                _ => return Err(SYNTAX),
            }
        }

        let by = by.unwrap_or(By::Rank);
        match by {
            By::Rank if count != -1 => {
                return Err(CommandError::fixed(
                    "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
                ));
            }
            By::Rank => offset = 0,
            By::Member if with_scores => {
                return Err(CommandError::fixed(
                    "ERR syntax error, WITHSCORES not supported in combination with BYLEX",
                ));
            }
            _ => {}
        }

        // With a negative offset, the result is empty. A negative count means no limit.
        Ok(Self {
            interval: Interval::parse(&words[0], &words[1], by, order.unwrap_or(Order::Ascending))?,
            with_scores,
            offset: usize::try_from(offset).unwrap_or(usize::MAX),
            count: usize::try_from(count).unwrap_or(usize::MAX),
        })
    }

    /// Returns the members, or an error if there is not enough memory to copy them.
    fn run<'a>(&'a self, call: &'a Call, key: &[u8]) -> Result<Members<'a>, CommandError> {
        let Some(set) = call.keys.read::<SortedSet>(key)? else {
            return Ok(Box::new(std::iter::empty()));
        };

        let members = || {
            self.interval
                .members(set)
                .skip(self.offset)
                .take(self.count)
        };
        call.check_room(members().map(|(member, _)| member.len()))?;
        Ok(Box::new(members()))
    }
}

pub fn with_scores(members: Members) -> Reply {
    let pairs = members.map(|(member, score)| (Reply::bulk(member), Reply::Double(score)));
    Reply::Pairs(pairs.collect())
}

pub fn without_scores(members: Members) -> Reply {
    Reply::bulks(members.map(|(member, _)| member))
}
