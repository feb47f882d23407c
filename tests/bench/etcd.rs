//! Writes that three nodes acknowledge, compared with three nodes of etcd. Both write to the disks of a majority
//! before they answer. The clients of both talk to the leader, and those of etcd use its own protocol, gRPC.
use std::net::SocketAddr;

use anyhow::{Context, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;

use crate::cluster::{Cluster, http, wait_for};
use crate::figure::{Figure, Unit};
use crate::peer::{ReferenceServer, free_address, program};
use crate::writer::{Writer, writes_per_second};

const NODES: usize = 3;
const ROUNDS: usize = 5;
/// The clients that write at the same time, the writes of each, and the aim relative to etcd.
const LOADS: [(usize, usize, f64); 3] = [(1, 500, 1.2), (8, 200, 1.5), (64, 60, 2.0)];

pub fn run() -> anyhow::Result<Vec<Figure>> {
    let etcd_nodes = start_etcd()?;
    let etcd = wait_for("etcd has a leader", || {
        let leads = |metrics: String| metrics.contains("\netcd_server_is_leader 1");
        let mut addresses = etcd_nodes.iter().map(|node| node.address);
        addresses.find(|address| http(*address, "/metrics").is_some_and(leads))
    })?;
    let cluster = Cluster::with_managers(NODES)?;
    let leader = wait_for("the cluster has a leader", || cluster.leader(0))?;
    let connect = || Writer::connect(&cluster.nodes[leader].data_dir);

    let mut figures = Vec::new();
    for (index, (clients, writes, aim)) in LOADS.into_iter().enumerate() {
        let (mut ours, mut theirs) = (Vec::new(), Vec::new());
        for round in index * ROUNDS..(index + 1) * ROUNDS {
            ours.push(writes_per_second(
                round,
                (clients, writes),
                connect,
                Writer::put,
            )?);
            theirs.push(writes_per_second(
                round,
                (clients, writes),
                || Etcd::connect(etcd),
                Etcd::put,
            )?);
        }

        let name = format!("writes-{clients}");
        let description = "the same, relative to etcd".to_owned();
        let ratio = Figure::of_ratios(format!("{name}-etcd"), description, &ours, &theirs);
        let description = format!("writes that three nodes acknowledge, clients: {clients}");
        figures.push(Figure::new(
            name.leak(),
            description.leak(),
            Unit::PerSecond,
            ours,
        ));
        figures.push(ratio.at_least(aim));
    }
    Ok(figures)
}

/// Starts the nodes of an etcd cluster.
fn start_etcd() -> anyhow::Result<Vec<ReferenceServer>> {
    let program = program("etcd", "etcd-server")?;
    let mut urls = Vec::new();
    let mut members = Vec::new();
    for number in 0..NODES {
        let url = format!("http://{}", free_address()?);
        members.push(format!("e{number}={url}"));
        urls.push(url);
    }

    let mut nodes = Vec::new();
    for (number, url) in urls.iter().enumerate() {
        nodes.push(ReferenceServer::start(&program, |folder, address| {
            let data_dir = folder.join("data").display().to_string();
            let client_url = format!("http://{address}");
            Ok(vec![
                format!("--name=e{number}"),
                format!("--data-dir={data_dir}"),
                format!("--listen-peer-urls={url}"),
                format!("--initial-advertise-peer-urls={url}"),
                format!("--listen-client-urls={client_url}"),
                format!("--advertise-client-urls={client_url}"),
                format!("--initial-cluster={}", members.join(",")),
            ])
        })?);
    }
    Ok(nodes)
}

struct Etcd {
    runtime: Runtime,
    sender: SendRequest<Full<Bytes>>,
}

impl Etcd {
    fn connect(address: SocketAddr) -> anyhow::Result<Etcd> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let sender = runtime.block_on(async {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            let (sender, connection) =
                handshake(TokioExecutor::new(), TokioIo::new(stream)).await?;
            tokio::spawn(connection);
            anyhow::Ok(sender)
        })?;
        Ok(Etcd { runtime, sender })
    }

    fn put(&mut self, key: &str) -> anyhow::Result<()> {
        // A `PutRequest` whose fields 1 and 2 are the key and the value, behind the prefix of gRPC.
        let length = u8::try_from(i8::try_from(key.len())?)?;
        let message = [
            &[0x0a, length],
            key.as_bytes(),
            &[0x12, length],
            key.as_bytes(),
        ]
        .concat();
        let body = [
            &[0][..],
            &u32::try_from(message.len())?.to_be_bytes(),
            &message,
        ]
        .concat();
        let request = http::Request::post("http://etcd/etcdserverpb.KV/Put")
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(Full::new(body.into()))?;

        self.runtime.block_on(async {
            let response = self.sender.send_request(request).await?;
            let body = response.into_body().collect().await?;
            let trailers = body.trailers().context("etcd has refused a write")?;
            ensure!(
                trailers
                    .get("grpc-status")
                    .is_some_and(|status| status == "0"),
                "etcd: {trailers:?}"
            );
            Ok(())
        })
    }
}
