//! Commits of many clients to `sqlite` with three copies, beside PostgreSQL with two synchronous standbys.
//!
//! Both answer when all three disks have the commit. The clients are near the machine that takes the writes.
use super::sql::{INSERT, pgbench_script, schema, target, wrk_script};
use super::{ROUNDS, start_database};
use crate::cluster::{Cluster, wait_until};
use crate::distant::Distant;
use crate::figure::{Figure, Unit};
use crate::peer::program;
use crate::postgres::Postgres;
use crate::wrk::Wrk;

const DELAY_MS: u32 = 1;
const CLIENTS: u32 = 16;
const AIM: f64 = 1.2;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let machines = Distant::new(DELAY_MS)?;
    let cluster = Cluster::on(&machines)?;
    cluster.nodes[0].ok("update --volume-copies 3")?;
    start_database(&cluster, &schema("INTEGER"))?;
    wait_until("the volume has three copies", || {
        let volume = cluster.nodes[0].ok("volume ls");
        volume.is_ok_and(|table| table.contains("3/3"))
    })?;

    let postgres = Postgres::on(&machines)?;
    postgres.query(&schema("SERIAL"))?;

    let script = cluster.folder().join("query.lua");
    std::fs::write(&script, wrk_script(INSERT))?;
    let target = target(&cluster.nodes[cluster.node_of("db")?], &script, CLIENTS)?;
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    machines.as_client(|| {
        wrk.warm_up(&target)?;
        for _ in 0..ROUNDS {
            ours.push(wrk.run(&target)?.per_second);
            theirs.push(postgres.rate(&pgbench_script(INSERT), CLIENTS)?);
        }
        Ok(())
    })?;

    let description = "the same, relative to PostgreSQL with two synchronous standbys";
    let ratio = Figure::of_ratios("commits-ratio".into(), description.into(), &ours, &theirs);
    let description = "commits of 16 clients with three copies, 1 ms apart";
    Ok(vec![
        Figure::new("commits", description, Unit::PerSecond, ours),
        ratio.at_least(AIM),
    ])
}
