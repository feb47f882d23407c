//! The connections of one bucket of a task.
//!
//! A call owns its connection, and returns it only after success. A call that fails or is cancelled closes the
//! connection, so no other call can read its reply. Commands are never repeated, because the server may have
//! executed them.
//!
//! A connection is a pair of pipes of the virtual network, so any thread and any runtime can use it.
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use minicloud_core::spec::{BucketSpec, RedisUrl};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::Failure;
use super::connection::{Connection, Transport};
use crate::guest::store::TaskContext;
use crate::limits::{KEYVALUE_CONNECTIONS_MAX, KEYVALUE_IDLE_MAX, KEYVALUE_TIMEOUT};
use crate::spec::GuestBucket;

pub(super) struct Pool {
    bucket: GuestBucket,
    /// Each connection with the end of its last call. The newest is the last.
    idle: Mutex<Vec<(Connection, Instant)>>,
    calls: Semaphore,
    /// Whether the last call failed. Only the first failure in a row is logged.
    is_failing: AtomicBool,
}

impl Pool {
    pub(super) fn new(bucket: GuestBucket) -> Pool {
        Pool {
            bucket,
            idle: Mutex::default(),
            calls: Semaphore::new(KEYVALUE_CONNECTIONS_MAX),
            is_failing: AtomicBool::new(false),
        }
    }

    pub(super) fn spec(&self) -> &BucketSpec {
        &self.bucket.spec
    }

    /// Runs `work` with a connection, within the timeout.
    pub(super) async fn run<T, F>(
        &self,
        task: &TaskContext,
        work: impl FnOnce(Connection) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<(T, Connection), Failure>>,
    {
        let attempt = async {
            // The host keeps its copy of the arguments while the call waits.
            if !task.memory.has_room_for_buffer(0) {
                return Err(Failure::Memory);
            }

            let _permit = self.calls.acquire().await;
            let connection = match self.take_idle() {
                Some(connection) => connection,
                None => Box::pin(self.connect(task)).await?,
            };
            let (output, connection) = work(connection).await?;
            self.idle.lock().push((connection, Instant::now()));
            Ok(output)
        };

        let result = tokio::time::timeout(KEYVALUE_TIMEOUT, attempt).await;
        let result = result.unwrap_or(Err(Failure::Timeout));
        match &result {
            Ok(_) => self.is_failing.store(false, Ordering::Relaxed),
            Err(failure) => self.record(task, failure),
        }
        result
    }

    fn take_idle(&self) -> Option<Connection> {
        loop {
            let (mut connection, since) = self.idle.lock().pop()?;
            if since.elapsed() < KEYVALUE_IDLE_MAX && connection.is_reusable() {
                return Some(connection);
            }
        }
    }

    fn record(&self, task: &TaskContext, failure: &Failure) {
        // If the server's machine has failed, each of the other connections would fail one more call.
        if matches!(failure, Failure::Io(_) | Failure::Timeout) {
            self.idle.lock().clear();
        }

        if !self.is_failing.swap(true, Ordering::Relaxed) {
            let BucketSpec { name, server, .. } = self.spec();
            task.log_error(&format!("key-value bucket '{name}' at {server}: {failure}"));
        }
    }

    async fn connect(&self, task: &TaskContext) -> Result<Connection, Failure> {
        let server = &self.spec().server;
        let mut connection = Connection::new(transport(task, server).await?, task.memory.clone());

        if let Some(password) = &self.bucket.password {
            let mut command: Vec<&[u8]> = vec![b"AUTH"];
            if let Some(user) = &server.user {
                command.push(user.as_bytes());
            }
            command.push(without_line_break(password));
            connection
                .call(&command)
                .await
                .map_err(without_quotation)?
                .status()?;
        }

        if server.database != 0 {
            let database = server.database.to_string();
            connection
                .call(&[b"SELECT", database.as_bytes()])
                .await?
                .status()?;
        }
        Ok(connection)
    }
}

async fn transport(task: &TaskContext, server: &RedisUrl) -> Result<Box<dyn Transport>, Failure> {
    let connection = task.net.connect_host(&server.host, server.port).await?;
    if server.tls {
        Ok(Box::new(task.tls.connect(&server.host, connection).await?))
    } else {
        Ok(Box::new(connection))
    }
}

/// Editors and `echo` end the file of a secret with a line break.
fn without_line_break(password: &[u8]) -> &[u8] {
    let line = password
        .strip_suffix(b"\r\n")
        .or(password.strip_suffix(b"\n"));
    line.unwrap_or(password)
}

/// A server without the command `AUTH` quotes the password in its error.
fn without_quotation(mut failure: Failure) -> Failure {
    if let Failure::Server(text) = &mut failure
        && let Some(start) = text.find(['\'', '`', '"'])
    {
        text.replace_range(start.., "(in reply to AUTH)");
    }
    failure
}
