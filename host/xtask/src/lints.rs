//! Checks the format, the lints and the types of the code. `test_programs::build` lints Rust.
use crate::report::Report;
use crate::{projects, run, setup};

/// The folders of the Cargo workspaces.
const WORKSPACES: [&str; 4] = [
    ".",
    "guests",
    setup::SQLITE_WORKSPACE,
    setup::NODE_WORKSPACE,
];
/// The Python files that are left out here: tests, a file that is older than the check, and those of `projects`.
const UNTYPED_PYTHON: &[&str] = &[
    ":!tests",
    ":!**/test_*.py",
    ":!examples/python/app.py",
    ":!adapters",
    ":!templates",
];

pub(crate) fn format() -> anyhow::Result<()> {
    for workspace in WORKSPACES
        .into_iter()
        .chain(projects::RUST.map(|(folder, _)| folder))
    {
        run::program(
            workspace,
            &run::cargo_program(),
            &["fmt", "--all", "--check"],
        )?;
    }
    Ok(())
}

/// Lints TypeScript, Python and shell scripts. The build of the web page runs `tsc`.
pub(crate) fn scripts(report: &Report) -> anyhow::Result<()> {
    run::program("web", "npm", &["run", "--silent", "lint"])?;

    match setup::ruff() {
        Ok(ruff) => run::program(".", &ruff, &["check", "--no-cache"])?,
        Err(error) => report.skip("ruff", &format!("{error:#}")),
    }
    python_types(report)?;

    if !run::exists("shellcheck") {
        report.skip("shellcheck", "not installed");
        return Ok(());
    }
    run::program(
        ".",
        "sh",
        &["-c", "shellcheck packaging/debian/p* packaging/*.sh"],
    )
}

fn python_types(report: &Report) -> anyhow::Result<()> {
    let list = [
        "ls-files",
        "--cached",
        "--others",
        "--exclude-standard",
        "*.py",
    ];
    let Some(files) = run::output("git", &[&list, UNTYPED_PYTHON].concat()) else {
        report.skip("mypy", "this is not a Git repository");
        return Ok(());
    };

    // Each file is a program of its own, and several can have the same name.
    for file in files.lines() {
        match setup::mypy() {
            Ok(mypy) => run::program(".", &mypy, &["--strict", "--cache-dir=/dev/null", file])?,
            Err(error) => report.skip(&format!("mypy {file}"), &format!("{error:#}")),
        }
    }
    Ok(())
}

/// Checks the licenses and sources of all dependencies, and that none is banned.
pub(crate) fn dependencies() -> anyhow::Result<()> {
    let program = setup::cargo_deny()?;
    let quiet = ["--allow", "duplicate", "--allow", "license-not-encountered"];
    let check = [&["check"], &quiet[..], &["bans", "licenses", "sources"]].concat();
    for workspace in WORKSPACES {
        run::program(workspace, &program, &check)?;
    }
    Ok(())
}

/// Checks all dependencies against the database of RustSec, which this downloads.
pub(crate) fn advisories() -> anyhow::Result<()> {
    let program = setup::cargo_deny()?;
    for workspace in WORKSPACES {
        run::program(workspace, &program, &["check", "advisories"])?;
    }
    Ok(())
}
