//! The configuration, which is set by `arguments` and by `CONFIG SET`. Pure.

use crate::eviction::Policy;
use crate::glob;
use crate::limits::{BULK_BYTES_MAX, CLIENTS_MAX, DATABASES, PASSWORD_BYTES_MAX, PUSHED_BYTES_MAX};
use minicloud_keys::{Table, Verdict};

pub const KEYS: Table = Table::new("redis", include_str!("redis.keys"));

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingError {
    Unknown,
    /// The value is invalid for this reason.
    Invalid(&'static str),
}

/// When the append-only file is synced to disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum AppendFsync {
    /// Before each write is acknowledged.
    Always,
    /// Every second.
    #[default]
    Everysec,
    /// Whenever the operating system does it.
    No,
}

impl AppendFsync {
    pub fn parse(text: &str) -> Option<Self> {
        match text.to_ascii_lowercase().as_str() {
            "always" => Some(Self::Always),
            "everysec" => Some(Self::Everysec),
            "no" => Some(Self::No),
            _ => None,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Always => "always",
            Self::Everysec => "everysec",
            Self::No => "no",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    pub append_fsync: AppendFsync,
    /// Whether there is an append-only file. It is set to `false` if no volume is mounted.
    pub append_only: bool,
    pub port: u16,
    /// `requirepass`. It is empty if clients need no password.
    pub password: Vec<u8>,
    /// `protected-mode`. Without a password, Redis then refuses every client of another task.
    pub is_protected: bool,
    /// `maxmemory`. With 0, only the memory limit of the task applies.
    pub memory_bytes_max: u64,
    pub eviction: Policy,
    /// When Redis would write snapshots. This server uses the append-only file instead.
    pub save: String,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            append_fsync: AppendFsync::default(),
            append_only: true,
            port: 6379,
            password: Vec::new(),
            is_protected: false,
            memory_bytes_max: 0,
            eviction: Policy::NO_EVICTION,
            save: String::new(),
        }
    }
}

impl Config {
    /// Changes a setting of a running server. `name` is in lowercase.
    pub fn change(&mut self, name: &str, value: &[u8]) -> Result<(), SettingError> {
        let fixed = (self.append_only, self.port);
        self.set(name, value)?;

        let needs_file = name == "save" && !value.is_empty() && !self.append_only;
        if needs_file || fixed != (self.append_only, self.port) {
            return Err(SettingError::Invalid("can't set immutable config"));
        }
        if self.refuses_all() {
            return Err(SettingError::Invalid("protected mode needs a password"));
        }
        Ok(())
    }

    pub fn refuses_all(&self) -> bool {
        self.is_protected && self.password.is_empty()
    }

    /// Changes a setting before the server starts. `name` is in lowercase.
    pub fn set(&mut self, name: &str, value: &[u8]) -> Result<(), SettingError> {
        use SettingError::Invalid;
        const FSYNCS: &str = "argument(s) must be one of the following: everysec, always, no";
        const POLICIES: &str = "argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction";

        let text = String::from_utf8_lossy(value).to_lowercase();
        let is_any_address = |address| matches!(address, "0.0.0.0" | "*");

        match (name, text.as_str()) {
            ("appendfsync", text) => {
                self.append_fsync = AppendFsync::parse(text).ok_or(Invalid(FSYNCS))?
            }
            ("appendonly", "yes" | "no") => self.append_only = text == "yes",
            ("appendonly", _) => return Err(Invalid("argument must be 'yes' or 'no'")),
            ("bind", text) if text.split(' ').any(is_any_address) => {}
            ("bind", _) => return Err(Invalid("argument must include 0.0.0.0")),
            ("cluster-enabled", "no") | ("notify-keyspace-events", "") => {}
            ("dir", "/data" | "/data/" | "." | "./") => {}
            ("dir", _) => return Err(Invalid("argument must be /data")),
            ("maxmemory", text) => {
                self.memory_bytes_max =
                    parse_bytes(text).ok_or(Invalid("argument must be a memory value"))?
            }
            ("maxmemory-policy", text) => {
                self.eviction = Policy::parse(text).ok_or(Invalid(POLICIES))?
            }
            ("port", text) => {
                self.port = text
                    .parse()
                    .map_err(|_| Invalid("argument must be a port number"))?
            }
            ("protected-mode", "yes" | "no") => self.is_protected = text == "yes",
            ("protected-mode", _) => return Err(Invalid("argument must be 'yes' or 'no'")),
            ("requirepass", _) if value.len() > PASSWORD_BYTES_MAX => {
                return Err(Invalid("argument must have at most 2048 bytes"));
            }
            ("requirepass", _) => self.password = value.to_vec(),
            ("save", text) if are_save_points(text) => text.clone_into(&mut self.save),
            ("save", _) => return Err(Invalid("Invalid save parameters")),
            _ if matches!(KEYS.verdict(name), Verdict::Harmless(_)) => {}
            _ => return Err(SettingError::Unknown),
        }
        Ok(())
    }

    /// Checks a password, in a time that does not depend on how much of it is right.
    pub fn accepts_password(&self, given: &[u8]) -> bool {
        let mut difference = given.len() ^ self.password.len();
        for (given, expected) in given.iter().zip(self.password.iter().cycle()) {
            difference = std::hint::black_box(difference | usize::from(given ^ expected));
        }
        self.password.is_empty() || difference == 0
    }

    /// Returns all settings whose names match one of the patterns.
    pub fn matching(&self, patterns: &[Vec<u8>]) -> Vec<(&'static str, String)> {
        let matches = |name: &str| {
            patterns
                .iter()
                .any(|pattern| glob::matches(&pattern.to_ascii_lowercase(), name.as_bytes()))
        };

        let yes_no = if self.append_only { "yes" } else { "no" };
        let settings = [
            ("appendfilename", "appendonly.aof".to_owned()),
            ("appendfsync", self.append_fsync.name().to_owned()),
            ("appendonly", yes_no.to_owned()),
            ("bind", "0.0.0.0".to_owned()),
            (
                "client-output-buffer-limit",
                format!("pubsub {PUSHED_BYTES_MAX} 0 0"),
            ),
            ("databases", DATABASES.to_string()),
            ("dir", "/data".to_owned()),
            ("maxclients", CLIENTS_MAX.to_string()),
            ("maxmemory", self.memory_bytes_max.to_string()),
            ("maxmemory-policy", self.eviction.name.to_owned()),
            ("port", self.port.to_string()),
            ("proto-max-bulk-len", BULK_BYTES_MAX.to_string()),
            (
                "requirepass",
                String::from_utf8_lossy(&self.password).into_owned(),
            ),
            ("save", self.save.clone()),
            ("timeout", "0".to_owned()),
        ];

        settings
            .into_iter()
            .filter(|(name, _)| matches(name))
            .collect()
    }
}

/// Returns whether `name` is certainly the name of a setting. Matching a pattern is not enough.
pub fn is_known(name: &str) -> bool {
    KEYS.entries().any(|(known, _)| known == name)
}

/// Parses a size such as `100mb`.
fn parse_bytes(text: &str) -> Option<u64> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let factor = match unit {
        "" | "b" => 1,
        "k" => 1_000,
        "m" => 1_000_000,
        "g" => 1_000_000_000,
        "kb" => 1 << 10,
        "mb" => 1 << 20,
        "gb" => 1 << 30,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(factor)
}

/// Returns whether `text` consists of pairs of seconds and numbers of changes.
fn are_save_points(text: &str) -> bool {
    let mut words = text.split_ascii_whitespace();
    words.clone().count().is_multiple_of(2) && words.all(|word| word.parse::<u64>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_found_by_pattern() {
        let config = Config::default();
        let found = config.matching(&[b"SAVE".to_vec(), b"append*".to_vec()]);
        let names: Vec<&str> = found.iter().map(|(name, _)| *name).collect();
        assert_eq!(
            names,
            ["appendfilename", "appendfsync", "appendonly", "save"]
        );
    }
}
