//! A WASI 0.3 task with `--instances auto`, beside one with a single instance and beside `wasmtime serve`.
use crate::cluster::{Cluster, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::paths;
use crate::peer::program;
use crate::requests::{built, wasmtime_serve};
use crate::wrk::{Target, Wrk};

const ROUNDS: usize = 5;
const CONNECTIONS: u32 = 32;
const POOL_PORT: u16 = 8001;
const SINGLE_PORT: u16 = 8002;

/// The name, the component, the path, and the aim relative to `wasmtime serve`.
const CASES: [(&str, &str, &str, Option<f64>); 2] = [
    ("blocking", "test_http3", "/block?ms=1", Some(1.2)),
    ("short", "hasher", "/", None),
];

pub fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let mut figures = Vec::new();
    for (case, component, path, aim) in CASES {
        let [pool, single, peer] = rates(&wrk, component, path)?;
        let ratio = |name: &str, theirs| {
            let description = format!("the same, relative to {name}");
            Figure::of_ratios(
                format!("instances-{case}-{name}"),
                description,
                &pool,
                theirs,
            )
        };

        let (name, description) = (
            format!("instances-{case}"),
            format!("{case} requests with --instances auto"),
        );
        figures.push(Figure::new(
            name.leak(),
            description.leak(),
            Unit::PerSecond,
            pool.clone(),
        ));
        figures.push(ratio("one", &single));
        figures.push(match aim {
            Some(aim) => ratio("wasmtime", &peer).at_least(aim),
            None => ratio("wasmtime", &peer),
        });
    }
    Ok(figures)
}

/// Returns the requests per second of the pool, of the single instance and of the peer.
fn rates(wrk: &Wrk, component: &str, path: &str) -> anyhow::Result<[Vec<f64>; 3]> {
    let peer = wasmtime_serve(&built("../peers/usr/bin/wasmtime")?, component)?;
    let cluster = Cluster::with_managers(1)?;
    let (node, file) = (&cluster.nodes[0], quote(&paths::guest(component))?);
    for (port, instances) in [(POOL_PORT, "auto"), (SINGLE_PORT, "1")] {
        node.ok(&format!(
            "service create --name web{port} -p {port}:80 --instances {instances} {file}"
        ))?;
        wait_for("the service answers", || node.http(port, "/"))?;
    }

    let addresses = [
        (node.ip, POOL_PORT).into(),
        (node.ip, SINGLE_PORT).into(),
        peer.address,
    ];
    let mut rates = [const { Vec::new() }; 3];
    for round in 0..ROUNDS {
        for (address, rates) in addresses.iter().zip(&mut rates) {
            let target = Target {
                url: format!("http://{address}{path}"),
                connections: CONNECTIONS,
                script: None,
                processes: Vec::new(),
            };
            if round == 0 {
                wrk.warm_up(&target)?;
            }
            rates.push(wrk.run(&target)?.per_second);
        }
    }
    Ok(rates)
}
