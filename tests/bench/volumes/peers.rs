//! Compares volumes with an older binary, with native SQLite, and with PostgreSQL.
use std::net::SocketAddr;

use super::{COMMITS, PORT, ROUNDS, SQLITE, ask, bare, seconds, start};
use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths::{self, guest};
use crate::peer::ReferenceServer;
use crate::postgres::Postgres;

const READ_BYTES: u64 = 128 << 20;
const UNSYNCED_COMMITS: u32 = 30_000;

pub(crate) fn peers() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(3)?;
    let mut figures = Vec::from(unsynced_commits(&cluster)?);
    figures.extend(synced_commits(&cluster)?);
    Ok(figures)
}

pub(crate) fn reads() -> anyhow::Result<Vec<Figure>> {
    let (cluster, files) = (Cluster::with_managers(3)?, quote(&guest("test-files"))?);
    let new = start(&cluster, ("files", PORT, &files), 3)?;
    write_large_file(new)?;

    let baseline = paths::baseline().map(Cluster::of_two_nodes).transpose()?;
    let mut old = None;
    if let Some(baseline) = &baseline {
        baseline.nodes[0].ok(&format!(
            "service create --quiet --name files --publish {PORT}:{PORT} --mount source=files,target=/data {files}"
        ))?;
        let address = SocketAddr::new(baseline.nodes[baseline.node_of("files")?].ip, PORT);
        write_large_file(address)?;
        old = Some(address);
    }

    let mut figures = Vec::new();
    for (names, description, size) in [
        (
            ["volume-small-reads", "volume-small-reads-ratio"],
            "reads of 4 KiB with three copies",
            4 << 10,
        ),
        (
            ["volume-reads", "volume-reads-ratio"],
            "reads of 64 KiB with three copies",
            64 << 10,
        ),
    ] {
        let (command, unit) = (format!("read /data/large {size}"), Unit::MegabytesPerSecond);
        let read = |address| Ok(READ_BYTES as f64 / 1e6 / seconds(|| ask(address, &command))?);
        if let Some(old) = old {
            let rates = in_turns(|| read(new), || read(old))?;
            let descriptions = [description, "the same, relative to the baseline"];
            figures.extend(compare(names, descriptions, unit, rates, 1.0));
        } else {
            let rates: anyhow::Result<_> = (0..ROUNDS).map(|_| read(new)).collect();
            figures.push(Figure::new(names[0], description, unit, rates?));
        }
    }
    Ok(figures)
}

fn write_large_file(task: SocketAddr) -> anyhow::Result<()> {
    let write = format!("write /data/large 0 {READ_BYTES} 1\nsync /data/large");
    wait_until("the task answers", || ask(task, &write).is_ok())?;
    Ok(())
}

fn unsynced_commits(cluster: &Cluster) -> anyhow::Result<[Figure; 2]> {
    let arguments = SQLITE.replace("=full", "=normal");
    let image = format!("{} {arguments}", quote(&guest("test-sqlite"))?);
    let task = start(cluster, ("unsynced", PORT, &image), 1)?;

    let program = paths::root().join("guests/target/release/test-sqlite");
    let native = ReferenceServer::start("env".as_ref(), |_, address| {
        let line = format!(
            "LISTEN={address} {} {}",
            quote(&program)?,
            arguments.replace("/data/", "")
        );
        Ok(shlex::split(&line).unwrap_or_default())
    })?;

    let commit = |address| commits_per_second(address, UNSYNCED_COMMITS);
    let rates = in_turns(|| commit(task), || commit(native.address))?;
    let names = ["volume-unsynced", "volume-unsynced-ratio"];
    let descriptions = [
        "commits of SQLite without fsync, with one copy",
        "the same, relative to native SQLite",
    ];
    Ok(compare(names, descriptions, Unit::PerSecond, rates, 0.4))
}

fn synced_commits(cluster: &Cluster) -> anyhow::Result<Vec<Figure>> {
    let image = format!("{} {SQLITE}", quote(&guest("test-sqlite"))?);
    let (task, postgres) = (
        start(cluster, ("synced", PORT, &image), 3)?,
        Postgres::with_standbys()?,
    );

    let of_postgres = || Ok(f64::from(COMMITS) / postgres.commit(COMMITS)?);
    let rates = in_turns(|| commits_per_second(task, COMMITS), of_postgres)?;
    let names = ["volume-synced", "volume-postgres-ratio"];
    let descriptions = [
        "commits of SQLite with three copies",
        "the same, relative to PostgreSQL with two synchronous standbys",
    ];
    let mut figures = Vec::from(compare(names, descriptions, Unit::PerSecond, rates, 1.5));

    let bare = |copies| bare::commits_per_second(cluster.folder(), copies);
    for (name, description, rates) in [
        (
            "volume-bare-ratio",
            "bare commits with three copies, relative to one copy",
            in_turns(|| bare(3), || bare(1))?,
        ),
        (
            "volume-bare-postgres-ratio",
            "the same, relative to PostgreSQL",
            in_turns(|| bare(3), of_postgres)?,
        ),
    ] {
        figures.push(Figure::new(
            name,
            description,
            Unit::TimesOther,
            ratios(&rates),
        ));
    }
    Ok(figures)
}

fn commits_per_second(address: SocketAddr, count: u32) -> anyhow::Result<f64> {
    let command = format!("repeat {count} insert into t values (randomblob(100))");
    Ok(f64::from(count) / seconds(|| ask(address, &command))?)
}

/// Returns our rate and that of the peer in each round.
fn in_turns(
    ours: impl Fn() -> anyhow::Result<f64>,
    theirs: impl Fn() -> anyhow::Result<f64>,
) -> anyhow::Result<Vec<(f64, f64)>> {
    (0..ROUNDS).map(|_| Ok((ours()?, theirs()?))).collect()
}

fn ratios(rates: &[(f64, f64)]) -> Vec<f64> {
    rates.iter().map(|(ours, theirs)| ours / theirs).collect()
}

fn compare(
    names: [&'static str; 2],
    descriptions: [&'static str; 2],
    unit: Unit,
    rates: Vec<(f64, f64)>,
    aim: f64,
) -> [Figure; 2] {
    let ratios = ratios(&rates);
    let ours = rates.into_iter().map(|(ours, _)| ours).collect();
    [
        Figure::new(names[0], descriptions[0], unit, ours),
        Figure::new(names[1], descriptions[1], Unit::TimesOther, ratios).at_least(aim),
    ]
}
