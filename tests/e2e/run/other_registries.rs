//! Registries of other people: they are slow or busy, want tokens, and have images of other tools.
//! A stand-in on loopback plays them.
mod formats;
mod retries;
mod stand_in;
mod tokens;
mod transfers;

use std::path::PathBuf;
use std::process::Command;

use crate::support::{Cluster, DNS_PORT, Node, guest};

/// The node logs all that it can about its requests, so that a test can search that for secrets.
const LOG: &str = "info,minicloud_node_registry=trace,reqwest=trace,hyper_util=trace";

/// A user with a node and a folder for the configuration of Docker.
struct User {
    cluster: Cluster,
}

impl User {
    fn new() -> User {
        User::with_variables(&[])
    }

    /// Starts the node with these environment variables.
    fn with_variables(variables: &[(&str, &str)]) -> User {
        let mut cluster = Cluster::empty();
        let ip = cluster.add_node().ip;
        let user = User { cluster };
        std::fs::create_dir(user.docker_folder()).unwrap();

        let mut init = user.command(&format!(
            "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}"
        ));
        let output = init.envs(variables.iter().copied()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        user
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    fn docker_folder(&self) -> PathBuf {
        self.cluster.folder().join("docker")
    }

    fn write_config(&self, content: impl AsRef<[u8]>) {
        std::fs::write(self.docker_folder().join("config.json"), content).unwrap();
    }

    fn command(&self, command: &str) -> Command {
        let folder = self.docker_folder();
        // Tests write credential helpers into the folder.
        let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap());

        let mut process = self.node().command(command);
        process
            .env("DOCKER_CONFIG", &folder)
            .env("PATH", path)
            .env("MINICLOUD_LOG", LOG);
        process
    }

    /// Runs a command and returns whether it succeeded, and everything that it printed.
    fn run(&self, command: &str) -> (bool, String) {
        let output = self.command(command).output().unwrap();
        let text = [output.stdout, output.stderr].concat();
        (
            output.status.success(),
            String::from_utf8_lossy(&text).into_owned(),
        )
    }

    #[track_caller]
    fn ok(&self, command: &str) -> String {
        let (succeeded, text) = self.run(command);
        assert!(succeeded, "{command}: {text}");
        text
    }

    #[track_caller]
    fn refused(&self, command: &str) -> String {
        let (succeeded, text) = self.run(command);
        assert!(!succeeded, "{command} was not refused: {text}");
        text
    }
}

fn component(name: &str) -> Vec<u8> {
    std::fs::read(guest(name)).unwrap()
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "'{part}' is missing in: {text}");
    }
}
