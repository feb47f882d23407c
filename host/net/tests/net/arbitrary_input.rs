//! Arbitrary input from other nodes and from guests causes no panic, and reaches nobody that it is
//! not addressed to.
use std::net::{IpAddr, SocketAddr};

use minicloud_core::id::{NetworkId, TaskId};
use minicloud_net::{DatagramHeader, Passage, StreamHeader, UdpPortId, limits};
use proptest::prelude::*;

use crate::support::{BLUE, REMOTE_NODE, any as unspecified, at, two_tasks};

fn address() -> impl Strategy<Value = SocketAddr> {
    let known = (0..4u64, prop_oneof![Just(53), Just(80), 0..100u16])
        .prop_map(|(host, port)| at(BLUE, host, port));
    let arbitrary = (any::<IpAddr>(), any::<u16>()).prop_map(SocketAddr::from);
    prop_oneof![known, arbitrary]
}

fn passage() -> impl Strategy<Value = Passage> {
    let port = || (0..3u64).prop_map(UdpPortId);
    prop_oneof![
        Just(Passage::Within),
        Just(Passage::Refusal),
        port().prop_map(Passage::Inward),
        port().prop_map(Passage::Outward)
    ]
}

fn payload_bytes() -> impl Strategy<Value = usize> {
    const MAX: usize = limits::DATAGRAM_BYTES_MAX;
    prop_oneof![0..2_000usize, MAX - 1..MAX + 3]
}

proptest! {
    #[test]
    fn arbitrary_headers_reach_only_their_target(
        network in prop_oneof![Just(BLUE), (0..30u64).prop_map(NetworkId)],
        source in address(),
        destination in address(),
        task in (0..4u64).prop_map(TaskId),
        passage in passage(),
        bytes in payload_bytes(),
    ) {
        let (switch, _first, second) = two_tasks();
        let _port = switch.publish_udp_port();
        let socket = second.bind_udp(unspecified(53)).unwrap();
        let listener = second.listen(unspecified(80), 4).unwrap();
        let is_for_second = network == BLUE && task == second.task();

        let header = DatagramHeader { network, source, destination, task, passage };
        switch.deliver_datagram(REMOTE_NODE, header, vec![7; bytes].into());
        if let Some(datagram) = socket.try_receive().unwrap() {
            prop_assert!(is_for_second && destination == at(BLUE, 2, 53));
            prop_assert!(bytes <= limits::DATAGRAM_BYTES_MAX);
            // The answer may succeed or fail, depending on the source.
            let _ = socket.send_to(datagram.payload, datagram.source);
        }

        let header = StreamHeader { network, source, destination, task, capacity_bytes: minicloud_net::limits::PIPE_BYTES_DEFAULT, first_bytes: 0, routed: None };
        let delivered = switch.deliver(header).is_ok();
        prop_assert_eq!(delivered, is_for_second && destination == at(BLUE, 2, 80));
        prop_assert_eq!(listener.try_accept().unwrap().is_some(), delivered);
    }

    #[test]
    fn arbitrary_names_cause_no_panic(name in ".{0,300}") {
        let (_switch, first, _second) = two_tasks();
        if let Ok(addresses) = first.resolve(&name) {
            prop_assert!(!addresses.is_empty());
        }
    }
}
