//! `cargo xtask sim`: runs simulations of the control plane with many seeds.
use anyhow::{Context, bail};

use crate::run;

const USAGE: &str = "usage: cargo xtask sim [--seeds N] [--from S]";
const SEEDS_DEFAULT: u64 = 1_000;

pub fn sim(args: &[String]) -> anyhow::Result<()> {
    let (mut seeds, mut from): (u64, u64) = (SEEDS_DEFAULT, 0);
    let mut args = args.iter();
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
        run::announce("The first build of the simulation takes 8 minutes on 2 cores.");
    }
    let test = [
        "test",
        "--profile",
        "sim",
        "--package",
        "minicloud-node",
        "--test",
        "sim",
        "--",
        "--exact",
        "seeds::no_seed_loses_anything",
        "--nocapture",
    ];
    let mut command = run::command(".", &run::cargo_program(), &test);
    command.env("MINICLOUD_SIM_SEEDS", seeds.to_string());
    command.env("MINICLOUD_SIM_FROM", from.to_string());

    let status = command.status().context("cannot start cargo")?;
    if !status.success() {
        bail!("the simulation failed");
    }
    Ok(())
}
