//! A cluster with routes, and the clients that visit it.
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::namespace::in_namespace;
use crate::support::programs::{in_target, installed, output, skip};
use crate::support::{Cluster, Node, TIMEOUT, guest, quote, wait_until, words};

pub(crate) const HTTP_PORT: u16 = 7080;
pub(crate) const HTTPS_PORT: u16 = 7443;
/// The options of curl that choose the version of HTTP.
pub(crate) const VERSIONS: [&str; 2] = ["--http1.1", "--http2"];
/// Places a service so that its tasks are local for the first node, and remote for the second.
pub(crate) const ON_NODE1: &str = "--constraint node.hostname==node1";

pub(crate) struct Site {
    pub cluster: Cluster,
}

/// Sends all requests to one port of one node, whatever their URL is.
pub(crate) struct Visitor<'a> {
    site: &'a Site,
    node: &'a Node,
    port: u16,
}

impl Site {
    /// Starts nodes whose ports need no privileges. Returns `None` if the test is skipped.
    pub(crate) fn start(nodes: usize) -> Option<Site> {
        Site::start_with(|| Cluster::with_workers(nodes - 1))
    }

    pub(crate) fn start_with(cluster: impl FnOnce() -> Cluster) -> Option<Site> {
        if !installed(&["curl", "h2load"]) {
            return None;
        }
        if !python().is_file() {
            skip("the clients from PyPI are not installed: cargo xtask test installs them");
            return None;
        }

        let site = Site::of(cluster());
        site.ok(&format!(
            "update --http-port {HTTP_PORT} --https-port {HTTPS_PORT}"
        ));
        Some(site)
    }

    pub(crate) fn of(cluster: Cluster) -> Site {
        let site = Site { cluster };
        std::fs::write(site.file("ca.pem"), site.ok("cert ca")).unwrap();
        site
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.cluster.folder().join(name)
    }

    pub(crate) fn log(&self, index: usize) -> String {
        let path = self.cluster.nodes[index].data_dir.join("minicloud.log");
        std::fs::read_to_string(path).unwrap()
    }

    /// Runs a command on the manager, and returns both of its outputs.
    #[track_caller]
    pub(crate) fn ok(&self, command: &str) -> String {
        let output = self.cluster.nodes[0].cli(command);
        assert!(output.status.success(), "{command}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// Creates a service whose tasks have host names such as `web-1`.
    #[track_caller]
    pub(crate) fn create(&self, name: &str, component: &str, flags: &str) -> String {
        let hostname = "{{.Service.Name}}-{{.Task.Slot}}";
        let image = quote(guest(component));
        self.ok(&format!(
            "service create --name {name} --hostname {hostname} --update-monitor 1ms {flags} {image}"
        ))
    }

    pub(crate) fn visitor(&self, index: usize, port: u16) -> Visitor<'_> {
        Visitor {
            site: self,
            node: &self.cluster.nodes[index],
            port,
        }
    }

    /// Returns a visitor for each node, as soon as all nodes serve these URLs.
    #[track_caller]
    pub(crate) fn serving(&self, urls: &[&str]) -> Vec<Visitor<'_>> {
        let mut visitors = Vec::new();
        for index in 0..self.cluster.nodes.len() {
            let visitor = self.visitor(index, HTTPS_PORT);
            for url in urls {
                visitor.wait_for(url, "200");
            }
            visitors.push(visitor);
        }
        visitors
    }
}

impl Visitor<'_> {
    /// Prepares curl. It verifies certificates, and its default scheme is `https`.
    pub(crate) fn curl(&self, arguments: &str) -> Command {
        let mut curl = match &self.node.namespace {
            Some(namespace) => in_namespace(namespace, "curl"),
            None => Command::new("curl"),
        };

        curl.args(words(
            "--silent --show-error --noproxy * --path-as-is --proto-default https",
        ));
        curl.args(["--max-time", &TIMEOUT.as_secs().to_string()]);
        curl.args(["--connect-to", &format!("::{}:{}", self.node.ip, self.port)]);
        curl.arg("--cacert").arg(self.site.file("ca.pem"));
        curl.args(words(arguments));
        curl
    }

    /// Returns what curl prints, including errors.
    pub(crate) fn get(&self, arguments: &str) -> String {
        let output = self.curl(arguments).output().unwrap();
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    /// Returns a variable of `curl --write-out`.
    pub(crate) fn variable(&self, name: &str, arguments: &str) -> String {
        self.get(&format!("-o /dev/null -w %{{{name}}} {arguments}"))
    }

    pub(crate) fn status(&self, arguments: &str) -> String {
        self.variable("http_code", arguments)
    }

    #[track_caller]
    pub(crate) fn wait_for(&self, url: &str, status: &str) {
        let what = format!("{url} gives {status} at {}:{}", self.node.ip, self.port);
        wait_until(&what, || self.status(url) == status);
    }

    pub(crate) fn can_connect(&self) -> bool {
        TcpStream::connect((self.node.ip, self.port)).is_ok()
    }

    /// Sends requests over two connections of HTTP/2. The test fails unless all of them succeed.
    #[track_caller]
    pub(crate) fn h2load(&self, count: usize, arguments: &str) {
        let report = output(&format!(
            "h2load -n {count} -c 2 -m 8 -N {} --connect-to {}:{} {arguments}",
            TIMEOUT.as_secs(),
            self.node.ip,
            self.port
        ));

        let complete = format!(" {count} succeeded, 0 failed, 0 errored");
        assert!(report.contains(&complete), "{arguments}: {report}");
        assert_contains(&report, "Application protocol: h2");
    }

    /// Runs a program in `routes/clients`. The test fails if one of its assertions does.
    #[track_caller]
    pub(crate) fn python(&self, program: &str) {
        let output = Command::new(python())
            .arg("-B")
            .arg(in_project("tests/e2e/connect/routes/clients").join(program))
            .args([self.node.ip.to_string(), self.port.to_string()])
            .arg(self.site.file("ca.pem"))
            .output()
            .unwrap();

        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "at {}: {errors}", self.node.ip);
    }
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "'{part}' is missing in: {text}");
}

fn python() -> PathBuf {
    in_target("route-clients/bin/python")
}

fn in_project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(path)
}
