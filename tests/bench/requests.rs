//! HTTP requests per second, beside `wasmtime serve`, bare hyper and version 0.2.0.
mod row;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::ensure;

use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::Figure;
use crate::paths;
use crate::peer::{ReferenceServer, program};
use crate::wrk::{Target, Wrk};
use row::{Peer, ROWS, Row, Samples};

/// The servers take turns this often in each row.
const ROUNDS: usize = 7;
pub const WASMTIME_OPTIONS: [&str; 4] = [
    "-Scli",
    "-Sp3",
    "-Wcomponent-model-async",
    "-Opooling-allocator=y",
];

/// The component of each service, its published port and the number of its node.
const SERVICES: [(&str, u16, u8); 4] = [
    ("hasher", 8001, 1),
    ("test_http2", 8002, 1),
    ("test_http3", 8003, 1),
    ("hasher", 8004, 2),
];

struct Servers {
    wrk: Wrk,
    current: Cluster,
    old: Cluster,
    hyper: ReferenceServer,
    wasmtime: PathBuf,
}

pub fn run() -> anyhow::Result<Vec<Figure>> {
    let servers = Servers {
        wrk: Wrk(program("wrk", "wrk")?),
        wasmtime: built("../peers/usr/bin/wasmtime")?,
        current: cluster(paths::program())?,
        old: cluster(built("../peers/usr/bin/minicloud-0.2.0")?)?,
        hyper: ReferenceServer::start(&built("bare-hyper")?, |_, address| {
            Ok(vec![address.to_string()])
        })?,
    };

    let mut measured = Vec::new();
    for row in ROWS {
        measured.push(servers.measure(row)?);
    }

    Ok(measured.iter().flat_map(Samples::figures).collect())
}

impl Servers {
    fn measure(&self, row: &'static Row) -> anyhow::Result<Samples> {
        let wasmtime;
        let peer = match row.peer {
            Peer::Old => published(&self.old, row)?,
            Peer::Wasmtime(component) => {
                wasmtime = wasmtime_serve(&self.wasmtime, component)?;
                reference(&wasmtime, row)
            }
        };

        let targets = [
            published(&self.current, row)?,
            peer,
            reference(&self.hyper, row),
        ];
        for target in &targets {
            self.wrk.warm_up(target)?;
        }

        let mut runs = [const { Vec::new() }; 3];
        for _ in 0..ROUNDS {
            for (target, runs) in targets.iter().zip(&mut runs) {
                runs.push(self.wrk.run(target)?);
            }
        }

        let [minicloud, peer, hyper] = runs;
        Ok(Samples {
            row,
            minicloud,
            peer,
            hyper,
        })
    }
}

pub fn built(name: &str) -> anyhow::Result<PathBuf> {
    let path = paths::release(name);
    ensure!(
        path.is_file(),
        "{} is missing: run the benchmarks with 'cargo xtask bench'",
        path.display()
    );
    Ok(path)
}

fn cluster(program: PathBuf) -> anyhow::Result<Cluster> {
    let cluster = Cluster::of_two_nodes(program)?;
    deploy(&cluster)?;
    Ok(cluster)
}

/// Creates the [`SERVICES`] in a cluster of two nodes.
pub fn deploy(cluster: &Cluster) -> anyhow::Result<()> {
    let node = &cluster.nodes[0];
    node.ok("network create back")?;

    for (component, port, node_number) in SERVICES {
        node.ok(&format!(
            "service create --name web{port} --network back --constraint node.hostname==node{node_number} -p {port}:80 {}",
            quote(&paths::guest(component))?
        ))?;
        wait_for("the service answers", || node.http(port, "/"))?;
    }
    Ok(())
}

pub fn wasmtime_serve(program: &Path, component: &str) -> anyhow::Result<ReferenceServer> {
    ReferenceServer::start(program, |_, address| {
        let mut arguments = vec!["serve".to_owned(), format!("--addr={address}")];
        arguments.extend(WASMTIME_OPTIONS.map(str::to_owned));
        arguments.push(paths::guest(component).display().to_string());
        Ok(arguments)
    })
}

fn published(cluster: &Cluster, row: &Row) -> anyhow::Result<Target> {
    let address = SocketAddr::new(cluster.nodes[0].ip, row.port);
    Ok(Target {
        url: format!("http://{address}{}", row.path),
        connections: row.connections,
        script: None,
        processes: vec![cluster.nodes[0].pid()?, cluster.nodes[1].pid()?],
    })
}

fn reference(server: &ReferenceServer, row: &Row) -> Target {
    Target {
        url: format!("http://{}{}", server.address, row.path),
        connections: row.connections,
        script: None,
        processes: vec![server.pid()],
    }
}
