//! Runs other programs from the root of the repository. Errors contain the command.
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};

/// The root of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the package is two directories below the root")
}

/// The target directory of Cargo for the host.
pub(crate) fn target_dir() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(dir) => root().join(dir),
        None => root().join("target"),
    }
}

/// Tells the user what happens next.
pub(crate) fn announce(text: &str) {
    eprintln!("\x1b[1m{text}\x1b[0m");
}

/// Prints a command and prepares it. `folder` is relative to the root.
pub(crate) fn command(folder: &str, program: &str, args: &[&str]) -> Command {
    eprintln!("\x1b[2m+ {program} {}\x1b[0m", args.join(" "));
    silent_command(folder, program, args)
}

/// Like [`command`], without printing it.
pub(crate) fn silent_command(folder: &str, program: &str, args: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(args).current_dir(root().join(folder));
    for name in variables_of_this_package() {
        command.env_remove(name);
    }
    command
}

/// Runs `program` in `folder`, which is relative to the root. Fails if the program fails.
pub(crate) fn program(folder: &str, program: &str, args: &[&str]) -> anyhow::Result<()> {
    let status = command(folder, program, args)
        .status()
        .with_context(|| format!("cannot start '{program}'; is it installed?"))?;

    if !status.success() {
        let folder = root().join(folder);
        bail!(
            "'{program} {}' failed in {}",
            args.join(" "),
            folder.display()
        );
    }
    Ok(())
}

/// Like [`program`] at the root, but shows the output only if the program fails.
pub(crate) fn quietly(program: &str, args: &[&str]) -> anyhow::Result<()> {
    quietly_in(".", program, args)
}

/// Like [`quietly`], in a folder that is relative to the root.
pub(crate) fn quietly_in(folder: &str, program: &str, args: &[&str]) -> anyhow::Result<()> {
    let output = command(folder, program, args)
        .output()
        .with_context(|| format!("cannot start '{program}'; is it installed?"))?;

    if !output.status.success() {
        let text = [output.stdout, output.stderr].concat();
        eprint!("{}", String::from_utf8_lossy(&text));
        bail!("'{program} {}' failed", args.join(" "));
    }
    Ok(())
}

/// Whether this is continuous integration, where nothing may be skipped.
pub(crate) fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}

/// The environment variables in which Cargo describes the package `xtask`. Build scripts of other
/// packages read variables with the same names. If another Cargo inherited them, it would compile
/// these packages again each time the user switches between `cargo xtask` and `cargo test`.
fn variables_of_this_package() -> Vec<String> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    names
        .filter(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
        .collect()
}

/// The Cargo program that runs this one.
pub(crate) fn cargo_program() -> String {
    std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned())
}

/// Runs Cargo at the root of the repository.
pub(crate) fn cargo(args: &[&str]) -> anyhow::Result<()> {
    program(".", &cargo_program(), args)
}

/// The output of a command, or `None` if it is not installed or has failed.
pub(crate) fn output(program: &str, args: &[&str]) -> Option<String> {
    let output = Command::new(program)
        .args(args)
        .current_dir(root())
        .output()
        .ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Whether a program is on the search path.
pub(crate) fn exists(program: &str) -> bool {
    std::env::var_os("PATH")
        .is_some_and(|path| std::env::split_paths(&path).any(|dir| dir.join(program).is_file()))
}

/// Replaces this process with `program subcommand args`, so that the program itself handles Ctrl-C
/// and sets the exit code.
pub(crate) fn replace(program: PathBuf, subcommand: &str, args: &[String]) -> anyhow::Result<()> {
    use std::os::unix::process::CommandExt;
    let error = Command::new(&program).arg(subcommand).args(args).exec();
    Err(error).with_context(|| format!("cannot start {}", program.display()))
}
