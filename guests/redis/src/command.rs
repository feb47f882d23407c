//! The definition of commands: their entries in the command table and the arguments of their
//! functions.

use crate::blocking::Wait;
use crate::engine::Engine;
use crate::error::{CommandError, NOT_A_FLOAT, NOT_AN_INTEGER, NOT_POSITIVE};
use crate::keyspace::Keyspace;
use crate::limits::POP_BYTES_UNCHECKED_MAX;
use crate::number::{magnitude, parse_count, parse_float, parse_integer};
use crate::reply::Reply;
use crate::resources;
use crate::session::{ClientId, Session};
use crate::table::TABLE;
use crate::value::Value;

pub type Outcome = Result<Reply, CommandError>;

/// The result of running a command.
#[derive(Debug)]
pub struct Response {
    pub reply: Reply,
    /// If this is set, the command waits. The reply then applies only inside a transaction.
    pub wait: Option<(&'static Spec, Wait)>,
}

impl From<Outcome> for Response {
    fn from(outcome: Outcome) -> Self {
        Self {
            reply: outcome.into(),
            wait: None,
        }
    }
}

/// One entry of the command table.
#[derive(Debug)]
pub struct Spec {
    /// The name in lowercase.
    pub name: &'static str,
    /// The number of words including the name. A negative arity is a minimum.
    pub arity: i64,
    pub access: Access,
    pub keys: KeyPositions,
    pub group: &'static str,
    pub summary: &'static str,
    pub run: Run,
}

/// What a command works on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Read,
    Write,
    /// Writes keys but needs no additional memory, so it also runs when memory is low.
    Free,
    /// Works on no keys.
    Server,
    /// Runs immediately, even between `MULTI` and `EXEC`.
    Transaction,
    /// Manages subscriptions.
    Subscription,
}

/// The positions of the keys among the words: the first, the last (negative positions count from
/// the end) and the step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyPositions(pub i64, pub i64, pub i64);

/// The function that runs a command.
#[derive(Debug, Clone, Copy)]
pub enum Run {
    /// Works on the keys of one database.
    Keys(fn(&mut Call) -> Outcome),
    /// Works on the server or on the connection.
    Server(fn(&mut ServerCall) -> Outcome),
}

impl Spec {
    /// Iterates over the keys among the words of a request.
    pub fn keys_in<'a>(&self, words: &'a [Vec<u8>]) -> impl Iterator<Item = &'a Vec<u8>> + use<'a> {
        let KeyPositions(first, last, step) = self.keys;
        let end = match last {
            0 => 0,
            1.. => magnitude(last) + 1,
            _ => (words.len() + 1).saturating_sub(magnitude(last)),
        };

        let fixed = words.get(magnitude(first)..end).unwrap_or_default();
        let counted = self.counted_keys(words).unwrap_or_default();
        fixed.iter().step_by(magnitude(step).max(1)).chain(counted)
    }

    /// The keys after the argument `numkeys`, if the command has one.
    fn counted_keys<'a>(&self, words: &'a [Vec<u8>]) -> Option<&'a [Vec<u8>]> {
        let at = match self.name {
            "lmpop" | "sintercard" | "zdiff" | "zinter" | "zintercard" | "zmpop" | "zunion" => 1,
            "blmpop" | "bzmpop" | "zdiffstore" | "zinterstore" | "zunionstore" => 2,
            _ => return None,
        };
        let (count, rest) = words.get(at..)?.split_first()?;
        rest.get(..parse_count(count)?)
    }

    /// Returns whether the command accepts this number of words.
    pub fn accepts(&self, words: usize) -> bool {
        let words = i64::try_from(words).unwrap_or(i64::MAX);
        if self.arity >= 0 {
            words == self.arity
        } else {
            words >= -self.arity
        }
    }
}

/// Finds a command by its name, in lowercase or uppercase.
pub fn find(name: &[u8]) -> Option<&'static Spec> {
    let name = name.to_ascii_lowercase();
    let at = TABLE
        .binary_search_by(|spec| spec.name.as_bytes().cmp(&name))
        .ok()?;
    TABLE.get(at)
}

/// The call of a command that works on the keys of one database.
#[derive(Debug)]
pub struct Call<'a> {
    pub keys: &'a mut Keyspace,
    /// All words, starting with the name. Their number matches the arity of the command.
    pub args: &'a [Vec<u8>],
    pub now_ms: u64,
    /// The command comes from the append-only file.
    pub is_replayed: bool,
    pub effect: Effect,
}

/// What is recorded in the append-only file.
#[derive(Debug, Default, PartialEq, Eq)]
pub enum Effect {
    /// Nothing, because the command changed nothing.
    #[default]
    None,
    /// The command as the client sent it.
    Verbatim,
    /// Another command with the same effect. It has the same result whenever it is replayed.
    As(Vec<Vec<u8>>),
    /// Nothing yet, because the command waits for an element.
    Wait(Wait),
}

impl<'a> Call<'a> {
    pub fn arg(&self, at: usize) -> &'a [u8] {
        &self.args[at]
    }

    /// All words starting at `at`.
    pub fn rest(&self, at: usize) -> &'a [Vec<u8>] {
        &self.args[at..]
    }

    pub fn integer(&self, at: usize) -> Result<i64, CommandError> {
        parse_integer(self.arg(at)).ok_or(NOT_AN_INTEGER)
    }

    pub fn count(&self, at: usize) -> Result<usize, CommandError> {
        parse_count(self.arg(at)).ok_or(NOT_POSITIVE)
    }

    pub fn float(&self, at: usize) -> Result<f64, CommandError> {
        parse_float(self.arg(at)).ok_or(NOT_A_FLOAT)
    }

    /// The name of the command in lowercase.
    pub fn name(&self) -> String {
        String::from_utf8_lossy(self.arg(0)).to_lowercase()
    }

    pub fn arity_error(&self) -> CommandError {
        CommandError::arity(&self.name())
    }

    /// Returns an error if there is not enough memory to copy elements of these lengths.
    pub fn check_room(&self, lengths: impl IntoIterator<Item = usize>) -> Result<(), CommandError> {
        if self.is_replayed {
            return Ok(());
        }

        resources::check_reply(resources::elements_bytes(lengths))
    }

    /// Like [`Self::check_room`], for elements that the command removes.
    pub fn check_room_to_pop(
        &self,
        lengths: impl IntoIterator<Item = usize>,
    ) -> Result<(), CommandError> {
        match resources::elements_bytes(lengths) {
            ..=POP_BYTES_UNCHECKED_MAX => Ok(()),
            bytes => self.check_room([bytes]),
        }
    }

    /// Replaces the first key with the result of the command. An empty result deletes the key.
    pub fn store(&mut self, value: Value) {
        let key = self.arg(1);
        if !value.is_empty() {
            self.keys.insert(key, value);
            self.changed();
        } else if self.keys.remove(key).is_some() {
            self.changed_as(&[b"DEL", key]);
        }
    }

    /// Records that the command changed something.
    pub fn changed(&mut self) {
        if self.effect == Effect::None {
            self.effect = Effect::Verbatim;
        }
    }

    pub fn changed_if(&mut self, changed: bool) {
        if changed {
            self.changed();
        }
    }

    /// Records that the command changed something. `words` is written to the append-only file
    /// instead of the command.
    pub fn changed_as<A: AsRef<[u8]>>(&mut self, words: &[A]) {
        self.effect = Effect::As(words.iter().map(|word| word.as_ref().to_vec()).collect());
    }
}

/// The call of a command that works on the server or on its own connection.
#[derive(Debug)]
pub struct ServerCall<'a> {
    pub engine: &'a mut Engine,
    pub client: ClientId,
    pub args: &'a [Vec<u8>],
    pub now_ms: u64,
}

impl<'a> ServerCall<'a> {
    pub fn arg(&self, at: usize) -> &'a [u8] {
        &self.args[at]
    }

    pub fn session(&mut self) -> &mut Session {
        self.engine
            .sessions
            .get_mut(&self.client)
            .expect("a call comes from an open session")
    }

    /// Returns whether the word at `at` is `name`, in lowercase or uppercase.
    pub fn is(&self, at: usize, name: &str) -> bool {
        self.args
            .get(at)
            .is_some_and(|word| word.eq_ignore_ascii_case(name.as_bytes()))
    }

    /// Returns an error if the number of words is not in the range. `name` is the name of the
    /// subcommand.
    pub fn expect_words(
        &self,
        words: std::ops::RangeInclusive<usize>,
        name: &str,
    ) -> Result<(), CommandError> {
        if words.contains(&self.args.len()) {
            Ok(())
        } else {
            Err(CommandError::arity(name))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_found_by_name() {
        assert!(TABLE.is_sorted_by(|a, b| a.name < b.name));
        assert_eq!(find(b"GeT").map(|spec| spec.name), Some("get"));
        assert!(find(b"gets").is_none());
    }
}
