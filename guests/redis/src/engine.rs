//! The core of the server: sessions, databases and the execution of commands. Pure; sockets and
//! files are handled elsewhere.

use crate::blocking::{Blocked, Waiters};
use crate::command::{self, Access, Call, Effect, Response, Run, ServerCall, Spec};
use crate::config::{AppendFsync, Config};
use crate::error::{CommandError, OUT_OF_MEMORY};
use crate::journal::Journal;
use crate::keyspace::Keyspace;
use crate::limits::{CLIENTS_MAX, DATABASES, PUSHED_BYTES_MAX};
use crate::refusals::{Reason, Refusals};
use crate::reply::Reply;
use crate::request::ProtocolError;
use crate::resources;
use crate::session::{ClientId, End, Session};
use std::collections::{BTreeMap, BTreeSet};

/// The client of the session that replays the append-only file.
const REPLAY_CLIENT: ClientId = ClientId(0);

#[derive(Debug)]
pub struct Engine {
    pub config: Config,
    pub databases: Vec<Keyspace>,
    pub sessions: BTreeMap<ClientId, Session>,
    /// The clients that have needed the password since they connected.
    pub unauthenticated: BTreeSet<ClientId>,
    pub journal: Journal,
    pub stats: Stats,
    /// Requests of commands to the task that writes the append-only file.
    pub aof_requests: Vec<AofRequest>,
    /// The error of the last failed write to the append-only file. While it is set, write commands
    /// are rejected.
    pub write_error: Option<String>,
    /// Clients whose output or connection state was changed by another client.
    pub woken: Vec<ClientId>,
    pub waiters: Waiters,
    /// The memory usage in bytes at which the memory of the task became scarce, while it is.
    pub scarce_at_bytes: Option<usize>,
    pub refusals: Refusals,
    /// The position of the journal that must be in the file before a client gets its next reply, even
    /// while the file cannot be written.
    pub(crate) own_positions: BTreeMap<ClientId, u64>,
    last_client: u64,
}

#[derive(Debug, Default)]
pub struct Stats {
    pub started_at_ms: u64,
    pub connections: u64,
    pub commands: u64,
    pub expired_keys: u64,
    pub evicted_keys: u64,
    pub rejected_connections: u64,
    pub saved_at_ms: u64,
    pub file_bytes: u64,
    pub rewriting: bool,
}

/// A request to the task that writes the append-only file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AofRequest {
    /// Sync the file to disk now.
    Sync,
    /// Rewrite the file.
    Rewrite,
}

/// Replies, and the condition for sending them.
#[derive(Debug, Default)]
pub struct Output {
    pub bytes: Vec<u8>,
    /// The append-only file must contain the journal up to this position.
    pub position: u64,
    /// The file must also be synced to disk up to this position.
    pub sync: bool,
}

impl Engine {
    pub fn new(config: Config, now_ms: u64) -> Self {
        let stats = Stats {
            started_at_ms: now_ms,
            saved_at_ms: now_ms,
            ..Stats::default()
        };

        Self {
            config,
            databases: (0..DATABASES).map(|_| Keyspace::default()).collect(),
            sessions: BTreeMap::new(),
            unauthenticated: BTreeSet::new(),
            journal: Journal::default(),
            stats,
            aof_requests: Vec::new(),
            write_error: None,
            woken: Vec::new(),
            waiters: Waiters::default(),
            scarce_at_bytes: None,
            refusals: Refusals::default(),
            own_positions: BTreeMap::new(),
            last_client: 0,
        }
    }

    /// Adds a client. Returns an error if there are too many clients.
    pub fn connect(
        &mut self,
        peer: String,
        local: String,
        now_ms: u64,
    ) -> Result<ClientId, CommandError> {
        if self.sessions.len() >= CLIENTS_MAX {
            self.stats.rejected_connections += 1;
            self.refusals.note(Reason::Clients, now_ms);
            return Err(CommandError::fixed("ERR max number of clients reached"));
        }

        self.stats.connections += 1;
        self.last_client += 1;
        let id = ClientId(self.last_client);

        let mut session = Session::new(id, peer, local, now_ms);
        session.authenticated = self.config.password.is_empty();
        self.sessions.insert(id, session);
        if self.needs_password(id) {
            self.add_unauthenticated(id);
        }
        Ok(id)
    }

    pub fn disconnect(&mut self, client: ClientId) {
        self.take_blocked(client);
        self.sessions.remove(&client);
        self.unauthenticated.remove(&client);
        self.own_positions.remove(&client);
    }

    /// Whether a client may get its output if the file has the journal up to `reached`.
    ///
    /// A read waits for the writes that it may have seen. While the file cannot be written, that would
    /// stop all clients, so only those wait whose own writes are missing.
    pub fn may_send(&self, client: ClientId, output: &Output, reached: u64) -> bool {
        let has_own_writes = || {
            self.own_positions
                .get(&client)
                .is_none_or(|own| reached >= *own)
        };
        reached >= output.position || (self.write_error.is_some() && has_own_writes())
    }

    /// Holds back the replies to a client until the file has all that is recorded so far.
    pub(crate) fn await_journal(&mut self, client: ClientId) {
        self.own_positions.insert(client, self.journal.end());
    }

    /// Returns an error while the append-only file cannot be written.
    pub(crate) fn check_writable(&self) -> Result<(), CommandError> {
        match &self.write_error {
            Some(error) => Err(CommandError::new(format!(
                "MISCONF Errors writing to the AOF file: {error}"
            ))),
            None => Ok(()),
        }
    }

    /// Returns whether the client must send the password before it can run commands.
    pub fn needs_password(&self, client: ClientId) -> bool {
        let is_authenticated = |session: &Session| session.authenticated;
        !self.config.password.is_empty()
            && client != REPLAY_CLIENT
            && !self.sessions.get(&client).is_some_and(is_authenticated)
    }

    /// Runs one request and adds its reply to the output of the client, or blocks the client.
    ///
    /// The client must not be blocked already.
    pub fn execute(&mut self, client: ClientId, request: &[Vec<u8>], now_ms: u64) {
        self.expire(now_ms);
        let Some(session) = self.sessions.get_mut(&client) else {
            return;
        };
        session.active_at_ms = now_ms;
        let earlier_bytes = session.output.len();

        self.stats.commands += 1;
        let position = self.journal.end();
        let Response { reply, wait } = self.dispatch(client, request, now_ms);
        if self.journal.end() > position {
            self.await_journal(client);
        }

        if let Some((spec, wait)) = wait {
            let request = request.to_vec();
            self.block(
                client,
                Blocked {
                    spec,
                    request,
                    wait,
                },
            );
        } else if let Some(session) = self.sessions.get_mut(&client) {
            // The messages that the client has published to itself follow the reply.
            let output = &mut session.output;
            let messages = output.get(earlier_bytes..).unwrap_or_default().to_vec();
            output.truncate(earlier_bytes);
            reply.encode(output, session.protocol);
            output.extend_from_slice(&messages);
        }

        self.limit_unauthenticated_output(client);
        self.serve_blocked(now_ms);
    }

    /// Sends a protocol error to the client and closes the connection.
    pub fn reject(&mut self, client: ClientId, error: ProtocolError) {
        if let Some(session) = self.sessions.get_mut(&client) {
            let reply = Reply::Error(CommandError::new(error.0));
            reply.encode(&mut session.output, session.protocol);
            session.end = Some(End::Flush);
        }
    }

    /// Takes the output that is waiting for the client.
    pub fn take_output(&mut self, client: ClientId) -> Output {
        let position = self.journal.end();
        let always = self.config.append_fsync == AppendFsync::Always;
        let Some(session) = self.sessions.get_mut(&client) else {
            return Output::default();
        };

        let sync = std::mem::take(&mut session.reply_after_sync) || always;
        Output {
            bytes: std::mem::take(&mut session.output),
            position,
            sync,
        }
    }

    /// Takes the list of clients whose output or connection state was changed by another client.
    pub fn take_woken(&mut self) -> Vec<ClientId> {
        std::mem::take(&mut self.woken)
    }

    /// Deletes all expired keys.
    pub fn expire(&mut self, now_ms: u64) {
        for (database, keys) in self.databases.iter_mut().enumerate() {
            while let Some(key) = keys.pop_expired(now_ms) {
                self.journal.record(database, &[b"DEL", &*key]);
                self.stats.expired_keys += 1;
            }
        }
    }

    /// Adds a message to the output of a client. A client with more than `PUSHED_BYTES_MAX` of
    /// unread output is disconnected.
    pub fn push(&mut self, client: ClientId, message: &Reply) {
        let Some(session) = self.sessions.get_mut(&client) else {
            return;
        };
        if session.end.is_some() {
            return;
        }

        message.encode(&mut session.output, session.protocol);
        if session.output.len() > PUSHED_BYTES_MAX {
            session.output = Vec::new();
            session.end = Some(End::Drop);
        }

        self.woken.push(client);
    }

    /// Closes the connection of another client.
    pub fn kill(&mut self, client: ClientId) {
        if let Some(session) = self.sessions.get_mut(&client) {
            session.end = Some(End::Drop);
            self.woken.push(client);
        }
    }

    /// Runs one command of the append-only file.
    ///
    /// No keys expire during the replay, because the file also contains the deletions of expired
    /// keys.
    pub fn replay(&mut self, request: &[Vec<u8>]) -> Result<(), String> {
        let session = || Session::new(REPLAY_CLIENT, String::new(), String::new(), 0);
        self.sessions.entry(REPLAY_CLIENT).or_insert_with(session);

        match self.dispatch(REPLAY_CLIENT, request, 0).reply {
            Reply::Error(error) => Err(error.text().to_owned()),
            _ => Ok(()),
        }
    }

    pub fn end_replay(&mut self) {
        self.sessions.remove(&REPLAY_CLIENT);
        self.woken.clear();
        self.aof_requests.clear();
    }

    /// Runs a command or queues it for a transaction.
    fn dispatch(&mut self, client: ClientId, request: &[Vec<u8>], now_ms: u64) -> Response {
        let admitted = self.admit(client, request);
        let Some(session) = self.sessions.get_mut(&client) else {
            return Ok(Reply::Null).into();
        };

        let spec = match admitted.and_then(|spec| session.check_state(spec)) {
            Ok(spec) => spec,
            Err(error) => {
                if error == OUT_OF_MEMORY {
                    self.refusals.note(Reason::MaxMemory, now_ms);
                }
                if let Some(transaction) = &mut session.transaction {
                    transaction.broken = true;
                }
                return Err(error).into();
            }
        };
        spec.name.clone_into(&mut session.last_command);

        if session.transaction.is_some() && spec.access != Access::Transaction {
            return session.queue(spec, request).into();
        }
        self.run(client, spec, request, now_ms)
    }

    /// Finds the command of a request. Checks the number of arguments, the password and `maxmemory`.
    fn admit(
        &mut self,
        client: ClientId,
        request: &[Vec<u8>],
    ) -> Result<&'static Spec, CommandError> {
        let name = request.first().map_or(&[][..], Vec::as_slice);
        let spec = command::find(name).ok_or_else(|| CommandError::unknown_command(request))?;
        if !spec.accepts(request.len()) {
            return Err(CommandError::arity(spec.name));
        }

        if self.needs_password(client) && !matches!(spec.name, "auth" | "hello" | "quit" | "reset")
        {
            return Err(CommandError::fixed("NOAUTH Authentication required."));
        }

        if spec.access == Access::Write && client != REPLAY_CLIENT {
            self.check_writable()?;
            self.make_room(client, request.len())?;
        }
        Ok(spec)
    }

    /// Runs a command that has been admitted, and records its effect in the journal.
    pub fn run(
        &mut self,
        client: ClientId,
        spec: &'static Spec,
        request: &[Vec<u8>],
        now_ms: u64,
    ) -> Response {
        let database = self.selected_database(client);
        if let Err(error) = self.check_resources(client, database, spec, request) {
            if error == OUT_OF_MEMORY {
                self.refusals.note(Reason::TaskMemory, now_ms);
            }
            return Err(error).into();
        }

        let run = match spec.run {
            Run::Keys(run) => run,
            Run::Server(run) => {
                let mut call = ServerCall {
                    engine: self,
                    client,
                    args: request,
                    now_ms,
                };
                return run(&mut call).into();
            }
        };

        let mut call = Call {
            keys: &mut self.databases[database],
            args: request,
            now_ms,
            is_replayed: client == REPLAY_CLIENT,
            effect: Effect::None,
        };
        let mut response = Response::from(run(&mut call));

        if self.config.eviction.evicts() {
            for key in spec.keys_in(request) {
                call.keys.mark_used(key, now_ms);
            }
        }
        if matches!(call.effect, Effect::Verbatim | Effect::As(_)) {
            self.waiters.note_change(database, spec, request);
        }

        match call.effect {
            Effect::None => {}
            Effect::Verbatim => self.journal.record(database, request),
            Effect::As(words) => self.journal.record(database, &words),
            Effect::Wait(wait) => response.wait = Some((spec, wait)),
        }
        response
    }

    pub fn selected_database(&self, client: ClientId) -> usize {
        let session = self.sessions.get(&client);
        session.map_or(0, |session| session.database)
    }

    /// Returns an error if the append-only file cannot be written or if there is not enough memory.
    fn check_resources(
        &self,
        client: ClientId,
        database: usize,
        spec: &Spec,
        request: &[Vec<u8>],
    ) -> Result<(), CommandError> {
        if matches!(spec.access, Access::Write | Access::Free) {
            self.check_writable()?;
        }

        // All acknowledged writes must be restored, regardless of the free memory.
        if client == REPLAY_CLIENT {
            return Ok(());
        }

        resources::check(&self.databases[database], spec, request)
    }
}
