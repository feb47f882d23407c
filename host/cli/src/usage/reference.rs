//! Generates the reference of the command line from the command tree: an overview, and one page for
//! each group of commands. Hidden commands, flags and aliases are left out.
#[path = "../../../../tests/reference/page.rs"]
mod page;

use std::collections::BTreeMap;

use clap::builder::PossibleValue;
use clap::{Arg, Command};

use crate::commands::{GROUPS, tree};
use page::Page;

const TESTS: &str = "lib reference";

const CONVENTIONS: &str = "\
    `--help` after a command prints the same description as these pages. A flag without a value also \
    accepts `=true` and `=false`. Write a value that begins with a dash as `--flag=-value`.";

const COLUMNS: [&str; 3] = ["argument or flag", "meaning", "default"];
type Row = [String; 3];

/// The lists of flags that have a heading, each with a link to the first command that has it.
type Listed = BTreeMap<Vec<Row>, String>;

#[test]
fn the_pages_are_up_to_date() {
    let mut root = tree();
    root.build();

    let mut overview = Page::new("Commands", TESTS);
    overview.paragraph(CONVENTIONS);
    overview.paragraph("These flags come before the command. `--data-dir` can also follow it.");
    overview.table(COLUMNS, &Vec::from_iter(root.get_arguments().map(row)));

    let mut listed = Listed::new();
    for (group, names) in GROUPS {
        let file = format!("{}.md", group.to_lowercase().replace(' ', "-"));
        let mut page = Page::new(&format!("Commands: {}", group.to_lowercase()), TESTS);
        page.paragraph("[Commands](../commands.md) lists all commands, and their common flags.");

        let mut rows = Vec::new();
        for (path, command) in commands(&root, names) {
            let anchor = format!("{file}#minicloud-{}", path.replace(' ', "-"));
            rows.push([format!("[`{path}`](commands/{anchor})"), about(command)]);

            let level = if path.contains(' ') { "###" } else { "##" };
            page.block(&format!("{level} `minicloud {path}`"));
            describe(&mut page, command);
            let link = format!("[`{path}`]({anchor})");
            arguments(&mut page, command, &link, &mut listed);
            notes(&mut page, command);
        }

        page.check(&format!("commands/{file}"));
        overview.block(&format!("## {group}"));
        overview.table(["command", "purpose"], &rows);
    }
    overview.check("commands.md");

    let pages = std::fs::read_dir(page::root().join("docs/reference/commands")).unwrap();
    assert_eq!(
        pages.count(),
        GROUPS.len(),
        "docs/reference/commands has a page without a group: delete it"
    );
}

/// The commands with these names and all their subcommands, each with its path below `parent`.
fn commands<'a>(parent: &'a Command, names: &[&str]) -> Vec<(String, &'a Command)> {
    let mut found = Vec::new();
    for name in names {
        let command = parent.find_subcommand(name).unwrap();
        if command.is_hide_set() {
            continue;
        }
        found.push(((*name).to_owned(), command));

        // `help` has a copy of every other command, and each command with subcommands has a `help`.
        if *name != "help" {
            let inner = command.get_subcommands().map(Command::get_name);
            let inner: Vec<&str> = inner.filter(|name| *name != "help").collect();
            for (path, subcommand) in commands(command, &inner) {
                found.push((format!("{name} {path}"), subcommand));
            }
        }
    }
    found
}

fn about(command: &Command) -> String {
    escape(&command.get_about().unwrap().to_string())
}

fn describe(page: &mut Page, command: &Command) {
    let text = match command.get_long_about() {
        Some(text) => escape(&text.to_string()),
        None => about(command),
    };
    for paragraph in text.split("\n\n") {
        page.paragraph(&format!("{}.", paragraph.trim_end_matches('.')));
    }

    let usage = command.clone().render_usage().to_string();
    let lines = usage.trim_start_matches("Usage:").lines().map(str::trim);
    page.block(&format!(
        "```text\n{}\n```",
        Vec::from_iter(lines).join("\n")
    ));
}

/// Adds a table for each heading of the help, or a link if an earlier command has the same table.
fn arguments(page: &mut Page, command: &Command, link: &str, listed: &mut Listed) {
    let mut shown: Vec<&Arg> = command.get_arguments().collect();
    shown.retain(|arg| !arg.is_hide_set() && !arg.is_global_set() && arg.get_id() != "help");
    shown.sort_by_key(|arg| (arg.get_help_heading().is_some(), !arg.is_positional()));

    let mut sections: Vec<(Option<&str>, Vec<Row>)> = Vec::new();
    for arg in shown {
        let heading = arg.get_help_heading();
        match sections.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, rows)) => rows.push(row(arg)),
            None => sections.push((heading, vec![row(arg)])),
        }
    }

    for (heading, rows) in sections {
        if let Some(heading) = heading {
            if let Some(first) = listed.get(&rows) {
                page.paragraph(&format!("**{heading}:** the same flags as {first}."));
                continue;
            }
            page.block(&format!("**{heading}:**"));
            listed.insert(rows.clone(), link.to_owned());
        }
        page.table(COLUMNS, &rows);
    }
}

fn row(arg: &Arg) -> Row {
    let mut names = Vec::from_iter(arg.get_short().map(|short| format!("-{short}")));
    for alias in arg.get_visible_aliases().unwrap_or_default() {
        names.push(format!("--{alias}"));
    }
    if arg.is_positional() || arg.get_long().is_some() {
        names.push(arg.to_string());
    }

    // A default that the parser does not fill in is at the end of the help.
    let help = arg.get_long_help().or(arg.get_help()).unwrap().to_string();
    let (help, mut default) = match help.rsplit_once(" [default: ") {
        Some((help, default)) => (help, escape(default.trim_end_matches(']'))),
        None => (help.as_str(), String::new()),
    };
    let mut meaning = escape(help);

    if arg.get_action().takes_values() {
        if default.is_empty() && !arg.is_hide_default_value_set() {
            let values = arg.get_default_values().iter();
            default = Vec::from_iter(values.map(|value| value.to_string_lossy())).join(", ");
        }

        let mut values = arg.get_possible_values();
        values.retain(|value| !value.is_hide_set());
        if !values.is_empty() && !arg.is_hide_possible_values_set() {
            let values = Vec::from_iter(values.iter().map(PossibleValue::get_name));
            meaning = format!("{meaning}. Values: `{}`", values.join("`, `"));
        }
    }
    [format!("`{}`", names.join("`, `")), meaning, default]
}

/// Adds the text after the flags. Indented lines in it are examples, or have columns.
fn notes(page: &mut Page, command: &Command) {
    let text = command.get_after_help().map(ToString::to_string);
    for paragraph in text.unwrap_or_default().split("\n\n") {
        let Some((before, indented)) = paragraph.split_once("\n  ") else {
            page.paragraph(&escape(paragraph));
            continue;
        };

        page.paragraph(&escape(before));
        let lines = indented.trim_end().replace("\n  ", "\n");
        page.block(&format!("```text\n{lines}\n```"));
    }
}

/// Turns the plain text of the help into Markdown.
fn escape(text: &str) -> String {
    let text = text.replace('\\', "\\\\");
    text.replace('*', "\\*").replace('<', "\\<")
}
