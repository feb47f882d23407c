//! HTTP requests per second, beside `wasmtime serve` and bare hyper, and the cost of calls between tasks and nodes.
mod row;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::ensure;

use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::paths;
use crate::peer::{ReferenceServer, program};
use crate::wrk::{Target, Wrk};
use row::{ROWS, Row, Samples};

/// The servers take turns this often in each row.
const ROUNDS: usize = 7;
const WASMTIME_OPTIONS: [&str; 4] = [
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

/// The name, the description, the port and the path of each way that a request can take.
const WAYS: [(&str, &str, u16, &str); 5] = [
    ("direct", "to a task of the node", 8001, "/"),
    ("p2", "to a task for WASI 0.2", 8002, "/"),
    ("mesh", "to a task of another node", 8004, "/"),
    (
        "local",
        "to a task that calls one on its node",
        8003,
        "/get?url=http://web8001/",
    ),
    (
        "remote",
        "to a task that calls one on another node",
        8003,
        "/get?url=http://web8004/",
    ),
];

struct Servers {
    wrk: Wrk,
    current: Cluster,
    hyper: ReferenceServer,
    wasmtime: PathBuf,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let servers = Servers {
        wrk: Wrk(program("wrk", "wrk")?),
        wasmtime: built("../peers/usr/bin/wasmtime")?,
        current: cluster()?,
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

pub(crate) fn calls() -> anyhow::Result<Vec<Figure>> {
    let (wrk, cluster) = (Wrk(program("wrk", "wrk")?), cluster()?);
    let mut rates = WAYS.map(|_| Vec::new());
    for round in 0..ROUNDS {
        for ((_, _, port, path), rates) in WAYS.iter().zip(&mut rates) {
            let target = published(&cluster, *port, path, 32)?;
            if round == 0 {
                wrk.warm_up(&target)?;
            }
            rates.push(wrk.run(&target)?.per_second);
        }
    }

    let mut figures = Vec::new();
    for ((name, description, ..), rates) in WAYS.into_iter().zip(rates) {
        let name = format!("calls-{name}").leak();
        figures.push(Figure::new(name, description, Unit::PerSecond, rates));
    }
    Ok(figures)
}

impl Servers {
    fn measure(&self, row: &'static Row) -> anyhow::Result<Samples> {
        let wasmtime = wasmtime_serve(&self.wasmtime, row.component)?;
        let targets = [
            published(&self.current, row.port, row.path, row.connections)?,
            reference(&wasmtime, row),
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

pub(crate) fn built(name: &str) -> anyhow::Result<PathBuf> {
    let path = paths::release(name);
    ensure!(
        path.is_file(),
        "{} is missing: run the benchmarks with 'cargo xtask bench'",
        path.display()
    );
    Ok(path)
}

fn cluster() -> anyhow::Result<Cluster> {
    let cluster = Cluster::of_two_nodes(paths::program())?;
    deploy(&cluster)?;
    Ok(cluster)
}

/// Creates the [`SERVICES`] in a cluster of two nodes.
pub(crate) fn deploy(cluster: &Cluster) -> anyhow::Result<()> {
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

pub(crate) fn wasmtime_serve(program: &Path, component: &str) -> anyhow::Result<ReferenceServer> {
    ReferenceServer::start(program, |_, address| {
        let mut arguments = vec!["serve".to_owned(), format!("--addr={address}")];
        arguments.extend(WASMTIME_OPTIONS.map(str::to_owned));
        arguments.push(paths::guest(component).display().to_string());
        Ok(arguments)
    })
}

fn published(cluster: &Cluster, port: u16, path: &str, connections: u32) -> anyhow::Result<Target> {
    let address = SocketAddr::new(cluster.nodes[0].ip, port);
    Ok(Target {
        url: format!("http://{address}{path}"),
        connections,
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
