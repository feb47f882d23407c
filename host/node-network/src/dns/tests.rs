use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::rdata::A;
use hickory_proto::rr::{Name, RData, RecordType};
use hickory_proto::serialize::binary::{BinDecodable, BinEncodable};
use minicloud_core::id::NodeId;
use minicloud_net::NoUplink;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::*;
use crate::test_routes::{VIP, address, routes};

const LIMIT: Duration = Duration::from_secs(10);

struct World {
    address: SocketAddr,
    shutdown: CancellationToken,
}

impl World {
    async fn new(tasks: &[(u64, u64)]) -> World {
        let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
        switch.set_routes(routes(tasks, Vec::new()));
        let dns = Dns::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), switch)
            .await
            .unwrap();

        let (address, shutdown) = (dns.address(), CancellationToken::new());
        tokio::spawn(dns.run(shutdown.clone()));
        World { address, shutdown }
    }

    async fn ask(&self, name: &str, record: RecordType) -> Message {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        socket
            .send_to(&question(name, record), self.address)
            .await
            .unwrap();

        let mut buffer = [0; 4_096];
        let (count, _) = timeout(LIMIT, socket.recv_from(&mut buffer))
            .await
            .expect("an answer")
            .unwrap();
        Message::from_bytes(&buffer[..count]).unwrap()
    }

    /// Returns the response code and the addresses. Checks that their time to live is zero.
    async fn addresses(&self, name: &str) -> (ResponseCode, Vec<Ipv4Addr>) {
        let answer = self.ask(name, RecordType::A).await;
        assert!(answer.answers.iter().all(|record| record.ttl == 0));

        let addresses = answer
            .answers
            .iter()
            .filter_map(|record| match &record.data {
                RData::A(A(address)) => Some(*address),
                _ => None,
            });
        (answer.metadata.response_code, addresses.collect())
    }
}

fn question(name: &str, record: RecordType) -> Vec<u8> {
    let mut message = Message::new(7, MessageType::Query, OpCode::Query);
    message.add_query(Query::query(Name::from_ascii(name).unwrap(), record));
    message.to_bytes().unwrap()
}

async fn ask_over_tcp(stream: &mut TcpStream, name: &str) -> io::Result<Message> {
    let question = question(name, RecordType::A);
    let length = (question.len() as u16).to_be_bytes();
    stream.write_all(&[&length[..], &question].concat()).await?;

    let length = timeout(LIMIT, stream.read_u16()).await.unwrap()?;
    let mut answer = vec![0; usize::from(length)];
    stream.read_exact(&mut answer).await?;
    Ok(Message::from_bytes(&answer).unwrap())
}

#[tokio::test]
async fn services_and_their_tasks_have_addresses() {
    let world = World::new(&[(1, 1), (2, 2)]).await;
    assert_eq!(
        world.addresses("web.blue.minicloud.").await,
        (ResponseCode::NoError, vec![VIP])
    );
    assert_eq!(
        world.addresses("WWW.Blue.MiniCloud.").await,
        (ResponseCode::NoError, vec![VIP])
    );
    assert_eq!(
        world.addresses("tasks.web.blue.minicloud.").await,
        (ResponseCode::NoError, vec![address(1), address(2)])
    );

    let v6 = world.ask("web.blue.minicloud.", RecordType::AAAA).await;
    assert_eq!(
        (v6.metadata.response_code, v6.answers.len()),
        (ResponseCode::NoError, 0)
    );
    assert!(v6.metadata.authoritative && v6.metadata.id == 7);
    world.shutdown.cancel();
}

#[tokio::test]
async fn unknown_names_do_not_exist_and_names_outside_the_zone_are_refused() {
    let world = World::new(&[]).await;
    assert_eq!(
        world.addresses("tasks.web.blue.minicloud.").await,
        (ResponseCode::NoError, vec![])
    );
    assert_eq!(
        world.addresses("blue.minicloud.").await,
        (ResponseCode::NoError, vec![])
    );
    assert_eq!(
        world.addresses("minicloud.").await,
        (ResponseCode::NoError, vec![])
    );

    for unknown in [
        "redis.blue.minicloud.",
        "web.red.minicloud.",
        "a.b.web.blue.minicloud.",
        "red.minicloud.",
        "web.ingress.minicloud.",
    ] {
        assert_eq!(
            world.addresses(unknown).await,
            (ResponseCode::NXDomain, vec![]),
            "{unknown}"
        );
    }

    for foreign in ["example.com.", "minicloud.example.", "."] {
        assert_eq!(
            world.addresses(foreign).await,
            (ResponseCode::Refused, vec![]),
            "{foreign}"
        );
    }
}

#[tokio::test]
async fn the_server_answers_over_tcp_and_ignores_invalid_packets() {
    let world = World::new(&[(1, 1)]).await;
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    for garbage in [&[][..], &[0xff; 3], &[0xff; 600]] {
        socket.send_to(garbage, world.address).await.unwrap();
    }

    let mut stream = TcpStream::connect(world.address).await.unwrap();
    let answer = ask_over_tcp(&mut stream, "web.blue.minicloud.").await;
    assert_eq!(answer.unwrap().answers.len(), 1);
    assert_eq!(world.addresses("web.blue.minicloud.").await.1, [VIP]);
}

#[tokio::test]
async fn a_large_answer_is_truncated_over_udp_and_complete_over_tcp() {
    let tasks: Vec<_> = (1..=200).map(|task| (task, 1)).collect();
    let world = World::new(&tasks).await;
    let name = "tasks.web.blue.minicloud.";

    let answer = world.ask(name, RecordType::A).await;
    assert!(answer.metadata.truncation && answer.to_bytes().unwrap().len() <= 512);

    let mut stream = TcpStream::connect(world.address).await.unwrap();
    let answer = ask_over_tcp(&mut stream, name).await.unwrap();
    assert_eq!(
        (answer.metadata.truncation, answer.answers.len()),
        (false, 200)
    );
}

#[tokio::test]
async fn the_oldest_connection_is_closed_when_connections_run_out() {
    let world = World::new(&[(1, 1)]).await;
    let name = "web.blue.minicloud.";

    let mut streams = Vec::new();
    for _ in 0..=DNS_TCP_CONNECTIONS_MAX {
        let mut stream = TcpStream::connect(world.address).await.unwrap();
        assert!(ask_over_tcp(&mut stream, name).await.is_ok());
        streams.push(stream);
    }

    assert!(ask_over_tcp(&mut streams[0], name).await.is_err());
}
