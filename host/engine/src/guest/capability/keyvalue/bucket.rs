//! The operations on a bucket, as Redis commands.
//!
//! Each value is a Redis string, so other programs can use the same data. No command needs scripts.
use std::sync::Arc;

use super::Failure;
use super::connection::{Connection, Reply};
use super::pool::Pool;
use crate::guest::store::TaskContext;
use crate::limits::{KEYVALUE_BATCH_KEYS_MAX, KEYVALUE_PAGE_KEYS};

/// The value of a key, or `None` if the key does not exist.
pub(super) type Value = Option<Vec<u8>>;

pub(super) struct Bucket {
    pub task: Arc<TaskContext>,
    /// A result of `Buckets::find`.
    pub index: u32,
}

pub(super) enum Swap {
    Done,
    /// The key was changed, and now has this value.
    Conflict(Value),
}

impl Bucket {
    pub(super) async fn get(&self, key: &str) -> Result<Value, Failure> {
        self.call(&[b"GET", &self.key(key)]).await?.value()
    }

    pub(super) async fn set(&self, key: &str, value: &[u8]) -> Result<(), Failure> {
        self.call(&[b"SET", &self.key(key), value]).await?.status()
    }

    pub(super) async fn exists(&self, key: &str) -> Result<bool, Failure> {
        Ok(self.call(&[b"EXISTS", &self.key(key)]).await?.integer()? > 0)
    }

    pub(super) async fn increment(&self, key: &str, delta: i64) -> Result<i64, Failure> {
        let (key, delta) = (self.key(key), delta.to_string());
        self.call(&[b"INCRBY", &key, delta.as_bytes()])
            .await?
            .integer()
    }

    /// Returns one value for each key.
    pub(super) async fn get_many(&self, keys: &[String]) -> Result<Vec<Value>, Failure> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }

        let values = self.call_with_keys(b"MGET", keys).await?.array()?;
        if values.len() != keys.len() {
            return Err(Failure::InvalidReply);
        }
        values.into_iter().map(Reply::value).collect()
    }

    pub(super) async fn set_many(&self, pairs: &[(String, Vec<u8>)]) -> Result<(), Failure> {
        if pairs.is_empty() {
            return Ok(());
        }

        let keys = self.keys(pairs.iter().map(|(key, _)| key))?;
        let mut command: Vec<&[u8]> = vec![b"MSET"];
        for (key, (_, value)) in keys.iter().zip(pairs) {
            command.extend([key.as_slice(), value]);
        }
        self.call(&command).await?.status()
    }

    pub(super) async fn delete_many(&self, keys: &[String]) -> Result<(), Failure> {
        if !keys.is_empty() {
            self.call_with_keys(b"DEL", keys).await?.integer()?;
        }
        Ok(())
    }

    /// Returns a page of keys, and the cursor of the next page. Omits keys that are not UTF-8.
    pub(super) async fn list_keys(
        &self,
        cursor: Option<u64>,
    ) -> Result<(Vec<String>, Option<u64>), Failure> {
        let prefix = &self.pool().spec().prefix;
        let (cursor, count) = (
            cursor.unwrap_or(0).to_string(),
            KEYVALUE_PAGE_KEYS.to_string(),
        );
        let pattern = pattern(prefix);
        let command = ["SCAN", &cursor, "MATCH", &pattern, "COUNT", &count].map(str::as_bytes);

        let reply = self.call(&command).await?.array()?;
        let Ok([Reply::Bulk(next), Reply::Array(found)]) = <[Reply; 2]>::try_from(reply) else {
            return Err(Failure::InvalidReply);
        };
        let next = str::from_utf8(&next)
            .ok()
            .and_then(|text| text.parse().ok());
        let next: u64 = next.ok_or(Failure::InvalidReply)?;

        let mut keys = Vec::new();
        for key in found {
            if let Some(Ok(mut key)) = key.value()?.map(String::from_utf8)
                && key.starts_with(prefix)
            {
                key.drain(..prefix.len());
                keys.push(key);
            }
        }
        Ok((keys, (next != 0).then_some(next)))
    }

    /// Sets a key if it still has the value `old`.
    ///
    /// The key is watched only during this call. Otherwise each `cas` handle would occupy a connection.
    pub(super) async fn swap(&self, key: &str, old: &Value, new: &[u8]) -> Result<Swap, Failure> {
        let key = self.key(key);
        let work = |mut redis: Connection| async move {
            redis.call(&[b"WATCH", &key]).await?.status()?;
            let current = redis.call(&[b"GET", &key]).await?.value()?;
            if current != *old {
                redis.call(&[b"UNWATCH"]).await?.status()?;
                return Ok((Swap::Conflict(current), redis));
            }

            redis.call(&[b"MULTI"]).await?.status()?;
            redis.call(&[b"SET", &key, new]).await?.status()?;
            let swap = match redis.call(&[b"EXEC"]).await? {
                Reply::Array(_) => Swap::Done,
                Reply::Null => Swap::Conflict(redis.call(&[b"GET", &key]).await?.value()?),
                _ => return Err(Failure::InvalidReply),
            };
            Ok((swap, redis))
        };
        self.pool().run(&self.task, work).await
    }

    async fn call_with_keys(&self, name: &[u8], keys: &[String]) -> Result<Reply, Failure> {
        let keys = self.keys(keys.iter())?;
        let mut command = vec![name];
        command.extend(keys.iter().map(Vec::as_slice));
        self.call(&command).await
    }

    async fn call(&self, command: &[&[u8]]) -> Result<Reply, Failure> {
        let work = |mut redis: Connection| async move { Ok((redis.call(command).await?, redis)) };
        self.pool().run(&self.task, work).await
    }

    /// Returns the name of a key on the server.
    fn key(&self, key: &str) -> Vec<u8> {
        [self.pool().spec().prefix.as_bytes(), key.as_bytes()].concat()
    }

    fn keys<'a>(
        &self,
        keys: impl ExactSizeIterator<Item = &'a String>,
    ) -> Result<Vec<Vec<u8>>, Failure> {
        if keys.len() > KEYVALUE_BATCH_KEYS_MAX {
            return Err(Failure::TooManyKeys);
        }
        Ok(keys.map(|key| self.key(key)).collect())
    }

    fn pool(&self) -> &Pool {
        &self.task.buckets.pools[self.index as usize]
    }
}

/// Returns the pattern of `SCAN` for all keys with a prefix.
fn pattern(prefix: &str) -> String {
    let mut pattern = String::new();
    for c in prefix.chars() {
        if matches!(c, '*' | '?' | '[' | '\\') {
            pattern.push('\\');
        }
        pattern.push(c);
    }
    pattern + "*"
}
