//! Flow control between nodes. Some tests play the other node themselves.
use minicloud_core::id::TaskId;
use minicloud_net::limits::PIPE_BYTES_MIN;
use minicloud_net::{Listener, TaskNet};

use super::super::message::Message;
use super::*;
use crate::test_routes::BLUE;

/// Opens a connection from task 1 to task 2, as node 1 would. Returns the stream of node 1, the
/// reply, and the end of task 2.
async fn open_by_hand(capacity_bytes: usize) -> (BoxStream, Reply, Connection, TaskNet) {
    let wire = Wire {
        from: NodeId(1),
        ..Wire::default()
    };
    let server = attach(&wire.node(2), 2);
    let listener = server.listen(at(address(2), 80), 8).unwrap();
    let header = StreamHeader {
        network: BLUE,
        source: at(address(1), 5000),
        destination: at(address(2), 80),
        task: TaskId(2),
        capacity_bytes,
        first_bytes: 0,
        routed: None,
    };

    let mut stream = wire.open(NodeId(2), StreamKind::Overlay).await.unwrap();
    let reply = ask(&mut stream, header, &[]).await.unwrap();
    (stream, reply, listener.accept().await.unwrap(), server)
}

#[tokio::test(start_paused = true)]
async fn only_the_two_pipes_hold_data_that_is_not_read() {
    let (mut near, _far, _nets) = connected().await;
    let mut written = 0;
    while let Ok(count) = timeout(LIMIT, near.write(&[7; 10_000])).await {
        written += count.unwrap();
    }
    assert_eq!(written, 2 * near.writer.capacity_bytes());
}

#[tokio::test(start_paused = true)]
async fn a_reset_arrives_although_the_other_end_reads_nothing() {
    let (mut near, mut far, _nets) = connected().await;
    while timeout(LIMIT, near.write(&[7; 10_000])).await.is_ok() {}
    near.reset();

    let closed = std::future::poll_fn(|cx| far.writer.poll_closed(cx));
    timeout(LIMIT, closed).await.unwrap();
}

/// Returns a client on node 1, and a server on node 2 with its listener.
fn two_nodes(client_limit_bytes: u64, server_limit_bytes: u64) -> (TaskNet, TaskNet, Listener) {
    let wire = Wire::default();
    let client = attach(&wire.node(1), 1).with_memory_limit(client_limit_bytes);
    let server = attach(&wire.node(2), 2).with_memory_limit(server_limit_bytes);
    let listener = server.listen(at(address(2), 80), 128).unwrap();
    (client, server, listener)
}

#[tokio::test]
async fn connections_that_open_at_the_same_time_share_the_memory_of_their_task() {
    let (client, _server, _listener) = two_nodes(32 << 20, 64 << 30);
    let opening = (0..100).map(|_| client.connect(None, at(address(2), 80)));

    let mut total_bytes = 0;
    for connection in futures::future::try_join_all(opening).await.unwrap() {
        total_bytes += connection.writer.capacity_bytes();
    }
    assert!(total_bytes < 8 << 20, "{total_bytes} bytes");
}

#[tokio::test(start_paused = true)]
async fn a_closed_connection_counts_until_its_data_has_left_the_node() {
    let (client, _server, listener) = two_nodes(64 << 30, 2 << 20);
    let answer_and_close = async || {
        let near = client.connect(None, at(address(2), 80)).await.unwrap();
        let mut far = listener.accept().await.unwrap();
        while timeout(LIMIT, far.write(&[7; 10_000])).await.is_ok() {}
        near
    };

    let (mut first, second) = (answer_and_close().await, answer_and_close().await);
    assert_eq!(first.writer.capacity_bytes(), 64 << 10);
    assert_eq!(second.writer.capacity_bytes(), 32 << 10);

    first.read_to_end(&mut Vec::new()).await.unwrap();
    drop(second);
    tokio::time::sleep(LIMIT).await;
    assert_eq!(answer_and_close().await.writer.capacity_bytes(), 64 << 10);
}

#[tokio::test]
async fn a_node_that_exceeds_its_credit_or_sends_an_unknown_message_is_reset() {
    let excess = PIPE_BYTES_MIN + 1;
    let too_much = [&Message::Data(excess).encode()[..], &vec![0; excess]].concat();

    for invalid in [too_much, vec![9, 0, 0, 0]] {
        let (mut stream, reply, mut far, _net) = open_by_hand(1).await;
        let capacity_bytes = PIPE_BYTES_MIN;
        assert_eq!(reply, Reply::Accepted { capacity_bytes });

        stream.write_all(&invalid).await.unwrap();
        let read = timeout(LIMIT, far.read_to_end(&mut Vec::new())).await;
        assert!(read.unwrap().is_err());
    }
}

/// Writes `bytes` in pieces of `piece_bytes`, and returns what the other end sends meanwhile.
async fn exchange(end: Connection, bytes: &[u8], piece_bytes: usize) -> Vec<u8> {
    let (mut reader, mut writer) = end.into_split();
    let writing = async move {
        for piece in bytes.chunks(piece_bytes) {
            writer.write_all(piece).await.unwrap();
        }
    };

    let mut received = Vec::new();
    let ((), read) = tokio::join!(writing, reader.read_to_end(&mut received));
    read.unwrap();
    received
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The stream is small, so that messages are also split inside their first four bytes.
    #[test]
    fn both_directions_arrive_complete_with_any_sizes(
        lengths in [0usize..20_000, 0usize..20_000],
        piece_bytes in 1usize..9_000,
        stream_bytes in 1usize..700,
    ) {
        let sent = lengths.map(|length| (0..length).map(|n| (n % 251) as u8).collect::<Vec<_>>());
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().start_paused(true).build().unwrap();

        let (at_first, at_second) = runtime.block_on(async {
            let (first, second) = memory_stream::pair_with_capacity(stream_bytes);
            let [first, second] = [first, second].map(|stream| {
                let (near, far) = Connection::pair_with_capacity(at_port(1), at_port(2), PIPE_BYTES_MIN);
                tokio::spawn(relay(stream, far, FirstBytes::Sent(0)));
                near
            });

            let both = futures::future::join(
                exchange(first, &sent[0], piece_bytes),
                exchange(second, &sent[1], piece_bytes),
            );
            timeout(LIMIT, both).await.unwrap()
        });
        prop_assert!(at_second == sent[0] && at_first == sent[1]);
    }
}
