//! Clients that wait for an element, for example in `BLPOP`. Pure; `client` runs the timers.
//!
//! After a command or a whole transaction has changed a key, the commands that wait for it run
//! again, the oldest first. No other command runs in between, so none can take their elements.

use crate::command::Spec;
use crate::engine::Engine;
use crate::keyspace::Key;
use crate::limits::DATABASES;
use crate::reply::Reply;
use crate::request::Request;
use crate::session::ClientId;
use crate::value::Table;
use std::collections::VecDeque;
use std::ops::Range;

/// What a command waits for.
#[derive(Debug, PartialEq, Eq)]
pub struct Wait {
    /// The positions of the keys among the words.
    pub keys: Range<usize>,
    /// A value of another type does not end the wait.
    pub type_name: &'static str,
    /// Unix milliseconds.
    pub deadline_ms: Option<u64>,
}

/// The command of a blocked client.
#[derive(Debug)]
pub struct Blocked {
    pub spec: &'static Spec,
    pub request: Request,
    pub wait: Wait,
}

#[derive(Debug, Default)]
pub struct Waiters {
    /// For each database, the clients that wait for each key, the oldest first.
    queues: [Table<Key, Vec<ClientId>>; DATABASES],
    /// The changed keys whose waiters have not been served yet, with their databases.
    changed: VecDeque<(usize, Key)>,
}

impl Waiters {
    /// Records that a command may have changed its keys.
    pub fn note_change(&mut self, database: usize, spec: &Spec, request: &[Vec<u8>]) {
        let queues = &self.queues[database];
        if queues.is_empty() {
            return;
        }

        for key in spec.keys_in(request) {
            if let Some((key, _)) = queues.get_key_value(key.as_slice()) {
                self.changed.push_back((database, Key::clone(key)));
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.queues.iter().all(Table::is_empty)
    }
}

impl Engine {
    pub fn block(&mut self, client: ClientId, blocked: Blocked) {
        let Some(session) = self.sessions.get_mut(&client) else {
            return;
        };

        let queues = &mut self.waiters.queues[session.database];
        for key in &blocked.request[blocked.wait.keys.clone()] {
            let queue = queues.entry(Key::from(key.as_slice())).or_default();
            if queue.last() != Some(&client) {
                queue.push(client);
            }
        }
        session.blocked = Some(blocked);
    }

    /// What a client waits for, if it is blocked.
    pub fn wait_of(&self, client: ClientId) -> Option<&Wait> {
        Some(&self.sessions.get(&client)?.blocked.as_ref()?.wait)
    }

    /// Runs the commands that wait for changed keys. These commands can change further keys.
    pub fn serve_blocked(&mut self, now_ms: u64) {
        while let Some((database, key)) = self.waiters.changed.pop_front() {
            while let Some(client) = self.next_waiter(database, &key)
                && let Some(blocked) = self.take_blocked(client)
            {
                let response = self.run(client, blocked.spec, &blocked.request, now_ms);
                self.await_journal(client);
                self.send_reply(client, &response.reply);
            }
        }
    }

    /// Ends the wait of a client if its deadline has passed.
    pub fn time_out(&mut self, client: ClientId, now_ms: u64) {
        let deadline_ms = self.wait_of(client).and_then(|wait| wait.deadline_ms);
        if deadline_ms.is_some_and(|deadline_ms| deadline_ms < now_ms) {
            self.unblock(client, &Reply::NullArray);
        }
    }

    /// Ends the wait of a client with this reply. Returns `false` if the client is not blocked.
    pub fn unblock(&mut self, client: ClientId, reply: &Reply) -> bool {
        let was_blocked = self.take_blocked(client).is_some();
        if was_blocked {
            self.send_reply(client, reply);
        }
        was_blocked
    }

    /// Ends the wait of a client without a reply, and returns its command.
    pub fn take_blocked(&mut self, client: ClientId) -> Option<Blocked> {
        let session = self.sessions.get_mut(&client)?;
        let blocked = session.blocked.take()?;

        let queues = &mut self.waiters.queues[session.database];
        for key in &blocked.request[blocked.wait.keys.clone()] {
            if let Some(queue) = queues.get_mut(key.as_slice()) {
                queue.retain(|other| *other != client);
                if queue.is_empty() {
                    queues.swap_remove(key.as_slice());
                }
            }
        }
        Some(blocked)
    }

    /// The oldest waiter that can use the value of a key. A closing connection would lose it.
    fn next_waiter(&self, database: usize, key: &[u8]) -> Option<ClientId> {
        let type_name = self.databases[database].get(key)?.type_name();

        for client in self.waiters.queues[database].get(key)? {
            if let Some(session) = self.sessions.get(client)
                && let Some(blocked) = &session.blocked
                && session.end.is_none()
                && blocked.wait.type_name == type_name
            {
                return Some(*client);
            }
        }
        None
    }

    fn send_reply(&mut self, client: ClientId, reply: &Reply) {
        if let Some(session) = self.sessions.get_mut(&client) {
            reply.encode(&mut session.output, session.protocol);
            self.woken.push(client);
        }
    }
}
