//! A cluster and the world around it. The hub of the machines is their router, and runs the servers.
use std::net::{TcpListener, UdpSocket};
use std::sync::atomic::{AtomicU16, Ordering};

use tokio::runtime::Runtime;

use super::dns::Dns;
use super::echo::{ECHO, Echo};
use super::nginx::Nginx;
use super::probe::Probe;
use crate::support::machines::Machines;
use crate::support::namespace::Namespace;
use crate::support::programs::{installed, output};
use crate::support::{Cluster, Node, guest, quote};

pub(super) const PUBLIC: &str = "203.0.113.10";
pub(super) const PUBLIC_V6: &str = "2001:db8::10";
/// A port of [`PUBLIC`] whose server neither reads nor writes.
pub(super) const STALLED: u16 = 9;
/// The limit of open files of the first node.
pub(super) const DESCRIPTORS: usize = 2048;

const ROUTER: &str = "10.77.0.100";

pub(super) struct World {
    pub cluster: Cluster,
    pub nginx: Nginx,
    pub dns: Dns,
    pub echo: Echo,
    pub runtime: Runtime,
    _stalled: TcpListener,
    pub machines: Machines,
    next_port: AtomicU16,
}

impl World {
    /// Returns `None` if the test is skipped.
    pub(super) fn new(nodes: usize) -> Option<World> {
        if !installed(&["nginx", "prlimit"]) {
            return None;
        }
        let machines = Machines::new(nodes)?;
        let hub = &machines.hub;
        let world = World {
            cluster: machines.prepare_nodes(),
            nginx: Nginx::start(hub),
            dns: Dns::default(),
            echo: Echo::default(),
            runtime: Runtime::new().unwrap(),
            _stalled: hub
                .enter(|| TcpListener::bind(("0.0.0.0", STALLED)))
                .unwrap(),
            machines,
            next_port: AtomicU16::new(8000),
        };

        let hub = &world.machines.hub;
        let socket = hub.enter(|| UdpSocket::bind((ROUTER, 53))).unwrap();
        world.runtime.spawn(world.dns.clone().serve(socket));
        world.add_server(PUBLIC);
        world.add_server(PUBLIC_V6);

        for number in 1..=nodes {
            world.start_node(number);
        }
        Some(world)
    }

    pub(super) fn manager(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Starts an echo server at a new address outside the cluster.
    pub(super) fn add_server(&self, ip: &str) {
        self.machines.hub.ip(&format!("addr add {ip} dev lo nodad"));
        self.listen(&self.machines.hub, ip, ECHO);
    }

    /// Starts an echo server at an address that a machine already has.
    pub(super) fn listen(&self, machine: &Namespace, ip: &str, port: u16) {
        self.echo.listen(&self.runtime, machine, ip, port);
    }

    /// Creates a service for each version of WASI, with that version at the end of its name.
    pub(super) fn probes(&self, name: &str, flags: &str) -> [Probe<'_>; 2] {
        [2, 3]
            .map(|version| self.create(name, version, flags))
            .map(Probe::started)
    }

    fn create(&self, name: &str, version: u8, flags: &str) -> Probe<'_> {
        let port = self.next_port.fetch_add(1, Ordering::Relaxed);
        let name = format!("{name}{version}");
        self.manager().ok(&format!(
            "service create --detach --name {name} --constraint node.hostname==node1 -p {port}:80 {flags} {}",
            quote(guest(&format!("test_egress{version}")))
        ));
        Probe::new(self, &name, port)
    }

    /// Counts the descriptors that the first node has for connections to this address and optional port.
    pub(super) fn sockets_to(&self, address: &str) -> usize {
        let machine = self.machines.machine(1).name();
        let sockets = output(&format!("ip netns exec {machine} ss -Hanptu dst {address}"));
        sockets.matches("fd=").count()
    }

    fn start_node(&self, number: usize) {
        let machine = self.machines.machine(number);
        machine.ip(&format!("route add default via {ROUTER}"));
        machine.ip("route add default via fd77::100");
        machine.set_resolver(&format!(
            "nameserver {ROUTER}\nsearch .\noptions timeout:30\n"
        ));

        let node = &self.cluster.nodes[number - 1];
        let flags = format!("--hostname node{number} --advertise-addr {}", node.ip);
        if number > 1 {
            let token = self.manager().ok("join-token -q worker");
            node.ok(&format!(
                "join {flags} --token {} {}",
                token.trim(),
                self.manager().ip
            ));
            return;
        }

        output(&format!(
            "ip netns exec {} prlimit --nofile={DESCRIPTORS} env SSL_CERT_FILE={} {} --data-dir {} init {flags}",
            machine.name(),
            quote(self.nginx.file("system-ca.pem")),
            quote(&node.program),
            quote(&node.data_dir)
        ));
    }
}
