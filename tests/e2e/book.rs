//! Tests of the book in `docs/`: they run its commands and compare the output with the book.
//!
//! Each chapter has its own sandbox (`book/sandbox.rs`) with one shell, which runs the blocks of
//! the chapter in their order. `docs/writing.md` explains how to write a chapter.
mod chapter;
mod output;
mod production;
mod sandbox;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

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
    index: "docs/README.md",
    install: "docs/install.md",
    deploy: "docs/deploy.md",
    first_cluster: "docs/first-cluster.md",
    #[ignore = "compiles Rust for a minute; cargo xtask test --full runs it"]
    shop: "docs/shop.md",
    swarm: "docs/swarm.md",
    rust: "docs/rust.md",
    python: "docs/python.md",
    javascript: "docs/javascript.md",
    static_sites: "docs/static.md",
    private_files: "docs/private-files.md",
    sql: "docs/sql.md",
    migrations: "docs/migrations.md",
    images: "docs/images.md",
    registries: "docs/registries.md",
    compose: "docs/compose.md",
    compose_files: "docs/compose-files.md",
    deployments: "docs/deployments.md",
    updates: "docs/updates.md",
    scaling: "docs/scaling.md",
    health_checks: "docs/health-checks.md",
    jobs: "docs/jobs.md",
    secrets: "docs/secrets.md",
    volumes: "docs/volumes.md",
    volume_data: "docs/volume-data.md",
    volume_backups: "docs/volume-backups.md",
    volume_removal: "docs/volume-removal.md",
    lost_disks: "docs/lost-disks.md",
    mounts: "docs/mounts.md",
    resources: "docs/resources.md",
    interfaces: "docs/interfaces.md",
    redis: "docs/redis.md",
    networking: "docs/networking.md",
    https: "docs/https.md",
    public_sites: "docs/public-sites.md",
    certificates: "docs/certificates.md",
    traefik: "docs/traefik.md",
    http_services: "docs/http-services.md",
    #[ignore = "compiles Rust for a minute; cargo xtask test --full runs it"]
    outgoing: "docs/outgoing.md",
    nodes: "docs/nodes.md",
    addresses: "docs/addresses.md",
    logs: "docs/logs.md",
    monitoring: "docs/monitoring.md",
    dashboard: "docs/dashboard.md",
    why: "docs/why.md",
    metrics: "docs/metrics.md",
    traces: "docs/traces.md",
    notifications: "docs/notifications.md",
    templates: "docs/templates.md",
    failures: "docs/failures.md",
    backups: "docs/backups.md",
    users: "docs/users.md",
    servers: "docs/servers.md",
    providers: "docs/providers.md",
    upgrading: "docs/upgrading.md",
    files: "docs/files.md",
    troubleshooting: "docs/troubleshooting.md",
    security: "docs/security.md",
    design: "docs/design.md",
    benchmarks: "docs/benchmarks.md",
    writing: "docs/writing.md",
}

/// Pages outside the book whose links are also checked.
const OTHER_PAGES: &[&str] = &[
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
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

/// The paths of the pages in a folder, without those of its subfolders.
fn pages_in(folder: &str) -> Vec<String> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(root().join(folder)).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.ends_with(".md") {
            pages.push(format!("{folder}/{name}"));
        }
    }
    pages
}

/// Runs all commands of a chapter. Fails with a list of those that differ from the book.
#[track_caller]
fn check_chapter(file: &str) {
    let steps = chapter::steps(&read(file)).unwrap_or_else(|error| panic!("{file}:{error}"));
    if steps.is_empty() {
        return;
    }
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
    let deadline = Instant::now() + timeout;
    loop {
        let result = sandbox.run(step);
        let difference = difference(step, &result);

        let can_retry = step.matching.eventually && Instant::now() <= deadline;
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
fn every_page_in_docs_is_tested() {
    for page in pages_in("docs") {
        assert!(
            CHAPTERS.contains(&page.as_str()),
            "no test runs {page}: add it to tests/e2e/book.rs"
        );
    }
}

#[test]
fn the_readme_links_to_every_chapter() {
    let readme = read("README.md");
    for page in [pages_in("docs"), pages_in("docs/reference")].concat() {
        assert!(
            readme.contains(&format!("({page})")),
            "README.md has no link to {page}"
        );
    }
}

#[test]
fn links_lead_to_existing_pages_and_headings() {
    let reference = ["docs/reference", "docs/reference/commands"].map(pages_in);
    let mut pages = [CHAPTERS, OTHER_PAGES].concat();
    pages.extend(reference.iter().flatten().map(String::as_str));

    for page in pages {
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
    let table = read("docs/troubleshooting.md");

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
                "no source file contains '{part}': update docs/troubleshooting.md"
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
    for page in CHAPTERS {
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
