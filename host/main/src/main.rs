//! The program `minicloud`. It only calls the command line in `host/cli`.
fn main() -> std::process::ExitCode {
    minicloud_cli::main()
}
