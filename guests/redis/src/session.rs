//! The state that the server keeps for each client.

use crate::blocking::Blocked;
use crate::command::{Access, Spec};
use crate::error::CommandError;
use crate::limits::TRANSACTION_BYTES_MAX;
use crate::reply::{Protocol, Reply};
use crate::request::Request;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

#[derive(Debug)]
pub struct Session {
    pub id: ClientId,
    pub peer: String,
    pub local: String,
    pub connected_at_ms: u64,
    pub active_at_ms: u64,
    pub name: Vec<u8>,
    pub library: Vec<u8>,
    pub library_version: Vec<u8>,
    pub protocol: Protocol,
    /// The client has sent the password, or connected while none was set.
    pub authenticated: bool,
    pub blocked: Option<Blocked>,
    pub database: usize,
    pub transaction: Option<Transaction>,
    pub watched: Vec<Watched>,
    pub channels: BTreeSet<Vec<u8>>,
    pub patterns: BTreeSet<Vec<u8>>,
    pub last_command: String,
    /// Encoded replies and messages that have not been sent yet.
    pub output: Vec<u8>,
    /// The output must not be sent before all earlier writes are synced to disk.
    pub reply_after_sync: bool,
    pub end: Option<End>,
}

/// How a connection is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// After all waiting output has been sent.
    Flush,
    /// Immediately.
    Drop,
}

/// The commands that are queued since `MULTI`.
#[derive(Debug, Default)]
pub struct Transaction {
    pub queue: Vec<Request>,
    pub bytes: usize,
    /// A command could not be queued, so `EXEC` returns an error.
    pub broken: bool,
}

/// A watched key and its version at the time of `WATCH`.
#[derive(Debug)]
pub struct Watched {
    pub database: usize,
    pub key: Vec<u8>,
    pub version: u64,
}

impl Session {
    pub fn new(id: ClientId, peer: String, local: String, now_ms: u64) -> Self {
        Self {
            id,
            peer,
            local,
            connected_at_ms: now_ms,
            active_at_ms: now_ms,
            name: Vec::new(),
            library: Vec::new(),
            library_version: Vec::new(),
            protocol: Protocol::default(),
            authenticated: false,
            blocked: None,
            database: 0,
            transaction: None,
            watched: Vec::new(),
            channels: BTreeSet::new(),
            patterns: BTreeSet::new(),
            last_command: "NULL".to_owned(),
            output: Vec::new(),
            reply_after_sync: false,
            end: None,
        }
    }

    pub fn subscriptions(&self) -> usize {
        self.channels.len() + self.patterns.len()
    }

    /// Returns whether the client is restricted to commands for subscriptions. This applies to
    /// RESP2 clients that have subscriptions.
    pub fn is_in_pubsub_mode(&self) -> bool {
        self.protocol == Protocol::Resp2 && self.subscriptions() > 0
    }

    /// Returns an error if the state of the session does not allow the command.
    pub fn check_state(&self, spec: &'static Spec) -> Result<&'static Spec, CommandError> {
        let is_allowed_in_pubsub_mode =
            spec.access == Access::Subscription || matches!(spec.name, "ping" | "quit" | "reset");
        if self.is_in_pubsub_mode() && !is_allowed_in_pubsub_mode {
            return Err(CommandError::new(format!(
                "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
                spec.name
            )));
        }

        if self.transaction.is_some() && spec.name == "save" {
            return Err(CommandError::fixed(
                "ERR Command not allowed inside a transaction",
            ));
        }
        Ok(spec)
    }

    /// Adds a command to the transaction of the session.
    pub fn queue(&mut self, spec: &Spec, request: &[Vec<u8>]) -> Result<Reply, CommandError> {
        debug_assert_ne!(spec.access, Access::Transaction);

        let bytes: usize = request.iter().map(Vec::len).sum();

        if let Some(transaction) = &mut self.transaction {
            transaction.bytes += bytes;
            if transaction.bytes > TRANSACTION_BYTES_MAX {
                transaction.broken = true;
                transaction.queue = Vec::new();
                return Err(CommandError::fixed("ERR transaction too large"));
            }

            transaction.queue.push(Request::from(request));
        }
        Ok(Reply::Simple("QUEUED"))
    }
}
