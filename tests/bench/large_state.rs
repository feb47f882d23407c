//! Durable writes into a large state, compared with writes into an empty one.
use crate::cluster::Cluster;
use crate::figure::{Figure, Unit};
use crate::writer::{Writer, writes_per_second};

const MANAGERS: usize = 3;
const CLIENTS: usize = 64;
const VOLUMES: usize = 20_000;
const ROUNDS: usize = 5;
/// Few enough that the empty cluster stays small.
const WRITES_PER_CLIENT: usize = 6;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let empty = Cluster::with_managers(MANAGERS)?;
    let large = Cluster::with_managers(MANAGERS)?;
    let write = |cluster: &Cluster, round: usize, writes: usize| {
        let connect = |_| Writer::connect(&cluster.nodes[0].data_dir);
        writes_per_second(round, (CLIENTS, writes), connect, Writer::put)
    };
    write(&large, ROUNDS, VOLUMES.div_ceil(CLIENTS))?;

    let (mut into_empty, mut into_large) = (Vec::new(), Vec::new());
    for round in 0..ROUNDS {
        into_empty.push(write(&empty, round, WRITES_PER_CLIENT)?);
        into_large.push(write(&large, round, WRITES_PER_CLIENT)?);
    }

    let ratio = Figure::of_ratios(
        "writes-large-state".into(),
        "the same with 20,000 volumes in the state".into(),
        &into_large,
        &into_empty,
    );
    let what = "writes by 64 clients that three managers acknowledge";
    let rate = Figure::new("writes-empty-state", what, Unit::PerSecond, into_empty);
    Ok(vec![rate, ratio.at_least(1.0)])
}
