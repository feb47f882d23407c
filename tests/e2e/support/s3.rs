//! An S3 server on loopback: moto from PyPI, which behaves like Amazon's.
use std::process::{Command, Output, Stdio};

use super::programs::{Background, in_target, installed, run_command, skip};
use super::{Cluster, Node, wait_until};

/// It has the bucket `backups`, and keeps its objects in memory.
pub(crate) struct S3 {
    pub endpoint: String,
    pub process: Background,
}

impl S3 {
    /// Returns `None` if the test must be skipped.
    pub(crate) fn start(cluster: &Cluster) -> Option<S3> {
        let server = in_target("moto/bin/moto_server");
        if !server.exists() {
            skip("the package moto from PyPI is not installed: cargo xtask test installs it");
            return None;
        }
        if !installed(&["curl"]) {
            return None;
        }

        let host = cluster.address(200).to_string();
        let mut command = Command::new(server);
        command
            .args(["-H", &host, "-p", "5000"])
            .stderr(Stdio::null());
        let (process, endpoint) = (Background::start(command), format!("http://{host}:5000"));
        wait_until("the server has a bucket", || {
            let created = run_command(&format!("curl --silent --fail -X PUT {endpoint}/backups"));
            created.code == Some(0)
        });
        Some(S3 { endpoint, process })
    }

    /// Runs a command of `minicloud` with the settings for this server, and no others.
    pub(crate) fn run(&self, node: &Node, command: &str) -> Output {
        S3::run_at(&self.endpoint, node, command)
    }

    /// The same, through a proxy on loopback.
    pub(crate) fn run_at(endpoint: &str, node: &Node, command: &str) -> Output {
        node.command(command)
            .env_clear()
            .envs(std::env::vars().filter(|(name, _)| !name.starts_with("AWS_")))
            .env("AWS_CONFIG_FILE", "/dev/null")
            .env("AWS_SHARED_CREDENTIALS_FILE", "/dev/null")
            .env("AWS_EC2_METADATA_DISABLED", "true")
            .env("AWS_METADATA_ENDPOINT", endpoint)
            .env("AWS_ACCESS_KEY_ID", "key")
            .env("AWS_SECRET_ACCESS_KEY", "the-secret-of-the-bucket")
            .env("AWS_ENDPOINT_URL", endpoint)
            .output()
            .unwrap()
    }
}
