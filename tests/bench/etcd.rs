//! `service update` on three managers, compared with writes to three nodes of etcd. Both write to the disks of a majority
//! before they answer. The clients of both talk to the leader, and those of etcd use its own protocol, gRPC.
//!
//! Each client changes a label of its own service, which has one task, or the value of its own key.
use std::net::SocketAddr;

use anyhow::{Context, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;

use crate::cluster::{Cluster, http, wait_for};
use crate::distant::{Distant, MACHINES};
use crate::figure::{Figure, Unit};
use crate::peer::{ReferenceServer, free_address, program};
use crate::writer::{Writer, writes_per_second};

const DELAY_MS: u32 = 2;
const ROUNDS: usize = 5;
/// The clients that write at the same time, and the writes of each.
const LOADS: [(usize, usize); 3] = [(1, 300), (8, 200), (64, 60)];
const AIM: f64 = 1.1;
/// The ports of etcd on a machine of its own, for clients and for its peers.
const PORTS: [u16; 2] = [2379, 2380];

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let addresses = (0..MACHINES).map(|_| Ok([free_address()?, free_address()?]));
    let addresses = addresses.collect::<anyhow::Result<Vec<_>>>()?;
    let etcd = (0..MACHINES).map(|index| start_etcd(index, &addresses));
    let etcd = etcd.collect::<anyhow::Result<Vec<_>>>()?;

    compare("updates", &Cluster::with_managers(MACHINES)?, &etcd)
}

/// The same with a delay between the nodes.
pub(crate) fn distant() -> anyhow::Result<Vec<Figure>> {
    let machines = Distant::new(DELAY_MS)?;
    let of_machine = |index| PORTS.map(|port| SocketAddr::new(Distant::address(index), port));
    let addresses = Vec::from_iter((0..MACHINES).map(of_machine));
    let etcd = (0..MACHINES).map(|index| machines.on(index, || start_etcd(index, &addresses)));
    let etcd = etcd.collect::<anyhow::Result<Vec<_>>>()?;

    let cluster = Cluster::on(&machines)?;
    machines.as_client(|| compare("distant-updates", &cluster, &etcd))
}

fn compare(name: &str, cluster: &Cluster, etcd: &[ReferenceServer]) -> anyhow::Result<Vec<Figure>> {
    let etcd = wait_for("etcd has a leader", || {
        let leads = |metrics: String| metrics.contains("\netcd_server_is_leader 1");
        let mut addresses = etcd.iter().map(|node| node.address);
        addresses.find(|address| http(*address, "/metrics").is_some_and(leads))
    })?;
    let leader = &cluster.nodes[wait_for("the cluster has a leader", || cluster.leader(0))?];
    for client in 0..LOADS[LOADS.len() - 1].0 {
        leader.ok(&format!("service create -d --name s{client} rng"))?;
    }

    let mut figures = Vec::new();
    for load @ (clients, _) in LOADS {
        let (mut ours, mut theirs) = (Vec::new(), Vec::new());
        for round in 0..ROUNDS {
            ours.push(writes_per_second(
                round,
                load,
                |client| Ok((Writer::connect(&leader.data_dir)?, format!("s{client}"))),
                |(writer, service), value| writer.label(service, value),
            )?);
            theirs.push(writes_per_second(
                round,
                load,
                |client| Ok((Etcd::connect(etcd)?, format!("s{client}"))),
                |(etcd, key), value| etcd.put(key, value),
            )?);
        }

        let name = format!("{name}-{clients}");
        let description = "the same, relative to etcd".to_owned();
        let ratio = Figure::of_ratios(format!("{name}-etcd"), description, &ours, &theirs);
        let description = format!("updates that three managers acknowledge, clients: {clients}");
        figures.push(Figure::new(
            name.leak(),
            description.leak(),
            Unit::PerSecond,
            ours,
        ));
        figures.push(ratio.at_least(AIM));
    }
    Ok(figures)
}

/// Starts one node. Each has an address for clients, and one for its peers.
fn start_etcd(index: usize, addresses: &[[SocketAddr; 2]]) -> anyhow::Result<ReferenceServer> {
    let members = addresses.iter().enumerate();
    let members =
        Vec::from_iter(members.map(|(index, [_, peer])| format!("e{index}=http://{peer}")));
    let [client, peer] = addresses[index];

    ReferenceServer::start_at(&program("etcd", "etcd-server")?, client, |folder, _| {
        Ok(vec![
            format!("--name=e{index}"),
            format!("--data-dir={}", folder.join("data").display()),
            format!("--listen-peer-urls=http://{peer}"),
            format!("--initial-advertise-peer-urls=http://{peer}"),
            format!("--listen-client-urls=http://{client}"),
            format!("--advertise-client-urls=http://{client}"),
            format!("--initial-cluster={}", members.join(",")),
        ])
    })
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

    fn put(&mut self, key: &str, value: &str) -> anyhow::Result<()> {
        // A `PutRequest` whose fields 1 and 2 are the key and the value, behind the prefix of gRPC.
        let length = |text: &str| anyhow::Ok(u8::try_from(i8::try_from(text.len())?)?);
        let message = [
            &[0x0a, length(key)?],
            key.as_bytes(),
            &[0x12, length(value)?],
            value.as_bytes(),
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
