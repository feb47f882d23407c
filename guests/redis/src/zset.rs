//! Sorted sets. Their members are ordered by score and then by name.

use crate::value::Table;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::rc::Rc;

/// A score with a total order. It is never NaN.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Score(f64);

impl Eq for Score {}

impl Ord for Score {
    fn cmp(&self, other: &Self) -> Ordering {
        // -0 and 0 are equal.
        self.0.partial_cmp(&other.0).unwrap_or(Ordering::Equal)
    }
}

impl PartialOrd for Score {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Members with their scores. Access by rank takes linear time.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SortedSet {
    scores: Table<Rc<[u8]>, f64>,
    order: BTreeSet<(Score, Rc<[u8]>)>,
}

impl SortedSet {
    pub fn len(&self) -> usize {
        self.scores.len()
    }

    /// Estimates how many bytes the table allocates at once when members are added.
    pub fn growth(&self, members: usize) -> usize {
        let capacity = self.scores.capacity();
        if self.len() + members > capacity {
            3 * capacity * size_of::<(usize, Rc<[u8]>, f64)>()
        } else {
            0
        }
    }

    pub fn is_empty(&self) -> bool {
        self.scores.is_empty()
    }

    pub fn score(&self, member: &[u8]) -> Option<f64> {
        self.scores.get(member).copied()
    }

    /// Sets the score of a member and returns its previous score.
    pub fn insert(&mut self, member: &[u8], score: f64) -> Option<f64> {
        debug_assert!(!score.is_nan());

        if let Some((member, old)) = self.scores.get_key_value(member) {
            let member = Rc::clone(member);
            let old = *old;
            self.order.remove(&(Score(old), Rc::clone(&member)));
            self.order.insert((Score(score), Rc::clone(&member)));
            self.scores.insert(member, score);
            return Some(old);
        }

        let member: Rc<[u8]> = Rc::from(member);
        self.order.insert((Score(score), Rc::clone(&member)));
        self.scores.insert(member, score);
        None
    }

    pub fn remove(&mut self, member: &[u8]) -> bool {
        let Some((member, score)) = self.scores.swap_remove_entry(member) else {
            return false;
        };
        self.order.remove(&(Score(score), member))
    }

    pub fn pop_first(&mut self) -> Option<(Vec<u8>, f64)> {
        let (Score(score), member) = self.order.pop_first()?;
        self.scores.swap_remove(&member);
        Some((member.to_vec(), score))
    }

    pub fn pop_last(&mut self) -> Option<(Vec<u8>, f64)> {
        let (Score(score), member) = self.order.pop_last()?;
        self.scores.swap_remove(&member);
        Some((member.to_vec(), score))
    }

    /// The member at a position of the table, which is unrelated to its rank.
    pub fn get_index(&self, at: usize) -> Option<(&[u8], f64)> {
        let (member, score) = self.scores.get_index(at)?;
        Some((member, *score))
    }

    /// Returns the name of a member without copying it.
    pub fn shared_name(&self, member: &[u8]) -> Option<Rc<[u8]>> {
        let (name, _) = self.scores.get_key_value(member)?;
        Some(Rc::clone(name))
    }

    /// The score of all members, if they have the same.
    pub fn common_score(&self) -> Option<f64> {
        let (first, last) = (self.order.first()?.0, self.order.last()?.0);
        (first == last).then_some(first.0)
    }

    /// Iterates from the score and name `low` up to, but not including, `high`.
    pub fn between(
        &self,
        low: (f64, &[u8]),
        high: Option<(f64, &[u8])>,
    ) -> impl DoubleEndedIterator<Item = (&[u8], f64)> + use<'_> {
        let entry = |(score, name)| (Score(score), Rc::<[u8]>::from(name));
        let high = match high {
            Some(high) => Bound::Excluded(entry(high).max(entry(low))),
            None => Bound::Unbounded,
        };

        let entries = self.order.range((Bound::Included(entry(low)), high));
        entries.map(|(Score(score), member)| (&**member, *score))
    }

    /// Iterates over all members in ascending order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&[u8], f64)> {
        self.order
            .iter()
            .map(|(Score(score), member)| (&**member, *score))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_ordered_by_score_and_then_by_name() {
        let mut set = SortedSet::default();
        for (member, score) in [("b", 2.0), ("c", 1.0), ("a", 2.0), ("d", f64::NEG_INFINITY)] {
            assert_eq!(set.insert(member.as_bytes(), score), None);
        }

        assert_eq!(set.insert(b"c", 3.0), Some(1.0));
        let members: Vec<&[u8]> = set.iter().map(|(member, _)| member).collect();
        assert_eq!(members, [b"d", b"a", b"b", b"c"]);

        assert!(set.remove(b"a") && !set.remove(b"a"));
        assert_eq!(set.pop_first(), Some((b"d".to_vec(), f64::NEG_INFINITY)));
        assert_eq!(set.pop_last(), Some((b"c".to_vec(), 3.0)));
        assert_eq!(set.len(), 1);
    }

    #[test]
    fn positive_and_negative_zero_are_the_same_score() {
        let mut set = SortedSet::default();
        set.insert(b"a", -0.0);
        set.insert(b"a", 0.0);
        assert_eq!(set.iter().count(), 1);
    }
}
