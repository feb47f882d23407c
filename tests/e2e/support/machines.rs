//! Simulated machines for nodes. Each machine is a Linux network namespace. A virtual switch
//! connects the machines, and a test can drop packets between them.
use super::Cluster;
use super::distance::{Cables, Distance};
use super::namespace::Namespace;
use super::programs::output;

/// The machines of a test.
pub(crate) struct Machines {
    /// Contains the switch and the clients.
    pub hub: Namespace,
    /// Each contains one node.
    nodes: Vec<Namespace>,
}

impl Machines {
    /// Creates the machines. Returns `None` and skips the test if it cannot create network
    /// namespaces.
    pub(crate) fn new(count: usize) -> Option<Machines> {
        let hub = Namespace::create("hub")?;
        hub.ip("link add switch type bridge");
        hub.ip("addr add 10.77.0.100/24 dev switch");
        hub.ip("addr add fd77::100/64 dev switch nodad");
        hub.ip("link set switch up");

        let mut nodes = Vec::new();
        for number in 1..=count {
            let node = Namespace::create(&format!("n{number}"))?;
            connect(&hub, &node, number);
            nodes.push(node);
        }
        Some(Machines { hub, nodes })
    }

    /// Prepares a node on each machine, but does not start it.
    pub(crate) fn prepare_nodes(&self) -> Cluster {
        let mut cluster = Cluster::empty();
        for (number, machine) in (1..).zip(&self.nodes) {
            cluster.add_node();
            let node = &mut cluster.nodes[usize::from(number) - 1];
            node.ip = [10, 77, 0, number].into();
            node.namespace = Some(machine.name().to_owned());
        }
        cluster
    }

    /// The machine of the node with this number, which starts at 1.
    pub(crate) fn machine(&self, number: usize) -> &Namespace {
        &self.nodes[number - 1]
    }

    /// Delays and drops the packets between the machines, until the result is dropped.
    pub(crate) fn move_apart(&self, distance: Distance) -> Cables {
        let names = Vec::from_iter(self.nodes.iter().map(Namespace::name));
        distance.between(&names).unwrap()
    }

    /// Replaces the IPv4 address of a machine, as a new DHCP lease does.
    pub(crate) fn set_address(&self, number: usize, ip: &str) {
        let machine = self.machine(number);
        machine.ip("-4 addr flush dev eth0");
        machine.ip(&format!("addr add {ip}/24 dev eth0"));
    }

    pub(crate) fn unplug(&self, number: usize) {
        self.hub.ip(&format!("link set port{number} down"));
    }

    pub(crate) fn plug_in(&self, number: usize) {
        self.hub.ip(&format!("link set port{number} up"));
    }

    /// Drops all packets from some machines to another, but not those in the other direction.
    pub(crate) fn cut(&self, from: &[usize], to: usize) {
        if from.is_empty() {
            return;
        }
        let senders: Vec<_> = from.iter().map(|from| format!("10.77.0.{from}")).collect();
        self.filter(to, &format!("-A INPUT -s {} -j DROP", senders.join(",")));
    }

    /// Drops this percentage of the packets that the machine receives, chosen at random.
    pub(crate) fn lose_packets(&self, number: usize, percent: u32) {
        self.filter(
            number,
            &format!("-A INPUT -m statistic --mode random --probability 0.{percent:02} -j DROP"),
        );
    }

    /// Drops the packets of more than 1,000 bytes that the machine receives, without a report. An MTU
    /// does not do this reliably, because virtual interfaces pass batches of packets on unchecked.
    pub(crate) fn lose_large_packets(&self, number: usize) {
        self.filter(number, "-A INPUT -m length --length 1001:65535 -j DROP");
    }

    /// Ends the effects of [`Machines::cut`] and of the functions that lose packets.
    pub(crate) fn heal(&self) {
        for number in 1..=self.nodes.len() {
            self.filter(number, "-F INPUT");
        }
    }

    /// Runs `iptables` on a machine.
    pub(crate) fn filter(&self, number: usize, rule: &str) {
        let machine = self.machine(number).name();
        output(&format!("ip netns exec {machine} iptables --wait {rule}"));
    }
}

/// Connects a machine to the switch. The addresses of the machine end with its number.
fn connect(hub: &Namespace, machine: &Namespace, number: usize) {
    hub.ip(&format!(
        "link add port{number} type veth peer name eth0 netns {}",
        machine.name()
    ));
    hub.ip(&format!("link set port{number} master switch up"));

    machine.ip(&format!("addr add 10.77.0.{number}/24 dev eth0"));
    machine.ip(&format!("addr add fd77::{number}/64 dev eth0 nodad"));
    machine.ip("link set eth0 up");
}
