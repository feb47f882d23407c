//! Tests what a link between two members costs, and how many streams it carries.
use minicloud_core::state::Role;
use minicloud_heap::{Account, CountingAllocator};
use minicloud_node::node::member;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap;
use minicloud_node_transport::limits::STREAMS_PER_LINK_MAX;
use minicloud_node_transport::quic::{Quic, ResetKey};
use minicloud_node_transport::{Link, Transport};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::harness::{DEADLINE, cluster_options, loopback};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn transports() -> [Quic; 2] {
    let env = Env::real();
    let (_, identity) = bootstrap::prepare(&env, &cluster_options()).unwrap();
    [0, 1].map(|number| {
        let socket = member::listen(loopback()).unwrap();
        let reset_key = ResetKey([number; ResetKey::BYTES]);
        Quic::new(socket, &identity, &reset_key, env.clock.clone()).unwrap()
    })
}

/// Returns both ends of a new link.
async fn connect([client, server]: &[Quic; 2]) -> [Box<dyn Link>; 2] {
    let dialing = client.connect(server.local_address().unwrap(), None, Role::Worker);
    let accepting = async { server.accept().await.unwrap().handshake().await };
    let (dialed, accepted) = tokio::join!(dialing, accepting);
    [dialed.unwrap(), accepted.unwrap()]
}

#[tokio::test]
async fn a_new_link_needs_little_memory() {
    let (transports, account) = (transports(), Account::default());
    let _ends = account.charge_future(connect(&transports)).await;
    assert!((1..150_000).contains(&account.bytes()), "{account:?}");
}

#[tokio::test]
async fn each_end_can_open_the_maximum_number_of_streams() {
    let transports = transports();
    let [dialed, accepted] = connect(&transports).await;

    for (from, to) in [(&dialed, &accepted), (&accepted, &dialed)] {
        let mut streams = Vec::new();
        for _ in 0..STREAMS_PER_LINK_MAX {
            let mut stream = timeout(DEADLINE, from.open()).await.unwrap().unwrap();
            stream.write_u8(1).await.unwrap();
            streams.push((stream, to.accept().await.unwrap()));
        }
        assert!(futures::poll!(from.open()).is_pending());
    }
}
