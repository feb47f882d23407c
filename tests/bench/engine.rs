//! The time that the engine alone needs to instantiate a component, as its example `measure`
//! reports it.
use std::process::Command;

use anyhow::{Context, bail};
use serde_json::Value;

use crate::figure::{Figure, Unit};
use crate::paths;

/// A command for WASI 0.3. Most components of minicloud use that version.
const COMPONENT: &str = "test_cli3";

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let program = paths::release("examples/measure");
    let program_name = program.display();
    let output = Command::new(&program)
        .args(["--json", "start"])
        .output()
        .with_context(|| {
            format!("cannot start {program_name}: run the benchmarks with 'cargo xtask bench'")
        })?;
    if !output.status.success() {
        bail!(
            "{program_name} failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }

    // One JSON object in each line, one for each component.
    let text = String::from_utf8(output.stdout)?;
    let report = text
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .find(|report| report["component"] == COMPONENT)
        .with_context(|| format!("{program_name} reported nothing about {COMPONENT}"))?;
    let samples = report["instantiate_us"]
        .as_array()
        .with_context(|| format!("{program_name} reported no times"))?
        .iter()
        .filter_map(Value::as_f64)
        .collect();

    Ok(vec![
        Figure::new("instantiate", "instantiation p50", Unit::Micros, samples).at_most(50.0),
    ])
}
