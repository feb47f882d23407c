//! A bounded map that removes the least recently used entry to make room, and forgets entries that
//! are idle for too long.
use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;
use std::time::Duration;

use tokio::time::Instant;

/// Holds at most `entries_max` values. A value expires when it is not used for `idle_max`.
#[derive(Debug)]
pub(crate) struct LruCache<K, V> {
    entries: HashMap<K, Entry<V>>,
    /// The keys by [`Entry::last_use`], the least recently used first.
    order: BTreeMap<u64, K>,
    next_use: u64,
    entries_max: usize,
    idle_max: Duration,
}

#[derive(Debug)]
struct Entry<V> {
    value: V,
    /// The number of the last use. Uses are numbered in the order they happen.
    last_use: u64,
    used_at: Instant,
}

impl<K: Copy + Eq + Hash, V> LruCache<K, V> {
    pub(crate) fn new(entries_max: usize, idle_max: Duration) -> Self {
        LruCache {
            entries: HashMap::new(),
            order: BTreeMap::new(),
            next_use: 0,
            entries_max,
            idle_max,
        }
    }

    /// Returns a value without marking it as used.
    pub(crate) fn peek(&self, key: &K) -> Option<&V> {
        let entry = self.entries.get(key)?;
        (entry.used_at.elapsed() < self.idle_max).then_some(&entry.value)
    }

    /// Returns a value and marks it as the most recently used.
    pub(crate) fn touch(&mut self, key: &K) -> Option<&mut V> {
        let entry = self.entries.get_mut(key)?;
        if entry.used_at.elapsed() >= self.idle_max {
            return None;
        }

        self.order.remove(&entry.last_use);
        entry.last_use = self.next_use;
        entry.used_at = Instant::now();
        self.order.insert(entry.last_use, *key);
        self.next_use += 1;

        Some(&mut entry.value)
    }

    /// Inserts or replaces a value and marks it as the most recently used.
    pub(crate) fn put(&mut self, key: K, value: V) {
        self.remove(&key);

        while self.entries.len() >= self.entries_max || self.oldest_has_expired() {
            let Some((_, oldest)) = self.order.pop_first() else {
                break;
            };
            self.entries.remove(&oldest);
        }

        let entry = Entry {
            value,
            last_use: self.next_use,
            used_at: Instant::now(),
        };
        self.order.insert(entry.last_use, key);
        self.entries.insert(key, entry);
        self.next_use += 1;
    }

    pub(crate) fn remove(&mut self, key: &K) {
        if let Some(entry) = self.entries.remove(key) {
            self.order.remove(&entry.last_use);
        }
    }

    pub(crate) fn remove_oldest(&mut self) {
        if let Some((_, oldest)) = self.order.pop_first() {
            self.entries.remove(&oldest);
        }
    }

    fn oldest_has_expired(&self) -> bool {
        let Some((_, key)) = self.order.first_key_value() else {
            return false;
        };
        self.entries
            .get(key)
            .is_some_and(|entry| entry.used_at.elapsed() >= self.idle_max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE_MAX: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn a_full_map_removes_the_least_recently_used_entry() {
        let mut recent = LruCache::new(2, IDLE_MAX);
        recent.put(1, "one");
        recent.put(2, "two");
        assert_eq!(recent.touch(&1), Some(&mut "one"));

        recent.put(3, "three");
        assert_eq!(recent.peek(&1), Some(&"one"));
        assert_eq!(recent.peek(&2), None);
        assert_eq!(recent.peek(&3), Some(&"three"));

        recent.remove(&1);
        assert_eq!(recent.touch(&1), None);
        assert_eq!((recent.entries.len(), recent.order.len()), (1, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn idle_entries_expire() {
        let mut recent = LruCache::new(9, IDLE_MAX);
        recent.put(1, "one");
        recent.put(2, "two");

        tokio::time::advance(IDLE_MAX / 2).await;
        recent.touch(&2);
        tokio::time::advance(IDLE_MAX / 2).await;
        assert_eq!(recent.touch(&1), None);
        assert_eq!(recent.peek(&1), None);
        assert_eq!(recent.peek(&2), Some(&"two"));

        recent.put(3, "three");
        assert_eq!((recent.entries.len(), recent.order.len()), (2, 2));
    }
}
