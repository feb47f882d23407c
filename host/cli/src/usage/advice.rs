//! Checks that each command which an advice, an error or a help text names can be parsed.
//!
//! It reads the source of all packages, guests and adapters, and of the dashboard. A command stands in single quotes
//! or backticks, or on an indented line of its own. A text may name only the start of a command.
use std::path::Path;

use clap::Command;
use clap::error::ErrorKind;

use super::with_boolean_values;
use crate::commands::tree;

const FOLDERS: [&str; 4] = ["host", "guests", "adapters", "web"];
const EXTENSIONS: [&str; 6] = ["rs", "py", "ts", "tsx", "js", "mjs"];
/// `main` handles these before the parser.
const HIDDEN: [&str; 2] = [
    minicloud_daemon::SUBCOMMAND,
    minicloud_daemon::SUPERVISOR_SUBCOMMAND,
];
/// The texts of these packages name flags without their command.
const WITH_BARE_FLAGS: [&str; 5] = ["core", "net", "engine", "node-monitor", "node-network"];
/// Two groups of flags, and flags of Cargo and Binaryen.
const NO_FLAGS: [&str; 4] = ["health", "update", "target", "translate-to-exnref"];

/// Returns the path and the text of each source file, without tests and their comments.
fn sources() -> Vec<(String, String)> {
    let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut sources = Vec::new();
    for entry in FOLDERS.iter().flat_map(|folder| {
        ignore::WalkBuilder::new(top.join(folder))
            .require_git(false)
            .build()
    }) {
        let path = entry.unwrap().into_path();
        let name = path.strip_prefix(&top).unwrap().display().to_string();
        let is_test = name
            .split(['/', '.'])
            .any(|part| matches!(part, "test" | "tests" | "xtask"));
        let is_source = path
            .extension()
            .is_some_and(|own| EXTENSIONS.iter().any(|known| own == *known));
        if is_source && !is_test && !name.ends_with("usage/advice.rs") {
            let text = std::fs::read_to_string(path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
            let lines = code
                .lines()
                .filter(|line| !line.trim_start().starts_with("//!"));
            sources.push((name, Vec::from_iter(lines).join("\n").replace("\\\n", " ")));
        }
    }
    sources
}

/// Returns the words after `minicloud` in each command.
fn commands(text: &str) -> Vec<Vec<String>> {
    let mut lines = Vec::new();
    for (start, end) in [
        ("'minicloud ", "'"),
        ("`minicloud ", "`"),
        ("\n  minicloud ", "\n"),
        ("<code>minicloud ", "<"),
    ] {
        let rests = text
            .match_indices(start)
            .map(|(at, _)| &text[at + start.len()..]);
        lines.extend(rests.filter_map(|rest| rest.split(end).next()?.lines().next()));
    }

    let words = |line: &str| {
        // An example can be followed by its explanation, by the end of its string, or by more of the shell.
        let line = line.replace("\\\"", "'");
        let line = ["   ", "\"", " | ", " > ", " < ", " # ", " &"]
            .iter()
            .fold(line.as_str(), |line, end| {
                line.split(end).next().unwrap_or(line)
            });
        shlex::split(line).unwrap_or_else(|| line.split_whitespace().map(str::to_owned).collect())
    };
    lines.into_iter().map(words).collect()
}

fn is_placeholder(word: &str) -> bool {
    let mut parts = word.split(|c: char| !c.is_ascii_alphabetic());
    word.contains(['{', '$'])
        || word.contains("...")
        || parts
            .any(|part| !part.is_empty() && part == part.to_uppercase() && !word.starts_with('-'))
}

fn has_flag(command: &Command, flag: &str) -> bool {
    let mut names = command.get_arguments().flat_map(|arg| {
        arg.get_long()
            .into_iter()
            .chain(arg.get_all_aliases().unwrap_or_default())
    });
    flag == "help" || names.any(|name| name == flag)
}

fn has_flag_anywhere(command: &Command, flag: &str) -> bool {
    has_flag(command, flag)
        || command
            .get_subcommands()
            .any(|inner| has_flag_anywhere(inner, flag))
}

/// Returns what is wrong with a command.
fn mistake(top: &Command, words: &[String]) -> Option<String> {
    // The program chooses some subcommands and flags only when it runs.
    let mut command = top;
    let mut known = words.len();
    for (position, word) in words.iter().enumerate() {
        match command.find_subcommand(word) {
            Some(inner) => command = inner,
            None if word.starts_with("{flag")
                || (is_placeholder(word)
                    && (command.has_subcommands() || word.starts_with("--"))) =>
            {
                known = position;
                break;
            }
            None => {}
        }
    }
    let words = &words[..known];
    if words
        .first()
        .is_some_and(|first| HIDDEN.contains(&first.as_str()))
    {
        return None;
    }

    let line = std::iter::once("minicloud").chain(words.iter().map(String::as_str));
    let error = top.clone().try_get_matches_from(line).err()?;
    let text = error.to_string();
    match error.kind() {
        ErrorKind::DisplayHelp
        | ErrorKind::DisplayVersion
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
        | ErrorKind::MissingSubcommand
        | ErrorKind::MissingRequiredArgument => None,
        ErrorKind::InvalidValue if text.contains("a value is required") => None,
        // The parser stops at a placeholder or at the file of an example, so it has not seen the later flags.
        ErrorKind::ValueValidation | ErrorKind::InvalidValue
            if text.split('\'').nth(1).is_some_and(is_placeholder)
                || text.contains("cannot read") =>
        {
            let mut flags = words
                .iter()
                .filter_map(|word| word.strip_prefix("--")?.split('=').next());
            let unknown = flags.find(|flag| !has_flag(command, flag) && !has_flag(top, flag));
            unknown.map(|flag| format!("no such flag: --{flag}"))
        }
        _ => text.lines().next().map(str::to_owned),
    }
}

#[test]
fn each_command_in_a_text_can_be_parsed() {
    let (top, mut count, mut mistakes) = (with_boolean_values(tree()), 0, Vec::new());
    for (path, text) in sources() {
        for words in commands(&text) {
            count += 1;
            mistakes.extend(
                mistake(&top, &words)
                    .map(|mistake| format!("{path}: {}: {mistake}", words.join(" "))),
            );
        }
    }
    assert!(count > 400, "only {count} commands were found");
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn each_flag_that_a_node_names_exists() {
    let (top, mut mistakes) = (tree(), Vec::new());
    for (path, text) in sources() {
        if WITH_BARE_FLAGS
            .iter()
            .any(|package| path.starts_with(&format!("host/{package}/src")))
        {
            let words = text.split(|c: char| !c.is_ascii_lowercase() && c != '-');
            let flags = words
                .filter_map(|word| word.strip_prefix("--"))
                .filter(|flag| !NO_FLAGS.contains(flag))
                .filter(|flag| !flag.starts_with('-') && !flag.ends_with('-') && !flag.is_empty());
            mistakes.extend(
                flags
                    .filter(|flag| !has_flag_anywhere(&top, flag))
                    .map(|flag| format!("{path}: --{flag}")),
            );
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn the_check_finds_wrong_flags_commands_and_values() {
    let top = with_boolean_values(tree());
    for text in [
        "Run 'minicloud service update --egress-add RULE {}'.",
        "Run 'minicloud service update --limit-memory SIZE --no-such-flag {name}'.",
        "See `minicloud volume lst`.",
        "Examples:\n  minicloud node update --availability asleep node1\n",
    ] {
        assert!(mistake(&top, &commands(text)[0]).is_some(), "{text}");
    }
}
