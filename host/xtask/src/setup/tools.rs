//! Installs clients, linters and build tools from PyPI, npm, conda-forge and crates.io into the target directory.
use anyhow::{Context, ensure};

use crate::run;

/// The directory of a virtual environment inside the target directory, the package on PyPI, and the
/// module to import.
type PythonPackage = (&'static str, &'static str, &'static str);

/// The Python packages that tests use as clients and servers.
const PYTHON: &[PythonPackage] = &[
    ("oras", "oras", "oras"),
    ("moto", "moto[server]==5.2.7", "moto"),
    ("route-clients", "grpcio", "grpc"),
    ("route-clients", "oteltest==0.49.0", "oteltest"),
    ("route-clients", "h2", "h2"),
    ("route-clients", "websockets>=15", "websockets"),
];

/// The mail server for the tests of the recipes.
const AIOSMTPD: PythonPackage = ("aiosmtpd", "aiosmtpd==1.4.6", "aiosmtpd");

/// Other versions of these tools can have other rules.
const RUFF: &str = "ruff==0.17.8";
const MYPY: &str = "mypy==2.5.0";
/// The oldest release of Go that `minicloud build` supports.
const GO_RELEASE: u32 = 26;
const ZIG: &str = "cargo-zigbuild==0.24.1 ziglang==0.17.1";

/// The Python package that builds components from Python.
const COMPONENTIZE_PY: PythonPackage = (
    "componentize-py",
    "componentize-py==0.25.1",
    "componentize_py",
);

/// The npm package that builds components from JavaScript, with its directory inside the target
/// directory.
const JCO: (&str, &str) = ("jco", "@bytecodealliance/jco@1.42.0");

/// Installs the clients from PyPI, if possible. Tests without their client are skipped.
pub(crate) fn python_clients() {
    for package in PYTHON {
        python_if_possible(*package);
    }
}

/// Installs the servers for the tests of the recipes, if possible.
pub(crate) fn servers() {
    python_if_possible(AIOSMTPD);
    super::peers::postgres();
}

/// Installs the tools that build components from Python and JavaScript, if possible.
pub(crate) fn build_tools() {
    python_if_possible(COMPONENTIZE_PY);
    if let Err(error) = jco() {
        eprintln!(
            "note: tests that need the npm package {} are skipped: {error:#}",
            JCO.1
        );
    }
}

/// Returns the path of the linter for Python. Installs it if it is missing.
pub(crate) fn ruff() -> anyhow::Result<String> {
    python_program("ruff", RUFF)
}

/// Returns the path of the type checker for Python. Installs it if it is missing.
pub(crate) fn mypy() -> anyhow::Result<String> {
    python_program("mypy", MYPY)
}

/// Returns the same after it has installed the packages whose types the templates use.
pub(crate) fn mypy_with_frameworks() -> anyhow::Result<String> {
    let program = mypy()?;
    let venv = run::target_dir().join("mypy").display().to_string();
    let imports = ["-c", "import fastapi, flask, starlette, tomli"];
    if run::output(&format!("{venv}/bin/python"), &imports).is_none() {
        let lists = ["fastapi", "flask", "starlette"]
            .map(|name| format!("-r templates/{name}/requirements.txt"));
        pip_install(&venv, &format!("{} tomli", lists.join(" ")))?;
    }
    Ok(program)
}

/// Returns the folder of an installation of Go. Installs one with micromamba if the machine has none that is recent.
pub(crate) fn go() -> anyhow::Result<String> {
    let folder = run::target_dir().join("go").display().to_string();
    let root_of = |program: &str| {
        let settings = run::output(program, &["env", "GOVERSION", "GOROOT"])?;
        let (version, root) = settings.split_once('\n')?;
        let release: u32 = version
            .split(|c: char| !c.is_ascii_digit())
            .nth(3)?
            .parse()
            .ok()?;
        (release >= GO_RELEASE).then(|| root.to_owned())
    };

    let own = format!("{folder}/bin/go");
    if let Some(root) = root_of(&own).or_else(|| root_of("go")) {
        return Ok(root);
    }
    ensure!(
        run::exists("micromamba"),
        "install Go 1.{GO_RELEASE}, or micromamba"
    );
    let package = format!("go-nocgo=1.{GO_RELEASE}");
    let create = [
        "create",
        "--quiet",
        "--yes",
        "--prefix",
        &folder,
        "--channel=conda-forge",
        &package,
    ];
    run::program(".", "micromamba", &create)?;
    root_of(&own).context("the installed Go does not run")
}

/// Returns the path of the program that gives Cargo a C compiler for other systems.
pub(crate) fn cargo_zigbuild() -> anyhow::Result<String> {
    python("zig", ZIG, "ziglang")?;
    Ok(run::target_dir()
        .join("zig/bin/cargo-zigbuild")
        .display()
        .to_string())
}

fn python_program(name: &str, package: &str) -> anyhow::Result<String> {
    python(name, package, name)?;
    let program = run::target_dir().join(name).join("bin").join(name);
    Ok(program.display().to_string())
}

fn python_if_possible((folder, package, module): PythonPackage) {
    if let Err(error) = python(folder, package, module) {
        eprintln!("note: tests that need the Python package {folder} are skipped: {error:#}");
    }
}

fn python(folder: &str, package: &str, module: &str) -> anyhow::Result<()> {
    let venv = run::target_dir().join(folder).display().to_string();
    let python = format!("{venv}/bin/python");
    if run::output(&python, &["-c", &format!("import {module}")]).is_some() {
        return Ok(());
    }

    pip_install(&venv, package)
}

/// Creates a virtual environment of Python, and installs packages into it. Spaces separate them.
fn pip_install(venv: &str, packages: &str) -> anyhow::Result<()> {
    ensure!(run::exists("python3"), "python3 is not installed");
    let python = format!("{venv}/bin/python");
    if run::output(&python, &["-m", "pip", "--version"]).is_none() {
        run::program(".", "python3", &["-m", "venv", venv])?;
    }

    let install =
        format!("-m pip install --quiet --disable-pip-version-check --no-compile {packages}");
    run::program(".", &python, &Vec::from_iter(install.split(' ')))
}

fn jco() -> anyhow::Result<()> {
    let (folder, package) = JCO;
    let folder = run::target_dir().join(folder);
    let (name, version) = package.rsplit_once('@').expect("the package has a version");
    let manifest = folder.join("node_modules").join(name).join("package.json");
    let manifest = std::fs::read_to_string(manifest).unwrap_or_default();
    if manifest.contains(&format!(r#""version": "{version}""#)) {
        return Ok(());
    }

    ensure!(run::exists("npm"), "npm is not installed");
    let prefix = folder.display().to_string();
    run::program(
        ".",
        "npm",
        &[
            "install",
            "--silent",
            "--no-audit",
            "--no-fund",
            "--prefix",
            &prefix,
            package,
        ],
    )
}

/// Returns the path of the program that checks dependencies.
pub(crate) fn cargo_deny() -> anyhow::Result<String> {
    rust_program("cargo-deny", "0.19.0")
}

/// Returns the path of the program that collects the licences of dependencies.
pub(crate) fn cargo_about() -> anyhow::Result<String> {
    // It compares each file of each crate with all known licences, which is too slow without optimisation.
    let options = [
        "--features=cli",
        "--config=profile.dev.debug-assertions=false",
        "--config=profile.dev.package.spdx.opt-level=3",
        "--config=profile.dev.package.regex-automata.opt-level=3",
        "--config=profile.dev.package.unicode-normalization.opt-level=3",
    ];
    rust_program_with("cargo-about", "0.9.3", &options)
}

/// Returns the path of the program that builds the site of the manual.
pub(crate) fn mdbook() -> anyhow::Result<String> {
    rust_program("mdbook", "0.5.2")
}

/// Returns the path of the program that checks links.
pub(crate) fn lychee() -> anyhow::Result<String> {
    rust_program("lychee", "0.23.0")
}

fn rust_program(name: &str, version: &str) -> anyhow::Result<String> {
    rust_program_with(name, version, &[])
}

/// Builds the program in the target directory, unless it is on the search path.
fn rust_program_with(name: &str, version: &str, options: &[&str]) -> anyhow::Result<String> {
    if run::exists(name) {
        return Ok(name.to_owned());
    }

    let folder = run::target_dir().join(name);
    let program = folder.join("bin").join(name);
    if !program.is_file() {
        run::announce(&format!("Building {name}"));
        let root = folder.display().to_string();
        let package = format!("{name}@{version}");
        let install = ["install", "--locked", "--debug", "--root", &root, &package];
        // Some of these programs optimise their dependencies even with `--debug`, which takes much longer.
        let quickly = [
            r#"--config=profile.dev.package."*".opt-level=0"#,
            "--config=profile.dev.debug=false",
        ];
        run::cargo(&[&install[..], &quickly, options].concat())?;
    }
    Ok(program.display().to_string())
}
