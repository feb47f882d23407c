//! `migrate`: a job that applies the SQL files in `/app` to the database at `DATABASE_URL`.
//!
//! It ends with exit code 1 and one line on standard error if it cannot apply all of them.

use std::io::Write;
use std::process::ExitCode;

fn main() -> ExitCode {
    let Err(message) = run() else {
        return ExitCode::SUCCESS;
    };

    writeln!(std::io::stderr(), "error: {message}").ok();
    ExitCode::FAILURE
}

#[cfg(target_family = "wasm")]
fn run() -> Result<(), String> {
    use migrate::settings::Settings;

    let settings = Settings::read(|name| std::env::var(name).ok())?;
    let mut host = migrate::http::Http(&settings);
    let folder = std::path::Path::new("/app");
    match std::env::var_os("MINICLOUD_SCRUB") {
        Some(_) => migrate::apply::scrub(&mut host, folder),
        None => migrate::apply::folder(&mut host, folder, settings.wait),
    }
}

#[cfg(not(target_family = "wasm"))]
fn run() -> Result<(), String> {
    Err("this program needs wasi:http: build it for wasm32-wasip2".to_owned())
}
