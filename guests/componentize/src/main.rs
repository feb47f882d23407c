//! `componentize`: converts `/work/input` to a component and writes it to `/work/output`.
//!
//! It prints the imports and exports of the component to standard output, one per line, and errors
//! to standard error. It runs as a component itself, in a sandbox, because its input is not
//! trusted.

mod adapt;
mod compose;
mod memory;
mod shift;
mod world;

use std::io::Write;
use std::process::ExitCode;

const INPUT: &str = "/work/input";
/// If this folder exists, the input is a core module for its only world.
const WIT: &str = "/work/wit";
/// If these exist, the input is an interpreter, and the world is that of the glue. See `compose`.
const GLUE: &str = "/work/glue.wat";
const USER: &str = "/work/user.wasm";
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
    let read = |path| std::fs::read(path).map_err(|error| format!("{path}: {error}"));
    let exists = |path| std::fs::exists(path).unwrap_or(false);

    let mut input = read(INPUT)?;
    let component = if exists(GLUE) {
        let mut glue = wat::parse_file(GLUE).map_err(|error| error.to_string())?;
        world::embed(&mut glue, WIT)?;
        compose::composed(&input, &glue, read(USER)?).map_err(|error| format!("{error:?}"))?
    } else {
        if exists(WIT) {
            world::embed(&mut input, WIT)?;
        }
        adapt::component(&input)?
    };
    let world = world::read(&component)?.to_string();

    std::fs::write(OUTPUT, component).map_err(|error| format!("{OUTPUT}: {error}"))?;
    std::io::stdout()
        .write_all(world.as_bytes())
        .map_err(|error| format!("standard output: {error}"))
}
