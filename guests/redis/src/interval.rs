//! The part of a sorted set between two ranks, scores or names. Pure.

use crate::commands::lists::span;
use crate::error::{CommandError, NOT_AN_INTEGER};
use crate::number::{parse_float, parse_integer};
use crate::zset::SortedSet;

/// What the ends of an interval refer to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum By {
    Rank,
    Score,
    Member,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    Ascending,
    Descending,
}

#[derive(Debug)]
pub struct Interval {
    ends: Ends,
    order: Order,
}

/// Scores and names include the lower end and exclude the upper end. `None` is above all members.
#[derive(Debug)]
enum Ends {
    Ranks(i64, i64),
    Scores(Option<f64>, Option<f64>),
    Members(Option<Vec<u8>>, Option<Vec<u8>>),
}

#[derive(Debug, Clone, Copy)]
enum End {
    Lower,
    Upper,
}

pub type Members<'a> = Box<dyn Iterator<Item = (&'a [u8], f64)> + 'a>;

impl Interval {
    pub fn parse(start: &[u8], stop: &[u8], by: By, order: Order) -> Result<Self, CommandError> {
        let (low, high) = match order {
            Order::Ascending => (start, stop),
            Order::Descending => (stop, start),
        };

        let rank = |word| parse_integer(word).ok_or(NOT_AN_INTEGER);
        let ends = match by {
            By::Rank => Ends::Ranks(rank(start)?, rank(stop)?),
            By::Score => Ends::Scores(score(low, End::Lower)?, score(high, End::Upper)?),
            By::Member => Ends::Members(member(low, End::Lower)?, member(high, End::Upper)?),
        };
        Ok(Self { ends, order })
    }

    /// Iterates over the members of `set` that are in the interval.
    pub fn members<'a>(&'a self, set: &'a SortedSet) -> Members<'a> {
        match &self.ends {
            Ends::Ranks(start, stop) => {
                let span = span(*start, *stop, set.len());
                Box::new(self.ordered(set.iter()).skip(span.start).take(span.len()))
            }
            Ends::Scores(None, _) | Ends::Members(None, _) => Box::new(std::iter::empty()),
            Ends::Scores(Some(low), high) => {
                self.ordered(set.between((*low, &[]), high.map(|high| (high, &[][..]))))
            }
            Ends::Members(Some(low), high) => {
                let (low, high) = (low.as_slice(), high.as_deref());
                if let Some(score) = set.common_score() {
                    return self.ordered(set.between((score, low), high.map(|high| (score, high))));
                }

                let is_inside = move |name| low <= name && high.is_none_or(|high| name < high);
                Box::new(
                    self.ordered(set.iter())
                        .filter(move |(name, _)| is_inside(*name)),
                )
            }
        }
    }

    fn ordered<'a>(
        &self,
        members: impl DoubleEndedIterator<Item = (&'a [u8], f64)> + 'a,
    ) -> Members<'a> {
        match self.order {
            Order::Ascending => Box::new(members),
            Order::Descending => Box::new(members.rev()),
        }
    }
}

fn score(word: &[u8], end: End) -> Result<Option<f64>, CommandError> {
    let excluded = word.strip_prefix(b"(");
    let score = parse_float(excluded.unwrap_or(word));
    let score = score.ok_or(CommandError::fixed("ERR min or max is not a float"))?;

    Ok(match (excluded, end) {
        (None, End::Lower) | (Some(_), End::Upper) => Some(score),
        _ => (score < f64::INFINITY).then(|| score.next_up()),
    })
}

fn member(word: &[u8], end: End) -> Result<Option<Vec<u8>>, CommandError> {
    match (word, end) {
        (b"-", _) => Ok(Some(Vec::new())),
        (b"+", _) => Ok(None),
        ([b'[', name @ ..], End::Lower) | ([b'(', name @ ..], End::Upper) => {
            Ok(Some(name.to_vec()))
        }
        // This is the lowest name above `name`.
        ([b'[' | b'(', name @ ..], _) => Ok(Some([name, &[0]].concat())),
        _ => Err(CommandError::fixed(
            "ERR min or max not valid string range item",
        )),
    }
}
