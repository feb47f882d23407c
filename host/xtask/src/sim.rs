//! `cargo xtask sim`: runs simulations of the control plane, or of the copies of a volume, with many seeds.
use anyhow::{Context, bail};

use crate::run;

pub(crate) const SEEDS_VARIABLE: &str = "MINICLOUD_SIM_SEEDS";
const USAGE: &str = "usage: cargo xtask sim [volumes] [--seeds N] [--from S]";

/// The package and the target of a simulation, its test, and how many seeds it runs by default.
type Simulation = ([&'static str; 2], &'static str, u64);

const CONTROL_PLANE: Simulation = (
    ["--package=minicloud-node", "--test=sim"],
    "seeds::no_seed_loses_anything",
    1_000,
);
pub(crate) const VOLUMES: Simulation = (
    ["--package=minicloud-node-volumes", "--lib"],
    "tests::no_seed_loses_a_change",
    20_000,
);

pub(crate) fn sim(args: &[String]) -> anyhow::Result<()> {
    let mut args = args.iter().peekable();
    let is_volumes = args.next_if(|name| *name == "volumes").is_some();
    let (target, test, mut seeds) = if is_volumes { VOLUMES } else { CONTROL_PLANE };
    let mut from = 0;
    while let Some(name) = args.next() {
        let number = args.next().context(USAGE)?;
        let number = number
            .parse()
            .with_context(|| format!("invalid number '{number}'; {USAGE}"))?;
        match name.as_str() {
            "--seeds" => seeds = number,
            "--from" => from = number,
            _ => bail!(USAGE),
        }
    }

    if !run::target_dir().join("sim").exists() {
        run::announce(
            "The first build of the simulation takes about 25 minutes on 2 cores of 2 GHz.",
        );
    }
    let test = [
        &["test", "--profile=sim"],
        &target[..],
        &["--", "--exact", test, "--nocapture"],
    ]
    .concat();
    let mut command = run::command(".", &run::cargo_program(), &test);
    command.env(SEEDS_VARIABLE, seeds.to_string());
    command.env("MINICLOUD_SIM_FROM", from.to_string());

    let status = command.status().context("cannot start cargo")?;
    if !status.success() {
        bail!("the simulation failed");
    }
    Ok(())
}
