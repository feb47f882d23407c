//! `componentize`: converts `/work/input` to a component and writes it to `/work/output`.
//!
//! It prints the imports and exports of the component to standard output, one per line, and errors
//! to standard error. It runs as a component itself, in a sandbox, because its input is not
//! trusted.

mod adapt;
mod memory;
mod shift;
mod world;

use std::io::Write;
use std::process::ExitCode;

const INPUT: &str = "/work/input";
/// If this folder exists, the input is a core module for its only world.
const WIT: &str = "/work/wit";
const OUTPUT: &str = "/work/output";

fn main() -> ExitCode {
    match componentize() {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            // There is no other place to report an error to.
            let _ = writeln!(std::io::stderr(), "{message}");
            ExitCode::FAILURE
        }
    }
}

fn componentize() -> Result<(), String> {
    let mut input = std::fs::read(INPUT).map_err(|error| format!("{INPUT}: {error}"))?;
    if std::fs::exists(WIT).unwrap_or(false) {
        world::embed(&mut input, WIT)?;
    }
    let component = adapt::component(&input)?;
    let world = world::read(&component)?.to_string();

    std::fs::write(OUTPUT, component).map_err(|error| format!("{OUTPUT}: {error}"))?;
    std::io::stdout()
        .write_all(world.as_bytes())
        .map_err(|error| format!("standard output: {error}"))
}
