//! Runs a build, and shows its progress and the time that is left instead of the lines of Cargo.
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, IsTerminal};
use std::process::{Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use crate::cargo_message::value;

const REFRESH: Duration = Duration::from_secs(1);
/// Without a terminal, one line is printed for each such step.
const LOG_STEP_PERCENT: u64 = 10;
/// Before this point, too few packages have ended for an estimate.
const ESTIMATE_PERCENT_MIN: u64 = 4;
/// The packages that take longest, in multiples of the time of an average other one.
const WEIGHTS: [(&str, u64); 16] = [
    ("aws-lc-sys", 50),
    ("cranelift-assembler-x64", 25),
    ("cranelift-codegen", 45),
    ("minicloud-bundled", 50),
    ("minicloud-cli", 40),
    ("minicloud-core", 30),
    ("minicloud-engine", 30),
    ("minicloud-node", 100),
    ("minicloud-node-consensus", 20),
    ("minicloud-node-network", 15),
    ("minicloud-node-volumes", 15),
    ("openraft", 15),
    ("syn", 12),
    ("wasmparser", 18),
    ("wasmtime", 25),
    ("wasmtime-wasi", 22),
];

/// How far a build is. A package is named as `NAME@VERSION`.
struct Progress {
    left: BTreeSet<String>,
    /// The weight of the packages that this build has compiled.
    done: u64,
}

/// Runs `cargo build`, which compiles these packages unless they are up to date.
pub(super) fn show(mut cargo: Command, packages: BTreeSet<String>) -> anyhow::Result<()> {
    cargo.args(["--quiet", "--message-format=json-render-diagnostics"]);
    let mut cargo = cargo
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot start Cargo")?;
    let output = BufReader::new(cargo.stdout.take().expect("Cargo has this pipe"));
    let (sender, messages) = channel();
    std::thread::spawn(move || {
        output
            .lines()
            .map_while(Result::ok)
            .try_for_each(|line| sender.send(line))
    });

    let mut progress = Progress {
        left: packages,
        done: 0,
    };
    let (began, is_terminal) = (Instant::now(), std::io::stderr().is_terminal());
    let mut logged_step = 0;
    loop {
        match messages.recv_timeout(REFRESH) {
            Ok(message) => progress.note(&message),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }

        let step = progress.percent() / LOG_STEP_PERCENT;
        if is_terminal {
            // The cursor stays at the start, so that an error of Cargo replaces the line.
            eprint!("\x1b[2K{}\r", progress.line(began.elapsed()));
        } else if step > logged_step {
            logged_step = step;
            eprintln!("{}", progress.line(began.elapsed()));
        }
    }

    if is_terminal {
        eprint!("\x1b[2K");
    }
    ensure!(cargo.wait()?.success(), "the build failed");
    Ok(())
}

impl Progress {
    fn note(&mut self, message: &str) {
        let is_package = value(message, "reason") == Some("compiler-artifact")
            && !message.contains(r#""kind":["custom-build"]"#);
        let package = value(message, "package_id").and_then(package_of);
        if let Some(package) = package.filter(|_| is_package)
            && self.left.remove(&package)
            && message.contains(r#""fresh":false"#)
        {
            self.done += weight(&package);
        }
    }

    fn weight_left(&self) -> u64 {
        self.left.iter().map(|package| weight(package)).sum()
    }

    fn percent(&self) -> u64 {
        self.done * 100 / (self.done + self.weight_left()).max(1)
    }

    fn line(&self, elapsed: Duration) -> String {
        let (percent, seconds) = (self.percent(), elapsed.as_secs());
        let line = format!("{percent:3} % after {}:{:02}", seconds / 60, seconds % 60);
        if percent < ESTIMATE_PERCENT_MIN || self.left.is_empty() {
            return line;
        }

        let minutes = (seconds * self.weight_left() / self.done).div_ceil(60);
        format!("{line}, about {} min left on this machine", minutes.max(1))
    }
}

/// An ID ends with `#NAME@VERSION`, or with `NAME#VERSION` if that is the name of the folder.
fn package_of(id: &str) -> Option<String> {
    let (source, end) = id.rsplit_once('#')?;
    match end.contains('@') {
        true => Some(end.to_owned()),
        false => Some(format!("{}@{end}", source.rsplit('/').next()?)),
    }
}

fn weight(package: &str) -> u64 {
    let name = package.split('@').next();
    let found = WEIGHTS.iter().find(|(heavy, _)| Some(*heavy) == name);
    found.map_or(1, |(_, weight)| *weight)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn artifact(id: &str, kind: &str, fresh: bool) -> String {
        format!(
            r#"{{"reason":"compiler-artifact","package_id":"{id}","target":{{"kind":["{kind}"]}},"fresh":{fresh}}}"#
        )
    }

    #[test]
    fn the_estimate_follows_the_speed_of_the_packages_that_were_compiled() {
        let packages = [
            "hex@1.0.0",
            "wasmtime@2.0.0",
            "minicloud-node@0.5.0",
            "dev-features@0.5.0",
        ];
        let left = packages.map(str::to_owned).into();
        let mut progress = Progress { left, done: 0 };
        let minutes = |minutes: u64| Duration::from_secs(60 * minutes);

        progress.note(&artifact("registry+x#hex@1.0.0", "lib", true));
        progress.note(&artifact("path+file:///m/dev-features#0.5.0", "lib", true));
        progress.note(&artifact(
            "registry+x#wasmtime@2.0.0",
            "custom-build",
            false,
        ));
        assert_eq!(progress.line(minutes(1)), "  0 % after 1:00");

        progress.note(&artifact("registry+x#wasmtime@2.0.0", "lib", false));
        let weights = (weight("wasmtime"), weight("minicloud-node"));
        assert_eq!((progress.done, progress.weight_left()), weights);
        let line = progress.line(minutes(weights.0));
        assert!(
            line.contains(&format!("about {} min left", weights.1)),
            "{line}"
        );

        progress.note(&artifact(
            "path+file:///m/node#minicloud-node@0.5.0",
            "lib",
            false,
        ));
        assert_eq!(progress.line(minutes(9)), "100 % after 9:00");
    }
}
