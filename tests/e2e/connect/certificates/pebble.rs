//! Pebble, the ACME server of Let's Encrypt for tests. It really validates the challenges.
use std::io::copy;
use std::net::{IpAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::site::{HTTP_PORT, HTTPS_PORT, Pair};
use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, Node, quote, wait_for, wait_until, words};

pub(super) const ACME_PORT: u16 = 14000;
const MANAGEMENT_PORT: u16 = 15000;
const DNS_PORT: u16 = 18053;
/// Nothing listens on these ports, unless the test creates a [`Gate`].
pub(super) const GATE_PORT: u16 = 15002;
pub(super) const CLOSED_PORT: u16 = 15003;

pub(super) struct Pebble {
    pub process: Background,
    /// The root of the certificates that it issues. Each start creates a new one.
    pub root: PathBuf,
    _dns: Background,
}

/// The address and the HTTPS certificate of an ACME server. They outlive its process.
pub(super) struct Server {
    pub ip: IpAddr,
    pub pair: Pair,
}

pub(super) fn is_installed() -> bool {
    installed(&["pebble", "pebble-challtestsrv", "curl", "openssl"])
}

impl Server {
    pub(super) fn new(cluster: &Cluster, last_octet: u8) -> Server {
        let ip = cluster.address(last_octet);
        Server {
            ip,
            pair: Pair::for_years(cluster, &ip.to_string(), 2020, 2200),
        }
    }

    /// Makes the cluster use the directory at this path.
    pub(super) fn select(&self, node: &Node, path: &str) {
        self.select_at(node, ACME_PORT, path);
    }

    /// ACME stays off until the node reports this directory, so that no defect can lead to the default one.
    pub(super) fn select_at(&self, node: &Node, port: u16, path: &str) {
        let directory = format!("https://{}:{port}/{path}", self.ip);
        node.ok(&format!(
            "update --acme-email none --acme-directory {directory} --acme-ca {}",
            quote(&self.pair.cert)
        ));

        assert_eq!(node.json("info").unwrap()["acme_directory"], directory);
        node.ok("update --acme-email admin@example.com");
    }

    /// Starts Pebble, for which all names lead to `target`. `settings` replace parts of its configuration.
    pub(super) fn start(&self, target: &Node, settings: &Value) -> Pebble {
        let ip = self.ip;
        let mut dns = Command::new("pebble-challtestsrv");
        dns.args(words(&format!(
            "-defaultIPv4 {} -defaultIPv6 '' -dns01 {ip}:{DNS_PORT} -management {ip}:0 -http01 '' -https01 '' -tlsalpn01 ''",
            target.ip
        )));
        let dns = Background::start(dns);

        let mut pebble = Command::new("pebble");
        pebble.arg("-config").arg(self.write_config(settings));
        pebble.args(["-strict", "-dnsserver", &format!("{ip}:{DNS_PORT}")]);
        pebble
            .env("PEBBLE_VA_NOSLEEP", "1")
            .env("PEBBLE_AUTHZREUSE", "0");
        // It reports each of the probes below as a failed handshake.
        pebble.stderr(Stdio::null());
        let process = Background::start(pebble);
        for port in [DNS_PORT, ACME_PORT, MANAGEMENT_PORT] {
            wait_until("Pebble listens", || TcpStream::connect((ip, port)).is_ok());
        }

        let root = self.pair.cert.with_extension("root");
        output(&format!(
            "curl -sfk --noproxy * -o {} https://{ip}:{MANAGEMENT_PORT}/roots/0",
            quote(&root)
        ));
        Pebble {
            process,
            root,
            _dns: dns,
        }
    }

    fn write_config(&self, settings: &Value) -> PathBuf {
        let mut config = json!({
            "listenAddress": format!("{}:{ACME_PORT}", self.ip),
            "managementListenAddress": format!("{}:{MANAGEMENT_PORT}", self.ip),
            "certificate": self.pair.cert,
            "privateKey": self.pair.key,
            "httpPort": HTTP_PORT,
            "tlsPort": HTTPS_PORT,
            "certificateValidityPeriod": 90 * 24 * 3600,
        });
        for (key, value) in settings.as_object().unwrap() {
            config[key] = value.clone();
        }

        let path = self.pair.cert.with_extension("json");
        std::fs::write(&path, json!({ "pebble": config }).to_string()).unwrap();
        path
    }
}

impl Pebble {
    /// Stops Pebble, and returns how many orders it has received.
    pub(super) fn stop(self) -> usize {
        self.process.signal(rustix::process::Signal::KILL);
        let lines = std::iter::from_fn(|| self.process.next_line());
        lines.filter(|line| line.contains("Added order")).count()
    }
}

/// Holds the connections of an HTTP-01 validation, so that a test can act in the middle of an order.
pub(super) struct Gate {
    listener: TcpListener,
    held: Vec<TcpStream>,
}

impl Gate {
    /// Pebble validates each challenge three times in parallel.
    const CONNECTIONS: usize = 3;

    pub(super) fn before(node: &Node) -> Gate {
        let listener = TcpListener::bind((node.ip, GATE_PORT)).unwrap();
        listener.set_nonblocking(true).unwrap();
        Gate {
            listener,
            held: Vec::new(),
        }
    }

    pub(super) fn wait_for_validation(&mut self) {
        for _ in 0..Gate::CONNECTIONS {
            let (stream, _) = wait_for("Pebble validates", || self.listener.accept().ok());
            self.held.push(stream);
        }
    }

    /// Returns the path that Pebble has requested.
    pub(super) fn path(&self) -> String {
        wait_for("Pebble sends its request", || {
            let mut bytes = [0; 1024];
            let length = self.held[0].peek(&mut bytes).unwrap();
            let (line, _) = str::from_utf8(&bytes[..length])
                .ok()?
                .split_once(" HTTP/")?;
            Some(line.strip_prefix("GET ")?.to_owned())
        })
    }

    /// Passes the connections on to the node.
    pub(super) fn open(self) {
        for client in self.held {
            let node = TcpStream::connect((client.local_addr().unwrap().ip(), HTTP_PORT)).unwrap();
            let back = (node.try_clone().unwrap(), client.try_clone().unwrap());
            for (mut from, mut to) in [(client, node), back] {
                std::thread::spawn(move || copy(&mut from, &mut to));
            }
        }
    }
}
