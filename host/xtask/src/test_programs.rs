//! Compiles test programs, and runs all of them at the same time.
//!
//! `cargo test` runs one program after the other. That takes much longer, because most tests wait
//! for timers.
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};

use crate::run;

/// The number of tests that each program runs at the same time. It can be larger than the number of
/// cores, because most tests wait.
const THREADS: &str = "8";

/// The compiled program of a test.
#[derive(Debug, PartialEq)]
pub struct TestProgram {
    path: PathBuf,
    /// The directory of its package. Tests expect to run there.
    package: PathBuf,
}

impl TestProgram {
    /// Reads a message of Cargo. Returns `None` if it is not about a test program.
    fn from_message(message: &str) -> Option<TestProgram> {
        let (_, profile) = message.split_once("\"profile\":{")?;
        let (profile, _) = profile.split_once('}')?;
        if !profile.contains("\"test\":true") {
            return None;
        }

        let manifest = Path::new(value(message, "manifest_path")?);
        Some(TestProgram {
            path: value(message, "executable")?.into(),
            package: manifest.parent()?.to_owned(),
        })
    }

    /// Runs the tests and returns their output. The flag is set if all of them have passed.
    fn run(&self) -> anyhow::Result<(bool, String)> {
        let mut command = Command::new(&self.path);
        command
            .args(["--test-threads", THREADS])
            .current_dir(&self.package);

        let output = command
            .output()
            .with_context(|| format!("cannot start {}", self.path.display()))?;
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text).into_owned();
        Ok((output.status.success(), text))
    }
}

/// The text after `key` in a JSON object, or `None` if it has no such text.
fn value<'a>(object: &'a str, key: &str) -> Option<&'a str> {
    let (_, rest) = object.split_once(&format!("\"{key}\":\""))?;
    let (value, _) = rest.split_once('"')?;
    Some(value)
}

/// Runs a command of Cargo that compiles tests, and returns their programs.
pub fn build(args: &[&str]) -> anyhow::Result<Vec<TestProgram>> {
    let messages = ["--no-run", "--message-format", "json-render-diagnostics"];
    let mut cargo = run::command(".", &run::cargo_program(), &[args, &messages].concat());

    // The messages are on standard output. Progress and errors are on standard error.
    let output = cargo.stderr(Stdio::inherit()).output()?;
    if !output.status.success() {
        bail!("the tests do not compile");
    }
    let messages = String::from_utf8_lossy(&output.stdout);
    Ok(messages
        .lines()
        .filter_map(TestProgram::from_message)
        .collect())
}

/// Runs all programs at the same time. Prints the output of each program that fails, and one line
/// for each of the others.
pub fn run_all(programs: &[TestProgram]) -> anyhow::Result<()> {
    let outcomes = std::thread::scope(|scope| {
        let mut running = Vec::new();
        for program in programs {
            running.push(scope.spawn(|| program.run()));
        }
        let outcomes = running.into_iter().map(|thread| thread.join());
        outcomes.collect::<Vec<_>>()
    });

    let mut failed = Vec::new();
    for (program, outcome) in programs.iter().zip(outcomes) {
        let (passed, output) = outcome.expect("running a program does not panic")?;
        let name = program.path.file_name().unwrap_or_default();
        let name = name.to_string_lossy();

        if passed {
            let result = output.lines().rfind(|line| line.starts_with("test result"));
            eprintln!("{name}: {}", result.unwrap_or("passed"));
        } else {
            eprintln!("{name}:\n{output}");
            failed.push(name);
        }
    }

    if !failed.is_empty() {
        bail!("tests failed in {}", failed.join(", "));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_of_cargo_name_the_test_programs() {
        let program = r#"{"reason":"compiler-artifact","manifest_path":"/m/host/net/Cargo.toml","target":{"test":true},"profile":{"test":true},"executable":"/m/target/debug/deps/net-1"}"#;
        let expected = TestProgram {
            path: "/m/target/debug/deps/net-1".into(),
            package: "/m/host/net".into(),
        };
        assert_eq!(TestProgram::from_message(program), Some(expected));

        let other_program =
            program.replace(r#""profile":{"test":true}"#, r#""profile":{"test":false}"#);
        assert_eq!(TestProgram::from_message(&other_program), None);
    }
}
