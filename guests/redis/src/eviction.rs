//! Enforces `maxmemory`: deletes keys as `maxmemory-policy` says, or rejects writes.
//!
//! As in Redis, the key to delete is the best of a random sample.

use crate::engine::Engine;
use crate::error::{CommandError, OUT_OF_MEMORY};
use crate::keyspace::Key;
use crate::limits::{
    EVICTION_RESERVE_BYTES_MAX, EVICTION_RESERVE_DIVISOR, EVICTION_RESERVE_DIVISOR_WITH_MAXMEMORY,
    EVICTION_SAMPLES, EVICTIONS_FOR_GROWTH_MAX, EVICTIONS_MAX, SMALL_BYTES,
    UNAUTHENTICATED_CLIENT_BYTES,
};
use crate::memory;
use crate::number::random_below;
use crate::session::ClientId;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Policy {
    pub name: &'static str,
    scope: Scope,
    choice: Choice,
}

/// Which keys can be evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scope {
    None,
    Expiring,
    All,
}

/// Which key is evicted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Choice {
    LeastRecent,
    NextToExpire,
    Random,
}

impl Policy {
    pub const NO_EVICTION: Self = Self::new("noeviction", Scope::None, Choice::Random);

    /// The server does not count uses, so LFU works like LRU.
    const ALL: [Self; 8] = [
        Self::NO_EVICTION,
        Self::new("allkeys-lru", Scope::All, Choice::LeastRecent),
        Self::new("allkeys-lfu", Scope::All, Choice::LeastRecent),
        Self::new("allkeys-random", Scope::All, Choice::Random),
        Self::new("volatile-lru", Scope::Expiring, Choice::LeastRecent),
        Self::new("volatile-lfu", Scope::Expiring, Choice::LeastRecent),
        Self::new("volatile-random", Scope::Expiring, Choice::Random),
        Self::new("volatile-ttl", Scope::Expiring, Choice::NextToExpire),
    ];

    const fn new(name: &'static str, scope: Scope, choice: Choice) -> Self {
        Self {
            name,
            scope,
            choice,
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|policy| policy.name == name)
    }

    pub fn evicts(self) -> bool {
        self.scope != Scope::None
    }
}

impl Engine {
    /// Prepares for a write of up to `new_keys` keys. Returns an error if the server uses more than
    /// `maxmemory` and no key can be evicted.
    pub fn make_room(&mut self, client: ClientId, new_keys: usize) -> Result<(), CommandError> {
        if self.config.eviction.evicts() {
            self.evict_for_task_limit(self.selected_database(client), new_keys);
        }

        let limit = self.config.memory_bytes_max;
        // Clients without the password must not be able to use up `maxmemory`.
        let exempt = self.unauthenticated.len() * UNAUTHENTICATED_CLIENT_BYTES;
        if limit == 0 || self.evict_down_to(limit.saturating_add(exempt as u64)) {
            Ok(())
        } else {
            Err(OUT_OF_MEMORY)
        }
    }

    /// Evicts keys if the memory limit of the task is reached before `maxmemory`.
    fn evict_for_task_limit(&mut self, database: usize, new_keys: usize) {
        // Deleted keys leave gaps instead of one free block. The aim is therefore to stop growing.
        if memory::is_plentiful(self.reserve_bytes(memory::used_bytes())) {
            self.scarce_at_bytes = None;
        } else {
            let used = self.counted_bytes();
            let limit = *self.scarce_at_bytes.get_or_insert(used);
            self.evict_down_to(limit as u64);
        }

        for _ in 0..EVICTIONS_FOR_GROWTH_MAX {
            let growth = self.databases[database].growth(new_keys);
            if growth == 0 || memory::has_room(growth + SMALL_BYTES) || !self.evict() {
                break;
            }
        }
    }

    /// The memory that eviction keeps free for large requests and replies.
    fn reserve_bytes(&self, used_bytes: usize) -> usize {
        let divisor = match self.config.memory_bytes_max {
            0 => EVICTION_RESERVE_DIVISOR,
            _ => EVICTION_RESERVE_DIVISOR_WITH_MAXMEMORY,
        };
        (used_bytes / divisor).min(EVICTION_RESERVE_BYTES_MAX)
    }

    /// Returns `false` if there are not enough keys to evict.
    fn evict_down_to(&mut self, bytes: u64) -> bool {
        for _ in 0..EVICTIONS_MAX {
            if self.counted_bytes() as u64 <= bytes {
                break;
            }
            if !self.evict() {
                return false;
            }
        }
        true
    }

    /// The journal does not count, because each eviction makes it longer.
    fn counted_bytes(&self) -> usize {
        memory::used_bytes().saturating_sub(self.journal.buffer_bytes())
    }

    /// Deletes one key. Returns `false` if the policy allows none.
    pub fn evict(&mut self) -> bool {
        let policy = self.config.eviction;
        let mut best: Option<(u64, usize, Key)> = None;

        for (database, keys) in self.databases.iter().enumerate() {
            for sample in keys.sample(EVICTION_SAMPLES) {
                if matches!(
                    (policy.scope, sample.expires_at_ms),
                    (Scope::None, _) | (Scope::Expiring, None)
                ) {
                    continue;
                }

                let rank = match policy.choice {
                    Choice::LeastRecent => sample.used_at_ms,
                    Choice::NextToExpire => sample.expires_at_ms.unwrap_or(u64::MAX),
                    Choice::Random => random_below(usize::MAX) as u64,
                };
                if best.as_ref().is_none_or(|(lowest, ..)| rank < *lowest) {
                    best = Some((rank, database, Key::clone(sample.key)));
                }
            }
        }

        let Some((_, database, key)) = best else {
            return false;
        };
        self.databases[database].remove(&key);
        self.journal.record(database, &[b"DEL", &*key]);
        self.stats.evicted_keys += 1;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::limits::MEMORY_HEADROOM_BYTES;

    #[test]
    fn a_task_of_64_mib_has_room_for_a_maxmemory_of_24_mib() {
        let mut engine = Engine::new(Config::default(), 0);
        engine.config.set("maxmemory", b"24mb").unwrap();

        let used = 24 << 20;
        assert!(used + engine.reserve_bytes(used) + MEMORY_HEADROOM_BYTES < 60 << 20);
        assert_eq!(engine.reserve_bytes(1 << 30), EVICTION_RESERVE_BYTES_MAX);
    }
}
