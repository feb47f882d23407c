//! A service that connects wherever the test asks it to. `guests/test/egress2` lists its commands.
use std::io::{self, Read, Write};
use std::net::TcpStream;

use super::world::World;
use crate::support::namespace::Namespace;
use crate::support::{Node, TIMEOUT, wait_for, wait_until};

pub(super) struct Probe<'a> {
    hub: &'a Namespace,
    manager: &'a Node,
    pub name: String,
    port: u16,
}

/// A command that is running.
pub(super) struct Pending(io::Result<TcpStream>);

/// One way to reach an echo server.
pub(super) struct Attempt {
    pub command: String,
    pub if_allowed: &'static str,
    pub if_denied: &'static str,
}

/// Returns a command for HTTP, for TCP, and for connected and unconnected UDP.
pub(super) fn attempts(host: &str, port: u16) -> [Attempt; 4] {
    let get = format!("get http://{}/", authority(host, port));
    [
        (get, "200 hello", "HttpRequestDenied"),
        (format!("tcp {host} {port} 4"), "4 bytes", "AccessDenied"),
        (format!("udp {host} {port}"), "4 bytes", "AccessDenied"),
        (format!("udp-to {host} {port}"), "4 bytes", "AccessDenied"),
    ]
    .map(|(command, if_allowed, if_denied)| Attempt {
        command,
        if_allowed,
        if_denied,
    })
}

pub(super) fn authority(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    }
}

impl<'a> Probe<'a> {
    pub(super) fn new(world: &'a World, name: &str, port: u16) -> Probe<'a> {
        let name = name.to_owned();
        Probe {
            hub: &world.machines.hub,
            manager: world.manager(),
            name,
            port,
        }
    }

    pub(super) fn started(self) -> Probe<'a> {
        self.wait_for("", "unknown command");
        self
    }

    pub(super) fn begin(&self, command: &str) -> Pending {
        let address = (self.manager.ip, self.port);
        let request = format!(
            "GET /{} HTTP/1.0\r\nhost: probe\r\n\r\n",
            command.replace(' ', ",")
        );

        Pending(self.hub.enter(|| {
            let mut stream = TcpStream::connect(address)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            stream.write_all(request.as_bytes())?;
            Ok(stream)
        }))
    }

    pub(super) fn ask(&self, command: &str) -> String {
        self.begin(command).result()
    }

    #[track_caller]
    pub(super) fn check(&self, command: &str, expected: &str) {
        assert_eq!(self.ask(command), expected, "{}: {command}", self.name);
    }

    #[track_caller]
    pub(super) fn check_contains(&self, command: &str, expected: &str) {
        let result = self.ask(command);
        assert!(
            result.contains(expected),
            "{}: {command}: {result}",
            self.name
        );
    }

    #[track_caller]
    pub(super) fn wait_for(&self, command: &str, expected: &str) {
        let what = format!("{}: '{command}' gives '{expected}'", self.name);
        wait_until(&what, || self.ask(command) == expected);
    }

    #[track_caller]
    pub(super) fn check_allowed(&self, host: &str, port: u16) {
        for attempt in attempts(host, port) {
            self.check(&attempt.command, attempt.if_allowed);
        }
    }

    #[track_caller]
    pub(super) fn check_denied(&self, host: &str, port: u16) {
        for attempt in attempts(host, port) {
            self.check(&attempt.command, attempt.if_denied);
        }
    }

    /// Waits until the log contains this text, and returns the log.
    #[track_caller]
    pub(super) fn log_with(&self, text: &str) -> String {
        let command = format!("service logs --raw {}", self.name);
        wait_for(&format!("{} logs '{text}'", self.name), || {
            let output = self.manager.cli(&command);
            let log = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            log.contains(text).then_some(log)
        })
    }

    /// Returns these counters of `stats`.
    pub(super) fn stats<const N: usize>(&self, names: [&str; N]) -> [u64; N] {
        let rows = self
            .manager
            .rows(&format!("stats --no-stream {}", self.name));
        names.map(|name| rows[0][name].as_u64().unwrap())
    }

    /// Changes the service, and waits until its new task answers.
    #[track_caller]
    pub(super) fn update(&self, flags: &str) {
        let command = format!("service update --update-monitor 1ms {flags} {}", self.name);
        self.manager.ok(&command);
        self.wait_for("", "unknown command");
    }
}

impl Pending {
    pub(super) fn result(self) -> String {
        let mut response = String::new();
        let read = self
            .0
            .and_then(|mut stream| stream.read_to_string(&mut response));
        match response.split_once("\r\n\r\n") {
            Some((_, body)) => body.to_owned(),
            None => format!("no response: {read:?}"),
        }
    }
}
