//! The format of the append-only file: records commands and replays them. Pure.

use crate::request::{Parser, ProtocolError, Request};
use guest_common::resp::encode_command;

/// Records write commands until they are appended to the file.
#[derive(Debug, Default)]
pub struct Journal {
    enabled: bool,
    pending: Vec<u8>,
    /// The total number of recorded bytes, including pending ones.
    end: u64,
    /// The database that the last recorded command applies to. `None` before the first `SELECT`.
    database: Option<usize>,
    transaction: TransactionState,
}

/// Whether the journal is inside a transaction.
#[derive(Debug, Default, PartialEq, Eq)]
enum TransactionState {
    #[default]
    Outside,
    /// A transaction has started, but no command is recorded yet.
    Begun,
    Inside,
}

impl Journal {
    /// Starts recording. Before this call, commands are dropped.
    pub fn enable(&mut self) {
        self.enabled = true;
    }

    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// The position after the last recorded command.
    ///
    /// A reply that depends on this command must not be sent before the file is written up to this
    /// position.
    pub fn end(&self) -> u64 {
        self.end
    }

    pub fn record<A: AsRef<[u8]>>(&mut self, database: usize, command: &[A]) {
        if !self.enabled {
            return;
        }

        let before = self.pending.len();
        if self.transaction == TransactionState::Begun {
            encode_command(&mut self.pending, &["MULTI"]);
            self.transaction = TransactionState::Inside;
        }
        if self.database != Some(database) {
            encode_command(&mut self.pending, &["SELECT", &database.to_string()]);
            self.database = Some(database);
        }

        encode_command(&mut self.pending, command);
        self.end += (self.pending.len() - before) as u64;
    }

    /// Starts a transaction. All commands that are recorded until [`Self::commit`] are replayed
    /// together or not at all.
    pub fn begin(&mut self) {
        self.transaction = TransactionState::Begun;
    }

    pub fn commit(&mut self) {
        if std::mem::take(&mut self.transaction) == TransactionState::Inside {
            let before = self.pending.len();
            encode_command(&mut self.pending, &["EXEC"]);
            self.end += (self.pending.len() - before) as u64;
        }
    }

    /// The memory in bytes that pending commands use.
    pub fn buffer_bytes(&self) -> usize {
        self.pending.capacity()
    }

    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Takes the bytes to append to the file.
    pub fn take_pending(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.pending)
    }

    /// Prepares for a new file, in which no database is selected yet.
    pub fn switch_file(&mut self) {
        self.database = None;
    }
}

/// Replays a file in chunks.
#[derive(Debug, Default)]
pub struct Replay {
    parser: Parser,
    /// The commands of a `MULTI` whose `EXEC` has not been read yet.
    transaction: Option<Vec<Request>>,
    /// The number of bytes that have been read.
    read: u64,
    /// The length of the part that consists of complete commands and transactions.
    complete: u64,
}

impl Replay {
    /// Reads the next chunk of the file. Passes each complete command to `apply`, and the commands
    /// of a transaction after its end.
    pub fn feed(
        &mut self,
        chunk: &[u8],
        mut apply: impl FnMut(Request),
    ) -> Result<(), ProtocolError> {
        let mut buffer = self.parser.take_buffer(chunk.len());
        buffer.extend_from_slice(chunk);
        self.parser.put_buffer(buffer);
        self.read += chunk.len() as u64;

        while let Some(request) = self.parser.next_request()? {
            self.step(request, &mut apply);
        }
        Ok(())
    }

    fn step(&mut self, request: Request, apply: &mut impl FnMut(Request)) {
        let is = |name: &str| request[0].eq_ignore_ascii_case(name.as_bytes());

        match &mut self.transaction {
            None if is("MULTI") => self.transaction = Some(Vec::new()),
            None => apply(request),
            Some(_) if is("EXEC") => {
                let queue = self.transaction.take().unwrap_or_default();
                queue.into_iter().for_each(apply);
            }
            Some(queue) => queue.push(request),
        }

        if self.transaction.is_none() {
            self.complete = self.read - self.parser.unread() as u64;
        }
    }

    /// The length of the part that consists of complete commands and transactions.
    pub fn complete(&self) -> u64 {
        self.complete
    }

    /// The length of the incomplete part at the end, which a crash can leave.
    pub fn incomplete(&self) -> u64 {
        self.read - self.complete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replays `bytes` in chunks of the given size. Returns the commands and the length of the
    /// complete part.
    fn replay(bytes: &[u8], chunk_bytes: usize) -> (Vec<String>, u64) {
        let mut replay = Replay::default();
        let mut commands = Vec::new();
        for chunk in bytes.chunks(chunk_bytes) {
            let apply =
                |request: Request| commands.push(String::from_utf8(request.join(&b' ')).unwrap());
            replay.feed(chunk, apply).unwrap();
        }
        assert_eq!(replay.complete() + replay.incomplete(), bytes.len() as u64);
        (commands, replay.complete())
    }

    #[test]
    fn a_select_is_recorded_when_the_database_changes_and_in_a_new_file() {
        let mut journal = Journal::default();
        journal.record(0, &["SET", "lost", "x"]);
        assert_eq!(journal.end(), 0);

        journal.enable();
        journal.record(0, &["SET", "a", "1"]);
        journal.record(0, &["SET", "b", "2"]);
        journal.record(3, &["DEL", "c"]);

        let bytes = journal.take_pending();
        assert_eq!(journal.end(), bytes.len() as u64);
        let (commands, _) = replay(&bytes, 5);
        assert_eq!(
            commands,
            ["SELECT 0", "SET a 1", "SET b 2", "SELECT 3", "DEL c"]
        );

        journal.switch_file();
        journal.record(3, &["DEL", "d"]);
        assert_eq!(
            replay(&journal.take_pending(), 999).0,
            ["SELECT 3", "DEL d"]
        );
    }

    #[test]
    fn an_incomplete_end_loses_only_the_last_command_or_transaction() {
        let mut journal = Journal::default();
        journal.enable();
        journal.record(0, &["SET", "a", "1"]);
        journal.begin();
        journal.record(0, &["INCR", "x"]);
        journal.record(0, &["INCR", "y"]);
        journal.commit();
        journal.begin();
        journal.commit();

        let bytes = journal.take_pending();
        assert_eq!(
            replay(&bytes, 999).0,
            ["SELECT 0", "SET a 1", "INCR x", "INCR y"]
        );

        for cut in 0..=bytes.len() {
            let (commands, complete) = replay(&bytes[..cut], 3);
            let count = commands.len();
            assert!(matches!(count, 0 | 1 | 2 | 4), "{cut}: {commands:?}");
            assert!(complete <= cut as u64);
            assert_eq!(replay(&bytes[..complete as usize], 7), (commands, complete));
        }
    }
}
