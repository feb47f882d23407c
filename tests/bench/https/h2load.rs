//! Puts load on an HTTPS server with h2load.
//!
//! h2load offers one cipher and, except in one load, one key exchange, so all servers do the same work. It never
//! resumes a session, so each new connection has a full handshake.
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, ensure};

use super::HOST;
use crate::peer::{Missing, program};

const DURATION: &str = "--duration=2";
/// The handshakes of kept connections happen in this time, which is not measured.
const WARM_UP: &str = "--warm-up-time=300ms";
const CIPHER: &str = "TLS_AES_128_GCM_SHA256";
const CLOSE: &str = "--header=connection: close";

pub(super) const LOADS: &[Load] = &[
    Load {
        name: "http1",
        description: "requests on 32 kept connections of HTTP/1.1",
        protocol: "http/1.1",
        options: &["--h1", "--clients=32", WARM_UP, DURATION],
    },
    Load {
        name: "http2",
        description: "requests on 4 connections of HTTP/2 with 8 streams each",
        protocol: "h2",
        options: &[
            "--clients=4",
            "--max-concurrent-streams=8",
            WARM_UP,
            DURATION,
        ],
    },
    Load {
        name: "handshakes",
        description: "new connections of TLS 1.3 with one request each",
        protocol: "http/1.1",
        // With a duration, h2load sometimes opens new connections forever.
        options: &["--h1", "--clients=16", "--requests=3000", CLOSE],
    },
    Load {
        name: "handshakes-any-curve",
        description: "the same if the client offers the curves of a browser",
        protocol: "http/1.1",
        options: &[
            "--h1",
            "--clients=16",
            "--requests=600",
            "--groups=X25519:P-256:P-384",
            CLOSE,
        ],
    },
];

pub(super) struct Load {
    pub name: &'static str,
    pub description: &'static str,
    protocol: &'static str,
    options: &'static [&'static str],
}

pub(super) struct Run {
    pub per_second: f64,
    pub p99_ms: f64,
}

pub(super) struct H2load(PathBuf);

impl Load {
    pub(super) fn keeps_connections(&self) -> bool {
        !self.options.contains(&CLOSE)
    }
}

impl H2load {
    pub(super) fn find() -> Result<H2load, Missing> {
        program("h2load", "nghttp2-client").map(H2load)
    }

    pub(super) fn reaches(&self, server: SocketAddr) -> bool {
        let report = self.report(server, &[]);
        report.is_ok_and(|report| report.contains(" 1 succeeded"))
    }

    pub(super) fn run(&self, load: &Load, server: SocketAddr) -> anyhow::Result<Run> {
        let log = tempfile::NamedTempFile::new()?;
        let log_option = format!("--log-file={}", log.path().display());
        let options = [load.options, &[&log_option]].concat();
        let report = self.report(server, &options)?;

        let protocol = format!("Application protocol: {}", load.protocol);
        for expected in [CIPHER, &protocol, " 0 failed, 0 errored", " 0 3xx"] {
            ensure!(
                report.contains(expected),
                "h2load does not report '{expected}' for {server}: {report}"
            );
        }

        parse(&std::fs::read_to_string(log.path())?)
            .with_context(|| format!("cannot read the log of h2load: {report}"))
    }

    fn report(&self, server: SocketAddr, options: &[&str]) -> anyhow::Result<String> {
        let output = Command::new(&self.0)
            .args(["--tls13-ciphers", CIPHER, "--groups", "X25519"])
            .args(["--connect-to", &server.to_string()])
            .args(options)
            .arg(format!("https://{HOST}/"))
            .output()?;
        Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }
}

/// Each line of the log has the start, the status and the duration of a request.
fn parse(log: &str) -> Option<Run> {
    let mut durations_us: Vec<u64> = Vec::new();
    let mut ends_us = Vec::new();
    for line in log.lines() {
        let mut fields = line.split('\t');
        let start_us: u64 = fields.next()?.parse().ok()?;
        let duration_us = fields.nth(1)?.parse().ok()?;
        durations_us.push(duration_us);
        ends_us.push(start_us + duration_us);
    }
    durations_us.sort_unstable();

    let count = durations_us.len();
    let elapsed_us = ends_us.iter().max()? - ends_us.iter().min()?;
    Some(Run {
        per_second: count as f64 * 1e6 / elapsed_us as f64,
        p99_ms: durations_us[count * 99 / 100] as f64 / 1e3,
    })
}
