//! One database with its keys, values and expiration times. Pure; the time is an argument.
//!
//! A key stays in the same slot until it is deleted. The cursor of `SCAN` is a slot number, so a
//! scan returns every key that exists during the whole scan.

use crate::error::{CommandError, WRONG_TYPE};
use crate::number::random_below;
use crate::value::{Kind, Table, Value};
use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;

pub type Key = Rc<[u8]>;

#[derive(Debug, Default)]
pub struct Keyspace {
    slots: Vec<Option<Slot>>,
    /// The numbers of the empty slots.
    free: Vec<usize>,
    /// The slot number of each key.
    index: Table<Key, usize>,
    /// Expiration times in Unix milliseconds, with the slot number.
    expiries: BTreeSet<(u64, usize)>,
    /// The number of changes so far. The version of a slot is this number at its last change.
    changes: u64,
    /// The keys that have changed since a rewrite of the append-only file started, if one is
    /// running.
    changed_keys: Option<HashSet<Key>>,
}

#[derive(Debug)]
struct Slot {
    key: Key,
    value: Value,
    expires_at_ms: Option<u64>,
    version: u64,
    /// When a command last named the key. It is only updated if keys can be evicted.
    used_at_ms: u64,
}

/// A key that could be evicted.
#[derive(Debug)]
pub struct Sample<'a> {
    pub key: &'a Key,
    pub used_at_ms: u64,
    pub expires_at_ms: Option<u64>,
}

impl Keyspace {
    pub fn len(&self) -> usize {
        self.index.len()
    }

    pub fn is_empty(&self) -> bool {
        self.index.is_empty()
    }

    /// Estimates how many bytes the tables allocate at once when keys are added.
    pub fn growth(&self, keys: usize) -> usize {
        let slots = if self.len() + keys > self.slots.capacity() {
            2 * self.slots.capacity() * size_of::<Option<Slot>>()
        } else {
            0
        };

        let index = if self.len() + keys > self.index.capacity() {
            3 * self.index.capacity() * size_of::<(usize, Key, usize)>()
        } else {
            0
        };

        slots + index
    }

    /// The number of keys with an expiration time.
    pub fn expiring(&self) -> usize {
        self.expiries.len()
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        self.index.contains_key(key)
    }

    pub fn get(&self, key: &[u8]) -> Option<&Value> {
        self.slot(key).map(|slot| &slot.value)
    }

    pub fn expires_at_ms(&self, key: &[u8]) -> Option<u64> {
        self.slot(key).and_then(|slot| slot.expires_at_ms)
    }

    /// The version of a key. It is different after each change of the key, and 0 if the key does
    /// not exist.
    pub fn version(&self, key: &[u8]) -> u64 {
        self.slot(key).map_or(0, |slot| slot.version)
    }

    /// Returns the value of a key, or an error if it has another type.
    pub fn read<K: Kind>(&self, key: &[u8]) -> Result<Option<&K>, CommandError> {
        match self.get(key) {
            Some(value) => K::of(value).map(Some).ok_or(WRONG_TYPE),
            None => Ok(None),
        }
    }

    /// Returns the value of a key so that it can be changed, or an error if it has another type.
    ///
    /// Call [`Self::remove_if_empty`] after removing elements.
    pub fn write<K: Kind>(&mut self, key: &[u8]) -> Result<Option<&mut K>, CommandError> {
        let Some(&at) = self.index.get(key) else {
            return Ok(None);
        };

        self.touch(at);
        match &mut self.slots[at] {
            Some(slot) => K::of_mut(&mut slot.value).map(Some).ok_or(WRONG_TYPE),
            None => Ok(None),
        }
    }

    /// Like [`Self::write`], but creates a missing key with an empty value.
    pub fn write_or_create<K: Kind>(&mut self, key: &[u8]) -> Result<&mut K, CommandError> {
        if !self.contains(key) {
            self.insert(key, K::default().into_value());
        }
        self.write(key)?.ok_or(WRONG_TYPE)
    }

    /// Sets a key to a value of any type and removes its expiration time.
    pub fn insert(&mut self, key: &[u8], value: Value) {
        match self.index.get(key) {
            Some(&at) => {
                self.clear_expiry(at);
                self.replace_at(at, value);
            }
            None => self.insert_new(Rc::from(key), value),
        }
    }

    /// Sets a key to a value of any type and keeps its expiration time.
    pub fn replace(&mut self, key: &[u8], value: Value) {
        match self.index.get(key) {
            Some(&at) => self.replace_at(at, value),
            None => self.insert_new(Rc::from(key), value),
        }
    }

    pub fn remove(&mut self, key: &[u8]) -> Option<Value> {
        let at = *self.index.get(key)?;
        self.remove_at(at).map(|slot| slot.value)
    }

    pub fn remove_if_empty(&mut self, key: &[u8]) {
        if self.get(key).is_some_and(Value::is_empty) {
            self.remove(key);
        }
    }

    /// Sets or removes the expiration time of a key. Returns `false` if the key does not exist.
    pub fn set_expiry(&mut self, key: &[u8], expires_at_ms: Option<u64>) -> bool {
        let Some(&at) = self.index.get(key) else {
            return false;
        };

        self.clear_expiry(at);
        self.touch(at);

        if let (Some(slot), Some(when)) = (&mut self.slots[at], expires_at_ms) {
            slot.expires_at_ms = Some(when);
            self.expiries.insert((when, at));
        }
        true
    }

    /// Removes one expired key, if there is one.
    pub fn pop_expired(&mut self, now_ms: u64) -> Option<Key> {
        let &(when, at) = self.expiries.first()?;
        if when > now_ms {
            return None;
        }
        self.remove_at(at).map(|slot| slot.key)
    }

    /// Iterates over all keys with their values and expiration times, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&Key, &Value, Option<u64>)> {
        self.slots
            .iter()
            .flatten()
            .map(|slot| (&slot.key, &slot.value, slot.expires_at_ms))
    }

    /// Reads `count` slots, starting at `cursor`. Returns the next cursor and the keys in these
    /// slots. At the end, the next cursor is 0.
    pub fn scan(&self, cursor: u64, count: usize) -> (u64, Vec<&Key>) {
        let end = self.slots.len();
        let from = usize::try_from(cursor).unwrap_or(usize::MAX).min(end);
        let to = from.saturating_add(count.max(1)).min(end);

        let slots = self.slots[from..to].iter().flatten();
        let keys = slots.map(|slot| &slot.key).collect();
        let next = if to == end { 0 } else { to as u64 };
        (next, keys)
    }

    pub fn mark_used(&mut self, key: &[u8], now_ms: u64) {
        if let Some(&at) = self.index.get(key)
            && let Some(slot) = &mut self.slots[at]
        {
            slot.used_at_ms = now_ms;
        }
    }

    /// Returns up to `count` random keys, and up to `count` keys that expire next.
    pub fn sample(&self, count: usize) -> impl Iterator<Item = Sample<'_>> {
        let length = self.len();
        let random = (0..count.min(length)).map(move |step| {
            let position = if length <= count {
                step
            } else {
                random_below(length)
            };
            self.index[position]
        });
        let expiring = self.expiries.iter().take(count).map(|(_, at)| *at);

        let slots = random
            .chain(expiring)
            .filter_map(|at| self.slots[at].as_ref());
        slots.map(|slot| Sample {
            key: &slot.key,
            used_at_ms: slot.used_at_ms,
            expires_at_ms: slot.expires_at_ms,
        })
    }

    pub fn clear(&mut self) {
        let mut changed_keys = self.changed_keys.take();
        if let Some(changed) = &mut changed_keys {
            changed.extend(self.index.keys().cloned());
        }

        // The counter continues, so that a new key does not get the version of a deleted one.
        *self = Self {
            changes: self.changes + 1,
            changed_keys,
            ..Self::default()
        };
    }

    /// Starts to record which keys change. Drops all earlier records.
    pub fn track_changes(&mut self) {
        self.changed_keys = Some(HashSet::new());
    }

    /// Returns the keys that have changed since the last call, or since recording started.
    /// Recording continues.
    pub fn take_changes(&mut self) -> HashSet<Key> {
        self.changed_keys
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }

    pub fn stop_tracking(&mut self) {
        self.changed_keys = None;
    }

    fn slot(&self, key: &[u8]) -> Option<&Slot> {
        self.slots[*self.index.get(key)?].as_ref()
    }

    fn insert_new(&mut self, key: Key, value: Value) {
        let slot = Slot {
            key: Rc::clone(&key),
            value,
            expires_at_ms: None,
            version: 0,
            used_at_ms: 0,
        };

        let at = match self.free.pop() {
            Some(at) => {
                self.slots[at] = Some(slot);
                at
            }
            None => {
                self.slots.push(Some(slot));
                self.slots.len() - 1
            }
        };

        self.index.insert(key, at);
        self.touch(at);
    }

    fn replace_at(&mut self, at: usize, value: Value) {
        if let Some(slot) = &mut self.slots[at] {
            slot.value = value;
        }
        self.touch(at);
    }

    fn remove_at(&mut self, at: usize) -> Option<Slot> {
        self.touch(at);
        self.clear_expiry(at);
        let slot = self.slots[at].take()?;
        self.index.swap_remove(&slot.key);
        self.free.push(at);
        Some(slot)
    }

    fn clear_expiry(&mut self, at: usize) {
        let Some(slot) = &mut self.slots[at] else {
            return;
        };
        if let Some(when) = slot.expires_at_ms.take() {
            self.expiries.remove(&(when, at));
        }
    }

    /// Gives a slot a new version and records the change.
    fn touch(&mut self, at: usize) {
        self.changes += 1;
        if let Some(slot) = &mut self.slots[at] {
            slot.version = self.changes;
            if let Some(changed) = &mut self.changed_keys {
                changed.insert(Rc::clone(&slot.key));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::{List, Text};

    fn text(text: &str) -> Value {
        Value::Text(text.as_bytes().to_vec())
    }

    #[test]
    fn values_of_another_type_are_rejected() {
        let mut keys = Keyspace::default();
        keys.insert(b"k", text("v"));

        assert_eq!(keys.read::<List>(b"k"), Err(WRONG_TYPE));
        assert_eq!(keys.write_or_create::<List>(b"k").err(), Some(WRONG_TYPE));
        assert_eq!(keys.read::<Text>(b"k"), Ok(Some(&b"v".to_vec())));
        assert_eq!(keys.read::<Text>(b"other"), Ok(None));
    }

    #[test]
    fn keys_expire_in_order_and_setting_a_key_removes_its_expiration_time() {
        let mut keys = Keyspace::default();
        for (key, when) in [("a", 30), ("b", 10), ("c", 20), ("d", 10)] {
            keys.insert(key.as_bytes(), text("v"));
            keys.set_expiry(key.as_bytes(), Some(when));
        }
        keys.insert(b"d", text("new"));

        assert_eq!(keys.pop_expired(9), None);
        assert_eq!(keys.pop_expired(25).as_deref(), Some(b"b".as_slice()));
        assert_eq!(keys.pop_expired(25).as_deref(), Some(b"c".as_slice()));
        assert_eq!(keys.pop_expired(25), None);

        keys.replace(b"a", text("kept"));
        assert_eq!(
            (
                keys.len(),
                keys.expires_at_ms(b"a"),
                keys.expires_at_ms(b"d")
            ),
            (2, Some(30), None)
        );
    }

    #[test]
    fn a_scan_returns_every_key_that_exists_during_the_whole_scan() {
        let mut keys = Keyspace::default();
        for number in 0..100 {
            keys.insert(format!("stay{number}").as_bytes(), text("v"));
            keys.insert(format!("go{number}").as_bytes(), text("v"));
        }

        let mut seen = HashSet::new();
        let mut cursor = 0;
        let mut round = 0;
        loop {
            let (next, found) = keys.scan(cursor, 7);
            seen.extend(found.into_iter().cloned());
            keys.remove(format!("go{round}").as_bytes());
            keys.insert(format!("new{round}").as_bytes(), text("v"));
            (cursor, round) = (next, round + 1);
            if cursor == 0 {
                break;
            }
        }

        assert!((0..100).all(|number| seen.contains(format!("stay{number}").as_bytes())));
    }

    #[test]
    fn a_key_that_is_created_again_has_a_new_version() {
        let mut keys = Keyspace::default();
        keys.insert(b"k", text("v"));

        let before = keys.version(b"k");
        keys.remove(b"k");
        assert_eq!(keys.version(b"k"), 0);
        keys.insert(b"k", text("v"));
        assert_ne!(keys.version(b"k"), before);

        let before = keys.version(b"k");
        keys.clear();
        keys.insert(b"k", text("v"));
        assert_ne!(keys.version(b"k"), before);
    }
}
