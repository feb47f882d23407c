//! Tests that run the scripts in `scripts/` and compare the output.
//!
//! A script contains these steps:
//!
//! - `> GET k` sends a request from the current client
//! - `client b` makes `b` the current client
//! - `after 1500` advances the time by 1500 ms
//! - `disconnect` closes the connection of the current client
//! - `evict` evicts one key, as if memory were full
//! - `crash` starts a new server that replays the journal
//!
//! The lines after a step are its expected output. `GOLDEN=write cargo test -p redis` updates them.
//! At the end of each script, the test checks that replaying the journal restores the same
//! databases.

use crate::config::Config;
use crate::dump::Dump;
use crate::engine::Engine;
use crate::journal::Replay;
use crate::request::Parser;
use crate::session::ClientId;
use guest_common::resp::{self, Value};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

const START_MS: u64 = 1_700_000_000_000;

/// A server with its clients and its append-only file.
struct World {
    engine: Engine,
    clients: BTreeMap<String, ClientId>,
    current: String,
    now_ms: u64,
    /// The append-only file.
    file: Vec<u8>,
}

impl World {
    fn new() -> Self {
        let mut engine = Engine::new(Config::default(), START_MS);
        engine.journal.enable();
        let clients = BTreeMap::new();
        Self {
            engine,
            clients,
            current: "a".to_owned(),
            now_ms: START_MS,
            file: Vec::new(),
        }
    }

    fn client(&mut self) -> ClientId {
        if let Some(id) = self.clients.get(&self.current) {
            return *id;
        }
        let peer = format!("10.0.0.{}:5000", self.clients.len() + 2);
        let id = self
            .engine
            .connect(peer, "10.0.0.1:6379".to_owned(), self.now_ms)
            .unwrap();
        self.clients.insert(self.current.clone(), id);
        id
    }

    /// Runs one step and returns its output.
    fn step(&mut self, line: &str) -> String {
        let client = self.client();
        if let Some(name) = line.strip_prefix("client ") {
            self.current = name.to_owned();
        } else if let Some(ms) = line.strip_prefix("after ") {
            self.now_ms += ms.parse::<u64>().unwrap();
            for client in self.clients.values() {
                self.engine.time_out(*client, self.now_ms);
            }
        } else if line == "disconnect" {
            self.engine.disconnect(client);
        } else if line == "evict" {
            self.engine.evict();
        } else if line == "crash" {
            self.crash();
        } else if let Some(request) = line.strip_prefix("> ") {
            let mut parser = Parser::default();
            parser.put_buffer(format!("{request}\n").into_bytes());
            while let Some(request) = parser.next_request().unwrap() {
                assert!(self.engine.wait_of(client).is_none(), "blocked: {line}");
                self.engine.execute(client, &request, self.now_ms);
            }
        } else {
            panic!("unknown step: {line}");
        }

        self.file.extend(self.engine.journal.take_pending());
        self.received()
    }

    /// Starts a new server that replays the file. All clients are disconnected.
    fn crash(&mut self) {
        self.engine = restored_from(&self.file);
        self.engine.journal.enable();
        self.clients.clear();
    }

    /// The replies and messages that the clients have received since the last step.
    fn received(&mut self) -> String {
        let mut text = String::new();
        for (name, id) in &self.clients {
            let bytes = self.engine.take_output(*id).bytes;
            let prefix = if *name == self.current {
                String::new()
            } else {
                format!("{name} receives ")
            };
            for line in rendered(&bytes) {
                writeln!(text, "{prefix}{line}").unwrap();
            }
        }
        text
    }

    /// Checks that the journal and a rewritten file both restore the same databases.
    fn check(&mut self) {
        for client in self.clients.values() {
            self.engine.disconnect(*client);
        }
        assert!(self.engine.waiters.is_empty());

        self.engine.expire(self.now_ms);
        self.file.extend(self.engine.journal.take_pending());

        let restored = restored_from(&self.file);
        assert_eq!(
            content(&restored),
            content(&self.engine),
            "replaying the journal gives other databases"
        );

        let mut dump = Dump::of_all();
        let mut step = Vec::new();
        let mut rewritten = Vec::new();
        while dump.step(&self.engine, 1, &mut step) {
            rewritten.append(&mut step);
        }
        let restored = restored_from(&rewritten);
        assert_eq!(
            content(&restored),
            content(&self.engine),
            "replaying a rewritten file gives other databases"
        );
    }
}

fn restored_from(file: &[u8]) -> Engine {
    let mut engine = Engine::new(Config::default(), START_MS);
    let mut replay = Replay::default();
    let apply = |request: Vec<Vec<u8>>| engine.replay(&request).unwrap();
    replay.feed(file, apply).unwrap();
    assert_eq!(replay.incomplete(), 0);
    engine.end_replay();
    engine
}

/// All keys of all databases as text, in an order that can be compared.
fn content(engine: &Engine) -> Vec<String> {
    let mut lines = Vec::new();
    for (index, keys) in engine.databases.iter().enumerate() {
        for (key, value, expiry) in keys.iter() {
            let key = String::from_utf8_lossy(key);
            lines.push(format!("{index} {key} {expiry:?} {}", sorted(value)));
        }
    }
    lines.sort();
    lines
}

/// Formats a value. Hashes and sets are sorted.
fn sorted(value: &crate::value::Value) -> String {
    use crate::value::Value::{self, Hash, Set};
    match value {
        Hash(hash) => format!("{:?}", hash.iter().collect::<BTreeMap<_, _>>()),
        Value::SortedSet(set) => format!("{:?}", set.iter().collect::<Vec<_>>()),
        Set(set) => format!(
            "{:?}",
            set.iter().collect::<std::collections::BTreeSet<_>>()
        ),
        other => format!("{other:?}"),
    }
}

/// Formats replies as text. Bytes that are not RESP2 are returned as they are.
fn rendered(mut bytes: &[u8]) -> Vec<String> {
    let mut lines = Vec::new();
    while !bytes.is_empty() {
        match resp::parse(bytes) {
            Ok(Some((value, used))) => {
                lines.push(shown(&value));
                bytes = &bytes[used..];
            }
            _ => {
                lines.push(format!(
                    "raw {}",
                    String::from_utf8_lossy(bytes).escape_debug()
                ));
                break;
            }
        }
    }
    lines
}

fn shown(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::Simple(text) => text.clone(),
        Value::Error(text) => format!("error {text}"),
        Value::Integer(number) => number.to_string(),
        Value::Bulk(bytes) => format!("{:?}", String::from_utf8_lossy(bytes)),
        Value::Array(items) => format!(
            "[{}]",
            items.iter().map(shown).collect::<Vec<_>>().join(", ")
        ),
    }
}

fn is_step(line: &str) -> bool {
    line.starts_with("> ")
        || line.starts_with("client ")
        || line.starts_with("after ")
        || matches!(line, "crash" | "disconnect" | "evict")
}

/// Runs a script and returns it with its actual output.
fn played(script: &str) -> String {
    let mut world = World::new();
    let mut text = String::new();

    for line in script
        .lines()
        .filter(|line| line.is_empty() || line.starts_with('#') || is_step(line))
    {
        writeln!(text, "{line}").unwrap();
        if is_step(line) {
            text.push_str(&world.step(line));
        }
    }

    world.check();
    text
}

#[test]
fn all_scripts_have_the_expected_output() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts");
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();

    assert!(!paths.is_empty());
    for path in paths {
        let script = std::fs::read_to_string(&path).unwrap();
        let actual = played(&script);

        if std::env::var_os("GOLDEN").is_some() {
            std::fs::write(&path, actual).unwrap();
        } else {
            for (number, (actual, expected)) in actual.lines().zip(script.lines()).enumerate() {
                assert_eq!(actual, expected, "{}:{}", path.display(), number + 1);
            }
            assert_eq!(
                actual.lines().count(),
                script.lines().count(),
                "{}",
                path.display()
            );
        }
    }
}

#[test]
fn a_scan_returns_every_element_that_exists_during_the_whole_scan() {
    for (add, remove, scan) in [
        ("HSET k @ 1", "HDEL", "HSCAN"),
        ("SADD k @", "SREM", "SSCAN"),
        ("ZADD k 1 @", "ZREM", "ZSCAN"),
    ] {
        let mut world = World::new();
        for number in 0..600 {
            world.step(&format!("> {}", add.replace('@', &format!("m{number}"))));
        }

        // The first 200 elements can be removed during the scan.
        let (mut seen, mut cursor) = (String::new(), "0".to_owned());
        for round in 0..100 {
            let page = world.step(&format!("> {scan} k {cursor}"));
            seen.push_str(&page);
            cursor = page.split('"').nth(1).unwrap().to_owned();
            if cursor == "0" {
                break;
            }
            world.step(&format!("> {remove} k m{round} m{}", round + 100));
            world.step(&format!("> {}", add.replace('@', &format!("new{round}"))));
        }

        assert!(cursor == "0" && seen.lines().count() > 10, "{scan}");
        for number in 200..600 {
            assert!(seen.contains(&format!("\"m{number}\"")), "{scan} {number}");
        }
    }
}

#[test]
fn a_server_with_a_password_replays_its_file() {
    let config = Config {
        password: b"secret".to_vec(),
        ..Config::default()
    };
    let request = ["SET", "k", "v"].map(Vec::from);
    assert_eq!(Engine::new(config, START_MS).replay(&request), Ok(()));
}

#[test]
fn only_the_writer_waits_while_the_file_cannot_be_written() {
    let mut world = World::new();
    world.step("> SET old 1");
    world.step("> SET brief 1 PX 10");
    let written = world.engine.journal.end();
    let may_send = |world: &mut World| {
        let client = world.client();
        let output = world.engine.take_output(client);
        world.engine.may_send(client, &output, written)
    };

    world.step("client waiter");
    world.step("> BLPOP queue 0");
    world.step("client writer");
    world.step("> RPUSH queue 1");
    world.step("client a");
    assert!(!may_send(&mut world));

    world.engine.write_error = Some("full".to_owned());
    world.step("after 20");
    assert_eq!(world.step("> MGET old brief"), "[\"1\", nil]\n");
    for refused in ["> SET old 2", "> DEL old", "> SAVE"] {
        assert!(
            world.step(refused).starts_with("error MISCONF"),
            "{refused}"
        );
    }
    assert!(may_send(&mut world));

    for client in ["client writer", "client waiter"] {
        world.step(client);
        assert!(!may_send(&mut world), "{client}");
    }
}
