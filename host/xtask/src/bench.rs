//! `cargo xtask bench`: runs the benchmark on the binary of `cargo xtask release`, or with `--plain` on that
//! of `cargo build --release`.
use crate::{release, run, setup};

/// Runs the benchmark in `tests/bench` with `args`. Builds only what the selected benchmarks need.
pub(crate) fn bench(args: &[String]) -> anyhow::Result<()> {
    let mut args: Vec<&str> = args.iter().map(String::as_str).collect();
    let is_plain = args.contains(&"--plain");
    args.retain(|arg| *arg != "--plain");
    let includes = |name| !args.contains(&"--only") || args.contains(&name);

    setup::guests()?;
    setup::peers()?;

    if includes("requests") || includes("instances") {
        setup::wasmtime()?;
    }
    if includes("swarm") {
        setup::docker();
    }
    if includes("volumes") {
        setup::sqlite()?;
    }
    if includes("volume-peers") {
        setup::sqlite()?;
        setup::native_sqlite()?;
    }
    if includes("volume-backup") {
        setup::python_clients();
    }
    if includes("instantiate") {
        run::cargo(&["build", "--release", "--workspace", "--example", "measure"])?;
    }
    run::cargo(&["build", "--release", "--package", "minicloud-bench"])?;

    let folder = run::target_dir().join("release");
    let program = if is_plain {
        // This is a command of its own, so that the binary has the same features as the one that users build.
        run::cargo(&["build", "--release"])?;
        folder.join("minicloud")
    } else {
        release::release()?
    };

    let program = program.to_string_lossy();
    args.extend(["--program", &program]);
    run::program(".", &folder.join("figures").to_string_lossy(), &args)
}
