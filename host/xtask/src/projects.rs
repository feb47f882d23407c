//! Lints the adapters, the templates, the recipes and the test applications.
//!
//! npm works in copies, because the binary is built again if anything in `adapters` or `templates` changes.
use std::fs;

use crate::report::Report;
use crate::{run, setup};

/// The Cargo projects that belong to no workspace, with the options of Clippy.
pub(crate) const RUST: [(&str, &str); 3] = [
    ("templates/axum", "--all-targets"),
    ("templates/job", "--all-targets"),
    ("examples/rust-recipes", "--target=wasm32-wasip2"),
];
/// Each folder is one program for mypy. Django has no type annotations.
const PYTHON_TEMPLATES: [&str; 3] = [
    "templates/fastapi",
    "templates/flask",
    "templates/starlette",
];
/// The scripts that only oxlint checks. The root configuration leaves out their extensions.
const SCRIPTS: [&str; 4] = [
    "adapters",
    "guests/sqlite/compiler",
    "templates/static",
    "tests/e2e",
];

/// The modules in Go. The test `applications::go` compiles the overlay of the adapter.
const GO: [&str; 4] = [
    "adapters/go",
    "templates/go",
    "tests/e2e/frameworks/course/player",
    "tests/e2e/frameworks/go",
];
const RUBOCOP: [&str; 5] = [
    "--cache=false",
    "--config=adapters/ruby/.rubocop.yml",
    "--format=quiet",
    "adapters/ruby",
    "tests/e2e/frameworks",
];

pub(crate) fn lint(report: &Report) -> anyhow::Result<()> {
    let target = copies().join("target").display().to_string();
    for (folder, option) in RUST {
        let cargo = run::cargo_program();
        let clippy = [
            "clippy",
            "--quiet",
            "--locked",
            "--target-dir",
            &target,
            option,
        ];
        run::program(
            folder,
            &cargo,
            &[&clippy[..], &["--", "-Dwarnings"]].concat(),
        )?;
    }

    for (folder, script) in [
        ("adapters/javascript", "lint"),
        ("adapters/ruby", "lint"),
        ("templates/express", "check"),
        ("templates/hono", "check"),
        ("templates/sveltekit", "check"),
    ] {
        run::program(&npm_project(folder)?, "npm", &["run", "--silent", script])?;
    }
    let oxlint = run::root()
        .join("web/node_modules/.bin/oxlint")
        .display()
        .to_string();
    let options = [
        "--deny-warnings",
        "--disable-nested-config",
        "--config=host/xtask/oxlint.json",
    ];
    run::program(".", &oxlint, &[&options[..], &SCRIPTS].concat())?;

    match setup::go() {
        Ok(root) => lint_go(&root)?,
        Err(error) => report.skip("gofmt and go vet", &format!("{error:#}")),
    }

    match run::exists("rubocop") {
        true => run::program(".", "rubocop", &RUBOCOP)?,
        false => report.skip("rubocop", "not installed"),
    }

    match setup::mypy_with_frameworks() {
        Ok(mypy) => python_types(&mypy),
        Err(error) => {
            report.skip(
                "mypy for the adapter and the templates",
                &format!("{error:#}"),
            );
            Ok(())
        }
    }
}

/// Installs the packages of a copy of an npm project. Returns the folder of the copy.
pub(crate) fn npm_project(folder: &str) -> anyhow::Result<String> {
    let (source, copy) = (run::root().join(folder), copies().join(folder));
    let lock = |folder: &std::path::Path| fs::read(folder.join("package-lock.json")).ok();
    let is_installed =
        lock(&source) == lock(&copy) && copy.join("node_modules/.package-lock.json").exists();

    fs::create_dir_all(&copy)?;
    for entry in fs::read_dir(&copy)? {
        let path = entry?.path();
        if !path.ends_with("node_modules") {
            fs::remove_dir_all(&path).or_else(|_| fs::remove_file(&path))?;
        }
    }

    let copy = copy.display().to_string();
    run::program(folder, "cp", &["-R", ".", &copy])?;
    if !is_installed {
        run::program(
            &copy,
            "npm",
            &[
                "ci",
                "--silent",
                "--ignore-scripts",
                "--no-audit",
                "--no-fund",
            ],
        )?;
    }
    Ok(copy)
}

fn lint_go(root: &str) -> anyhow::Result<()> {
    for folder in GO {
        run::program(folder, &format!("{root}/bin/gofmt"), &["-d", "."])?;
        run::program(folder, &format!("{root}/bin/go"), &["vet", "./..."])?;
    }
    Ok(())
}

fn python_types(mypy: &str) -> anyhow::Result<()> {
    let cache = format!("--cache-dir={}", copies().join("mypy").display());
    run::program("adapters/python", mypy, &[&cache])?;
    for folder in PYTHON_TEMPLATES {
        run::program(folder, mypy, &[&cache, "--strict", "app.py", "notes.py"])?;
    }
    Ok(())
}

fn copies() -> std::path::PathBuf {
    run::target_dir().join("projects")
}
