//! Node 1 sends with addresses that the view does not list for it.
use std::future::poll_fn;
use std::net::Ipv4Addr;

use minicloud_core::id::{Index, Slot, TaskId};
use minicloud_core::spec::{Digest, Image, Protocol, PublishMode, PublishedPort, TaskTemplate};
use minicloud_core::task::TaskState;
use minicloud_core::view::AssignedTask;

use super::*;
use crate::limits::SOURCE_WAIT;
use crate::test_routes::{BLUE, INGRESS, WEB};

/// Sends from task 3 on node 1 to task 2 on node 2. A moment later, a view says that task 3 is on the
/// node `owner`. Returns whether the connection and the datagram arrive.
async fn arrivals(owner: u64) -> [bool; 2] {
    let wire = Wire::default();
    let (client, server) = (attach(&wire.node(1), 3), attach(&wire.node(2), 2));
    let local = at(Ipv4Addr::UNSPECIFIED, 80);
    let _listener = server.listen(local, 8).unwrap();
    let [sender, receiver] = [&client, &server].map(|net| net.bind_udp(local).unwrap());

    tokio::spawn(async move {
        tokio::time::sleep(SOURCE_WAIT / 2).await;
        let later = routes(&[(1, 1), (2, 2), (3, owner)], Vec::new());
        wire.views.send_replace(view(&later));
    });

    let target = at(address(2), 80);
    sender.send_to("hello".into(), target).unwrap();
    let connection = client.connect(None, target).await;
    let datagram = timeout(LIMIT, poll_fn(|cx| receiver.poll_receive(cx))).await;
    [connection.is_ok(), datagram.is_ok()]
}

#[tokio::test(start_paused = true)]
async fn a_node_cannot_use_the_address_of_a_task_on_another_node() {
    assert_eq!(arrivals(3).await, [false, false]);
}

#[tokio::test(start_paused = true)]
async fn the_traffic_of_a_new_task_waits_for_the_view() {
    assert_eq!(arrivals(1).await, [true, true]);
}

#[test]
fn a_node_can_use_its_own_address_only_on_attachable_networks() {
    let source = |last_octet| Source {
        node: NodeId(1),
        network: BLUE,
        address: Ipv4Addr::new(192, 0, 2, last_octet).into(),
        target: None,
    };
    let mut routes = routes(&[(1, 1), (2, 2)], Vec::new());
    assert!(source(1).is_valid(&view(&routes)));
    assert!(!source(2).is_valid(&view(&routes)));

    Arc::make_mut(&mut routes.networks[&BLUE]).attachable = false;
    assert!(!source(1).is_valid(&view(&routes)));
}

#[test]
fn the_address_of_a_client_is_valid_only_for_published_ports() {
    let published = PublishedPort {
        published: 8000,
        target: 80,
        protocol: Protocol::Tcp,
        mode: PublishMode::Ingress,
        address: None,
    };
    let mut view = view(&routes(&[(1, 1), (2, 2)], vec![published]));
    let task = TaskId(2);
    Arc::make_mut(&mut view).tasks.insert(task, assigned(task));

    for (network, port, is_valid) in [(INGRESS, 80, true), (INGRESS, 81, false), (BLUE, 80, false)]
    {
        let header = StreamHeader {
            network,
            source: "203.0.113.9:5000".parse().unwrap(),
            destination: at(address(2), port),
            task,
            capacity_bytes: minicloud_net::limits::PIPE_BYTES_DEFAULT,
            first_bytes: 0,
            routed: None,
        };
        assert_eq!(
            Source::of_stream(NodeId(1), &header).is_valid(&view),
            is_valid,
            "{header:?}"
        );
    }
}

fn assigned(id: TaskId) -> Arc<AssignedTask> {
    let image = Image {
        name: "web".into(),
        digest: Digest([1; 32]),
    };
    Arc::new(AssignedTask {
        id,
        service: WEB,
        service_name: "web".into(),
        slot: Slot::Replica(1),
        hostname: "web".into(),
        template: Arc::new(TaskTemplate::new(image)),
        desired: TaskState::Running,
        start_at_ms: None,
        start_in_ms: None,
        addresses: BTreeMap::new(),
        volumes: BTreeMap::new(),
        volume_sizes: Default::default(),
        host_ports: Vec::new(),
        version: Index(1),
    })
}

#[tokio::test]
async fn only_the_node_of_a_task_can_refuse_its_datagrams() {
    let wire = Wire::default();
    let (here, there) = (wire.node(1), wire.node(2));
    let (client, _server) = (attach(&here, 1), attach(&there, 2));
    let closed = at(address(2), 53);
    let mut socket = minicloud_net::UdpSocket::new(client, minicloud_net::Family::V4);
    socket.connect(closed).unwrap();

    socket.send("?".into(), None).unwrap();
    assert_eq!(socket.try_receive(), Err(NetError::Refused));

    let service = wire.service(NodeId(1)).unwrap();
    for (node, expected) in [(3, Ok(None)), (2, Err(NetError::Refused))] {
        let header = DatagramHeader {
            network: BLUE,
            source: closed,
            destination: socket.local_address().unwrap(),
            task: TaskId(2),
            passage: minicloud_net::Passage::Refusal,
        };
        let refusal = datagrams::encode(&header, &[]).unwrap();
        service.datagram(&memory_stream::peer(node, Role::Worker), refusal);
        assert_eq!(socket.try_receive(), expected, "node {node}");
    }
}
