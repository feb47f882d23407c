//! `cargo xtask bench`: makes a release build, and runs the benchmark on it.
use crate::{old_version, run, setup};

/// Runs the benchmark in `tests/bench` with `args`. Builds only what the selected benchmarks need.
pub fn bench(args: &[String]) -> anyhow::Result<()> {
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let includes = |name| !args.contains(&"--only") || args.contains(&name);

    let release = run::target_dir().join("release");
    if !release.join("minicloud").exists() {
        run::announce("The first release build takes 20 to 30 minutes on 2 cores.");
    }
    setup::guests()?;
    setup::peers()?;

    if includes("requests") {
        setup::wasmtime()?;
        old_version::release(&setup::peer_program("minicloud-0.2.0"))?;
    }
    if includes("instantiate") {
        run::cargo(&["build", "--release", "--workspace", "--example", "measure"])?;
    }
    run::cargo(&["build", "--release", "--package", "minicloud-bench"])?;

    // This is a command of its own, so that the binary has the same features as the one that users build.
    run::cargo(&["build", "--release"])?;
    run::program(".", &release.join("figures").to_string_lossy(), &args)
}
