//! The union, intersection or difference of sets and sorted sets. Pure.

use crate::interval::Members;
use crate::value::Value;
use crate::zset::SortedSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    Union,
    Intersection,
    Difference,
}

#[derive(Debug)]
pub struct Combination<'a> {
    pub operation: Operation,
    pub inputs: Vec<Input<'a>>,
    /// Combines two scores of the same member.
    pub aggregate: fn(f64, f64) -> f64,
}

/// A set, a sorted set or a missing key. The members of a set have the score 1.
#[derive(Debug)]
pub struct Input<'a> {
    pub value: Option<&'a Value>,
    pub weight: f64,
}

impl Combination<'_> {
    /// Iterates over the members of the result. In a union, a member appears once for each input
    /// that has it.
    pub fn members(&self) -> Members<'_> {
        let Some((first, others)) = self.inputs.split_first() else {
            return Box::new(std::iter::empty());
        };

        match self.operation {
            Operation::Union => Box::new(self.inputs.iter().flat_map(Input::members)),
            Operation::Difference => {
                let is_unique = |member| others.iter().all(|other| other.score(member).is_none());
                Box::new(first.members().filter(move |(member, _)| is_unique(member)))
            }
            Operation::Intersection => {
                let smallest = self.inputs.iter().min_by_key(|input| input.len());
                let candidates = smallest.unwrap_or(first).members();
                Box::new(candidates.filter_map(move |(member, _)| {
                    let mut score = first.score(member)?;
                    for other in others {
                        score = (self.aggregate)(score, other.score(member)?);
                    }
                    Some((member, score))
                }))
            }
        }
    }

    pub fn sorted_set(&self) -> SortedSet {
        let mut set = SortedSet::default();
        for (member, score) in self.members() {
            let earlier = set.score(member);
            set.insert(
                member,
                earlier.map_or(score, |earlier| (self.aggregate)(earlier, score)),
            );
        }
        set
    }
}

impl Input<'_> {
    fn len(&self) -> usize {
        match self.value {
            Some(Value::Set(set)) => set.len(),
            Some(Value::SortedSet(set)) => set.len(),
            _ => 0,
        }
    }

    fn members(&self) -> Members<'_> {
        match self.value {
            Some(Value::Set(set)) => Box::new(set.iter().map(|member| (&member[..], self.weight))),
            Some(Value::SortedSet(set)) => Box::new(
                set.iter()
                    .map(|(member, score)| (member, self.weighted(score))),
            ),
            _ => Box::new(std::iter::empty()),
        }
    }

    fn score(&self, member: &[u8]) -> Option<f64> {
        match self.value? {
            Value::Set(set) => set.contains(member).then_some(self.weight),
            Value::SortedSet(set) => set.score(member).map(|score| self.weighted(score)),
            _ => None,
        }
    }

    fn weighted(&self, score: f64) -> f64 {
        zero_if_nan(score * self.weight)
    }
}

/// Adds two scores. As in Redis, the sum of both infinities is 0.
pub fn sum(left: f64, right: f64) -> f64 {
    zero_if_nan(left + right)
}

fn zero_if_nan(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score }
}
