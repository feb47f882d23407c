//! Runs nginx and haproxy with the configuration files in this folder.
use std::env::consts::ARCH;
use std::net::SocketAddr;
use std::path::Path;

use rustix::process::Pid;

use crate::paths;
use crate::peer::{ReferenceServer, program};

pub(crate) struct Proxy(ReferenceServer);

impl Proxy {
    /// `keys` is the folder of the certificate.
    pub(crate) fn nginx(keys: &Path, task: SocketAddr) -> anyhow::Result<Proxy> {
        Proxy::nginx_with(keys, task, include_str!("nginx-proxy.conf"))
    }

    /// `server` is the rest of the section `server` in its configuration.
    pub(crate) fn nginx_with(keys: &Path, task: SocketAddr, server: &str) -> anyhow::Result<Proxy> {
        let nginx = program("nginx", "nginx")?.display().to_string();
        let command = [&nginx, "-p", ".", "-e", "stderr", "-c"];
        let template = include_str!("nginx.conf").replace("@SERVER@", server);
        Proxy::start(&command, &template, keys, task)
    }

    pub(crate) fn haproxy(keys: &Path, task: SocketAddr) -> anyhow::Result<Proxy> {
        let haproxy = program("haproxy", "haproxy")?.display().to_string();
        let unpacked = paths::release(&format!("../peers/usr/lib/{ARCH}-linux-gnu"));
        let libraries = format!("LD_LIBRARY_PATH={}", unpacked.display());
        Proxy::start(
            &[&libraries, &haproxy, "-f"],
            include_str!("haproxy.cfg"),
            keys,
            task,
        )
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.0.address
    }

    pub(crate) fn pid(&self) -> Pid {
        self.0.pid()
    }

    /// Runs the command with `env`, and with the configuration file as its last argument.
    fn start(
        command: &[&str],
        template: &str,
        keys: &Path,
        task: SocketAddr,
    ) -> anyhow::Result<Proxy> {
        let server = ReferenceServer::start(Path::new("env"), |folder, address| {
            let configuration = template
                .replace("@LISTEN@", &address.to_string())
                .replace("@TASK@", &task.to_string())
                .replace("@KEYS@", &keys.to_string_lossy());
            std::fs::write(folder.join("proxy.conf"), configuration)?;

            let arguments = command.iter().chain(&["proxy.conf"]);
            Ok(arguments.map(ToString::to_string).collect())
        })?;
        Ok(Proxy(server))
    }
}

impl Drop for Proxy {
    /// If nginx were killed, its workers would continue to run.
    fn drop(&mut self) {
        self.0.stop();
    }
}
