//! Checks that the help lists every command and flag in `promised.txt`. Unlike the reference, that
//! file is not generated, so it prevents the removal of a released flag.
//!
//! Each line of that file has a command, followed by its flags in the spellings that users type. A
//! `?` before the command marks a planned one: the test prints what is missing from its help, but
//! does not fail.
use super::tests::message;
use crate::commands::tree;

const PROMISED: &str = include_str!("promised.txt");

/// A line of `promised.txt`.
struct ExpectedCommand<'a> {
    planned: bool,
    path: Vec<&'a str>,
    flags: Vec<&'a str>,
}

fn promises() -> Vec<ExpectedCommand<'static>> {
    let mut promises = Vec::new();
    for line in PROMISED.lines().map(str::trim) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let words = line.trim_start_matches('?').split_whitespace();
        let (flags, path) = words.partition(|word| word.starts_with('-'));
        promises.push(ExpectedCommand {
            planned: line.starts_with('?'),
            path,
            flags,
        });
    }
    promises
}

impl ExpectedCommand<'_> {
    /// The command or the flags that the help does not show.
    fn missing(&self) -> Vec<String> {
        let path = self.path.join(" ");
        let help = message(&format!("{path} --help"));
        if !help.contains(&format!("Usage: minicloud {path}")) {
            return vec![format!("minicloud {path}")];
        }

        let is_alias = |flag: &str| help.contains(&format!("[alias: {flag}]"));
        let is_shown =
            |flag: &str| is_alias(flag) || help.lines().any(|line| describes(line, flag));
        self.flags
            .iter()
            .filter(|flag| !is_shown(flag))
            .map(|flag| format!("minicloud {path} {flag}"))
            .collect()
    }
}

/// Whether a line of the help describes this flag, as `  -p, --publish <PORT>  …` does.
fn describes(line: &str, flag: &str) -> bool {
    let line = line.trim_start();
    line.starts_with('-')
        && line
            .split([' ', ',', '=', '['])
            .take(3)
            .any(|word| word == flag)
}

#[test]
fn the_help_shows_every_promised_command_and_flag() {
    tree().debug_assert();
    let (planned, due): (Vec<_>, Vec<_>) =
        promises().into_iter().partition(|promise| promise.planned);
    assert!(
        due.len() > 70,
        "only {} lines of promised.txt were read",
        due.len()
    );

    let missing: Vec<String> = planned.iter().flat_map(ExpectedCommand::missing).collect();
    if !missing.is_empty() {
        eprintln!(
            "planned, but not in the help yet:\n  {}",
            missing.join("\n  ")
        );
    }

    let missing: Vec<String> = due.iter().flat_map(ExpectedCommand::missing).collect();
    assert!(
        missing.is_empty(),
        "missing from the help:\n  {}",
        missing.join("\n  ")
    );
}

#[test]
fn missing_commands_and_flags_are_found() {
    let promise = |path: &'static str, flags: &[&'static str]| ExpectedCommand {
        planned: false,
        path: path.split(' ').collect(),
        flags: flags.to_vec(),
    };
    assert_eq!(
        promise("service dance", &[]).missing(),
        ["minicloud service dance"]
    );

    // Two flags belong to other commands, and --repl is only the beginning of --replicas.
    let flags = [
        "--availability",
        "--publish-add",
        "--repl",
        "-p",
        "--publish",
    ];
    assert_eq!(
        promise("service create", &flags).missing(),
        ["--availability", "--publish-add", "--repl"]
            .map(|flag| format!("minicloud service create {flag}"))
    );
}

#[test]
fn every_ls_ps_and_inspect_promises_a_format_flag() {
    for promise in promises() {
        let is_list = matches!(promise.path.last(), Some(&("ls" | "ps" | "inspect")));
        assert!(
            !is_list || promise.flags.contains(&"--format"),
            "{} has no --format",
            promise.path.join(" ")
        );
    }
}
