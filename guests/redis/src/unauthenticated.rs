//! Limits the number and the output of clients that have not sent the password. Pure.
//!
//! The parser limits their requests.

use crate::engine::Engine;
use crate::limits::{UNAUTHENTICATED_CLIENTS_MAX, UNAUTHENTICATED_OUTPUT_BYTES_MAX};
use crate::session::{ClientId, End};
use std::cmp::Reverse;
use std::collections::BTreeMap;

impl Engine {
    /// Counts a new client. If there are too many, disconnects the oldest client of the address that
    /// has the most. Rejecting the new client would lock out those that know the password.
    pub fn add_unauthenticated(&mut self, client: ClientId) {
        self.unauthenticated.insert(client);
        if self.unauthenticated.len() <= UNAUTHENTICATED_CLIENTS_MAX {
            return;
        }

        let mut addresses = BTreeMap::new();
        let sessions = self
            .unauthenticated
            .iter()
            .filter_map(|id| self.sessions.get(id));
        for session in sessions.filter(|session| session.end != Some(End::Drop)) {
            let address = session.peer.rsplit_once(':').map(|(address, _)| address);
            let (count, _oldest) = addresses.entry(address).or_insert((0, Reverse(session.id)));
            *count += 1;
        }

        let open: usize = addresses.values().map(|(count, _)| count).sum();
        if open > UNAUTHENTICATED_CLIENTS_MAX
            && let Some((_, Reverse(oldest))) = addresses.into_values().max()
        {
            self.kill(oldest);
        }
    }

    /// Disconnects the client if it needs the password and too much output is waiting.
    pub fn limit_unauthenticated_output(&mut self, client: ClientId) {
        if self.needs_password(client)
            && let Some(session) = self.sessions.get(&client)
            && session.output.len() > UNAUTHENTICATED_OUTPUT_BYTES_MAX
        {
            self.kill(client);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::limits::CLIENTS_MAX;

    /// Returns a server with a password, and a client that has sent it.
    fn start() -> (Engine, ClientId) {
        let mut engine = Engine::new(Config::default(), 0);
        engine.config.password = b"x".to_vec();
        let client = connect(&mut engine, "10.0.0.1:1");
        engine.execute(client, &["AUTH", "x"].map(Vec::from), 0);
        (engine, client)
    }

    fn connect(engine: &mut Engine, peer: &str) -> ClientId {
        engine.connect(peer.to_owned(), String::new(), 0).unwrap()
    }

    #[test]
    fn unread_replies_need_the_password() {
        let (mut engine, known) = start();
        let unknown = connect(&mut engine, "10.0.0.1:2");

        for (client, end) in [(known, None), (unknown, Some(End::Drop))] {
            for _ in 0..200 {
                engine.execute(client, &["PING".into()], 0);
            }
            assert_eq!(engine.sessions[&client].end, end);
        }
    }

    #[test]
    fn many_connections_do_not_lock_out_other_clients() {
        let (mut engine, known) = start();
        let slow = connect(&mut engine, "10.0.0.2:1");

        for port in 0..CLIENTS_MAX {
            let newest = connect(&mut engine, &format!("10.0.0.1:{port}"));
            for dropped in engine.take_woken() {
                assert!(![known, slow, newest].contains(&dropped));
                engine.disconnect(dropped);
            }
        }
        assert_eq!(engine.sessions.len(), UNAUTHENTICATED_CLIENTS_MAX + 1);
    }
}
