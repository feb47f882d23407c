//! The program `minicloud`. All of its code is in `host/cli`, which a release optimises for size.
//!
//! The optimiser at link time takes its settings from this package, and must optimise for speed.
fn main() -> std::process::ExitCode {
    minicloud_cli::main()
}
