//! Tests of the book in `docs/`: they run its commands and compare the output with the book.
//!
//! Each chapter has its own sandbox (`book/sandbox.rs`) with one shell, which runs the blocks of
//! the chapter in their order. `docs/writing.md` explains how to write a chapter.
mod chapter;
mod output;
mod production;
mod sandbox;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::support::deadline::Deadline;
use chapter::Step;
use sandbox::{CommandResult, Sandbox};

/// How long a command marked with `eventually` is repeated until its output matches.
const EVENTUALLY_TIMEOUT: Duration = Duration::from_secs(30);
/// Time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

macro_rules! chapters {
    ($($(#[$attribute:meta])* $test:ident: $file:literal,)*) => {
        $(
            #[test]
            $(#[$attribute])*
            fn $test() {
                check_chapter($file);
            }
        )*
        const CHAPTERS: &[&str] = &[$($file,)* production::PAGE];
    };
}

chapters! {
    readme: "README.md",
    install: "docs/start/install.md",
    deploy: "docs/start/deploy.md",
    first_cluster: "docs/start/first-cluster.md",
    #[ignore = "compiles Rust for a minute; cargo xtask test --full runs it"]
    shop: "docs/start/shop.md",
    static_sites: "docs/write/static.md",
    sql: "docs/write/sql.md",
    images: "docs/run/images.md",
    registries: "docs/run/registries.md",
    compose: "docs/run/compose.md",
    compose_files: "docs/run/compose-files.md",
    deployments: "docs/run/deployments.md",
    previews: "docs/run/previews.md",
    updates: "docs/run/updates.md",
    scaling: "docs/run/scaling.md",
    health_checks: "docs/run/health-checks.md",
    jobs: "docs/run/jobs.md",
    secrets: "docs/run/secrets.md",
    volumes: "docs/run/volumes.md",
    volume_data: "docs/run/volume-data.md",
    volume_removal: "docs/run/volume-removal.md",
    interfaces: "docs/run/interfaces.md",
    networking: "docs/connect/networking.md",
    https: "docs/connect/https.md",
    public_sites: "docs/connect/public-sites.md",
    certificates: "docs/connect/certificates.md",
    traefik: "docs/connect/traefik.md",
    #[ignore = "compiles Rust for a minute; cargo xtask test --full runs it"]
    outgoing: "docs/connect/outgoing.md",
    nodes: "docs/operate/nodes.md",
    logs: "docs/watch/logs.md",
    monitoring: "docs/watch/monitoring.md",
    dashboard: "docs/watch/dashboard.md",
    why: "docs/watch/why.md",
    metrics: "docs/watch/metrics.md",
    format: "docs/operate/format.md",
    backups: "docs/operate/backups.md",
    users: "docs/operate/users.md",
    servers: "docs/operate/servers.md",
}

/// Pages outside the book whose links are also checked.
const OTHER_PAGES: &[&str] = &[
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "README.md",
    "SECURITY.md",
    "examples/README.md",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .unwrap()
}

fn read(page: &str) -> String {
    std::fs::read_to_string(root().join(page)).unwrap()
}

/// The paths of the pages in a folder and its subfolders.
fn pages_in(folder: &str) -> Vec<String> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(root().join(folder)).unwrap() {
        let entry = entry.unwrap();
        let path = format!("{folder}/{}", entry.file_name().display());
        if entry.path().is_dir() {
            pages.extend(pages_in(&path));
        } else if path.ends_with(".md") {
            pages.push(path);
        }
    }
    pages
}

/// The README, and all pages that are not generated.
fn written_pages() -> Vec<String> {
    let mut pages = pages_in("docs");
    pages.retain(|page| !page.starts_with("docs/reference/"));
    pages.push("README.md".to_owned());
    pages
}

/// Runs all commands of a chapter. Fails with a list of those that differ from the book.
#[track_caller]
fn check_chapter(file: &str) {
    let steps = chapter::steps(&read(file)).unwrap_or_else(|error| panic!("{file}:{error}"));
    assert!(!steps.is_empty(), "{file} has no commands");
    let Some(mut sandbox) = Sandbox::new(&root()) else {
        return;
    };

    let mut differences = Vec::new();
    for step in &steps {
        // Later differences may be consequences of the first one, so do not wait for them.
        let timeout = if differences.is_empty() {
            EVENTUALLY_TIMEOUT
        } else {
            Duration::ZERO
        };

        if let Err(difference) = run_step(&mut sandbox, step, timeout) {
            differences.push(format!("{file}:{}: {difference}\n", step.line));
        }
        if sandbox.is_stuck() {
            break;
        }
    }

    assert!(differences.is_empty(), "\n\n{}", differences.join("\n"));
    assert_eq!(sandbox.panics(), "", "{file}: a node panicked");
}

/// Runs one command. The error contains the actual and the expected output.
#[expect(
    clippy::print_stdout,
    reason = "visible with --nocapture and if the test fails"
)]
fn run_step(sandbox: &mut Sandbox, step: &Step, timeout: Duration) -> Result<(), String> {
    let mut deadline = Deadline::after(timeout);
    loop {
        let result = sandbox.run(step);
        let difference = difference(step, &result);

        let can_retry = step.matching.eventually && !deadline.has_passed();
        if difference.is_some() && can_retry {
            std::thread::sleep(RETRY_INTERVAL);
            continue;
        }

        let transcript = transcript(step, &result);
        println!("{transcript}");
        return match difference {
            None => Ok(()),
            Some(difference) => Err(format!(
                "{difference}\n{transcript}\n--- expected output\n{}",
                step.expected.join("\n")
            )),
        };
    }
}

/// Returns how the result differs from the book, or `None` if it does not.
fn difference(step: &Step, result: &CommandResult) -> Option<String> {
    let Some(code) = result.code else {
        return Some("the command did not end".to_owned());
    };

    let has_failed = code != 0;
    if has_failed != step.must_fail() && !step.is_interrupted() {
        return Some(format!("the command ended with exit code {code}"));
    }

    // If the book shows no output, the command can print anything.
    if step.expected.is_empty() {
        return None;
    }
    if !output::matches(&step.expected, &result.lines, step.matching.in_any_order) {
        return Some("the output differs".to_owned());
    }
    None
}

fn transcript(step: &Step, result: &CommandResult) -> String {
    format!(
        "$ {}\n{}",
        step.command.replace('\n', "\n> "),
        result.lines.join("\n")
    )
}

#[test]
fn every_page_with_commands_is_run() {
    for page in written_pages() {
        let has_commands = !chapter::steps(&read(&page)).unwrap().is_empty();
        assert!(
            !has_commands || CHAPTERS.contains(&page.as_str()),
            "no test runs {page}: add it to tests/e2e/start/book.rs"
        );
    }
}

#[test]
fn the_index_links_to_every_page() {
    let index = read("docs/README.md");
    for page in pages_in("docs") {
        let link = page.strip_prefix("docs/").unwrap();
        let is_exempt = link == "README.md" || link.starts_with("reference/commands/");
        assert!(
            is_exempt || index.contains(&format!("({link})")),
            "docs/README.md has no link to {link}"
        );
    }
}

#[test]
fn links_lead_to_existing_pages_and_headings() {
    let mut pages = [pages_in("docs"), pages_in("host/decisions")].concat();
    pages.extend(OTHER_PAGES.iter().map(|page| page.to_string()));

    for page in &pages {
        let path = root().join(page);
        for (line, link) in chapter::links(&read(page)) {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() {
                path.clone()
            } else {
                path.parent().unwrap().join(file)
            };
            assert!(target.exists(), "{page}:{line}: {link} does not exist");

            if !anchor.is_empty() {
                let anchors = chapter::anchors(&std::fs::read_to_string(&target).unwrap());
                assert!(
                    anchors.iter().any(|known| known == anchor),
                    "{page}:{line}: {link} does not exist: use one of {anchors:?}"
                );
            }
        }
    }
}

#[test]
fn messages_in_the_troubleshooting_table_exist() {
    let sources = sources(&root().join("host"));
    let table = read("docs/operate/troubleshooting.md");

    let mut messages = 0;
    for line in table.lines() {
        let Some((message, _)) = line
            .strip_prefix("| `")
            .and_then(|rest| rest.split_once('`'))
        else {
            continue;
        };
        messages += 1;

        // The fixed parts of the message are between its variable parts.
        for part in message.split(['…', ':', '\'']).map(str::trim) {
            assert!(
                sources.iter().any(|source| source.contains(part)),
                "no source file contains '{part}': update docs/operate/troubleshooting.md"
            );
        }
    }
    assert!(messages > 5, "the table has only {messages} messages");
}

/// Returns the text of every Rust file in a folder and its subfolders.
fn sources(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(std::fs::read_to_string(&path).unwrap());
        }
    }
    found
}

#[test]
fn commands_in_the_text_exist() {
    for page in &written_pages() {
        for (line, words) in chapter::commands_in_text(&read(page)) {
            let place = format!("{page}:{line}: minicloud {}", words.join(" "));
            let Some(help) = help_of(&words) else {
                panic!("{place}: no such command");
            };

            let known: Vec<&str> = help.split([' ', ',', '\n', '=', '[']).collect();
            for word in words.iter().filter(|word| word.starts_with('-')) {
                let flag = word.split('=').next().unwrap_or_default();
                assert!(known.contains(&flag), "{place}: no such flag: {flag}");
            }
        }
    }
}

/// Returns the help of a command such as `service create` or `init`, or `None` if there is no such
/// command.
fn help_of(words: &[String]) -> Option<String> {
    let first = words.first()?;
    if first == "help" {
        return Some(String::new());
    }

    let help = print_help(&words[..1])?;
    let Some((_, subcommands)) = help.split_once("\nCommands:\n") else {
        return Some(help);
    };
    let Some(subcommand) = words.get(1).filter(|word| !word.starts_with('-')) else {
        return Some(help);
    };

    let subcommands = subcommands.split("\n\n").next().unwrap_or_default();
    let exists = subcommands
        .lines()
        .any(|line| line.split_whitespace().next() == Some(subcommand));
    if exists {
        print_help(&words[..2])
    } else {
        None
    }
}

fn print_help(command: &[String]) -> Option<String> {
    let output = std::process::Command::new(crate::support::programs::minicloud())
        .args(command)
        .arg("--help")
        .output()
        .unwrap();
    if !output.status.success() {
        return None;
    }
    Some(String::from_utf8(output.stdout).unwrap())
}

/// Runs a chapter with one block in a new sandbox. Returns `None` if this machine does not support
/// sandboxes.
fn run_block(block: &str) -> Option<Result<(), String>> {
    let steps = chapter::steps(block).unwrap();
    let mut sandbox = Sandbox::new(&root())?;
    for step in &steps {
        if let Err(difference) = run_step(&mut sandbox, step, RETRY_INTERVAL) {
            return Some(Err(difference));
        }
    }
    Some(Ok(()))
}

#[test]
fn differences_from_the_book_are_reported() {
    let difference = |block: &str| run_block(block).map(|result| result.expect_err(block));

    let Some(unknown_flag) = difference("```console\n$ minicloud node ls --colour\nID\n```\n")
    else {
        return;
    };
    for part in ["exit code 2", "--colour", "--- expected output\nID"] {
        assert!(unknown_flag.contains(part), "{part}: {unknown_flag}");
    }

    let other_output =
        difference("```console\n$ echo one; echo two >&2\none\nthree\n```\n").unwrap();
    for part in ["the output differs", "one\ntwo", "one\nthree"] {
        assert!(other_output.contains(part), "{part}: {other_output}");
    }

    let ended_shell = difference("```console\n$ exit 3\n```\n").unwrap();
    assert!(ended_shell.contains("the command did not end"));

    let missing_failure = difference("```console\n$ echo error: no\nerror: no\n```\n").unwrap();
    assert!(missing_failure.contains("exit code 0"));
}

#[test]
fn the_commands_of_a_chapter_share_one_shell() {
    let block = "```console\n$ cd /tmp && TEXT=\"it's\"\n$ cat <<EOF\n> $TEXT in $PWD\n> EOF\nit's in /tmp\n$ sh -c 'echo a; exec sleep 60'\na\n^C\n```\n";
    let Some(result) = run_block(block) else {
        return;
    };
    assert_eq!(result, Ok(()));
}
