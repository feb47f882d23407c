//! The settings of Gunicorn: its configuration file, then `GUNICORN_CMD_ARGS`, then its command line.
//!
//! The file is a program in Python. This module understands its assignments of constants, and leaves the rest to the task.
use std::collections::BTreeMap;
use std::sync::LazyLock;

use minicloud_keys::Table;
use minicloud_shell::path;
use regex::Regex;

use super::{COMMAND, Check, table_file};

pub(super) const TABLE: Table = Table::new("gunicorn", table_file!("gunicorn.keys"));
const OPTIONS: &str = table_file!("gunicorn.options");
const VARIABLE: &str = "GUNICORN_CMD_ARGS";
const DEFAULT_FILE: &str = "gunicorn.conf.py";
/// The constants of Python that switch a setting off.
const OFF: [&str; 7] = ["", "0", "None", "False", "[]", "{}", "0o0"];

static ASSIGNMENT: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(\s*)(\w+)\s*(?::[^=]*)?=\s*([^=].*?)\s*(?:\s#.*)?$"));
static CONSTANT: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^(None|True|False|\d\w*|\{\}|\[\]|\[?(\s*("[^"]*"|'[^']*')\s*,?)+\]?)$"#)
});
static STRING: LazyLock<Regex> = LazyLock::new(|| pattern(r#""([^"]*)"|'([^']*)'"#));

/// A line of `gunicorn.options`.
pub(super) struct Known {
    pub name: &'static str,
    default: &'static str,
    kind: &'static str,
    options: Vec<&'static str>,
}

struct Setting {
    at: String,
    values: Vec<String>,
}

type Settings = BTreeMap<&'static str, Setting>;

pub(super) fn check(check: &mut Check<'_>) {
    let (program, args) = (check.program, check.args);
    let inherited = program.env.get(VARIABLE).map_or("", String::as_str);
    let Some(inherited) = shlex::split(inherited) else {
        (check.findings).obstacle(format!("invalid {VARIABLE}: close its quotes"));
        return;
    };
    let mut given = parse(&inherited, VARIABLE, check);
    given.extend(parse(args, COMMAND, check));

    let mut settings = of_file(&given, check);
    settings.extend(given);
    for known in known() {
        let is_changed = |it: &String| !OFF.contains(&it.as_str()) && it != known.default;
        let setting = settings.get(known.name);
        if let Some(setting) = setting.filter(|it| it.values.iter().any(is_changed)) {
            check.key(TABLE, &setting.at, known.name);
        }
    }

    if let Some(Setting { at, values }) = settings.get("worker_class")
        && let Some(class) = values.last().filter(|it| !is_known_class(it))
    {
        let remedy = "use sync, gthread, gevent or the class of Uvicorn";
        let written = format!("worker_class = {class}");
        check.refuse(at, &TABLE.refuse("worker_class", &written, remedy));
    }
    if let Some(Setting { at, values }) = settings.get("bind") {
        let all = values.iter().map(String::as_str);
        let networked = Vec::from_iter(all.filter(|it| !it.starts_with("unix:")));
        match networked.is_empty() {
            true => check.findings.obstacle(format!(
                "{at}: gunicorn would listen only on a Unix socket: use --bind 0.0.0.0:8000"
            )),
            false => check.addresses(TABLE, at, "bind", &networked),
        }
    }
}

pub(super) fn known() -> impl Iterator<Item = Known> {
    let lines = OPTIONS.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| {
        let mut words = line.split_whitespace();
        let first = words.next()?;
        let (name, default) = first.split_once('=').unwrap_or((first, ""));
        Some(Known {
            name,
            default,
            kind: words.next()?,
            options: words.collect(),
        })
    })
}

fn is_known_class(name: &str) -> bool {
    let lines = table_file!("gunicorn.workers").lines();
    let mut lines = lines.filter(|line| !line.starts_with('#'));
    lines.any(|line| line.split_whitespace().skip(1).any(|it| it == name))
}

fn parse(words: &[String], at: &str, check: &mut Check<'_>) -> Settings {
    let (mut settings, mut words) = (Settings::new(), words.iter().peekable());
    while let Some(word) = words.next() {
        let (option, joined) = match word.split_once('=') {
            _ if !word.starts_with('-') || matches!(word.as_str(), "--" | "-h" | "--help") => {
                continue;
            }
            Some((option, value)) if word.starts_with("--") => (option, Some(value)),
            _ if word.starts_with("--") => (word.as_str(), None),
            _ => match word.split_at_checked(2) {
                Some((option, rest)) if !rest.is_empty() => {
                    (option, Some(rest.trim_start_matches('=')))
                }
                _ => (word.as_str(), None),
            },
        };
        let Some(known) = setting_of(option) else {
            (check.findings).obstacle(format!("{at}: gunicorn has no option {option}: correct it"));
            continue;
        };

        let value = match known.kind {
            "flag" => None,
            _ => joined.or_else(|| words.next_if(|it| !is_option(it)).map(String::as_str)),
        };
        let setting = settings.entry(known.name).or_insert(Setting {
            at: at.to_owned(),
            values: Vec::new(),
        });
        if known.kind != "list" {
            setting.values.clear();
        }
        setting.values.push(value.unwrap_or("True").to_owned());
    }
    settings
}

fn is_option(word: &str) -> bool {
    word.starts_with('-') && word != "-"
}

/// As in `argparse`, the start of a long option is enough if no other one has it.
fn setting_of(option: &str) -> Option<Known> {
    known().find(|it| it.options.contains(&option)).or_else(|| {
        let mut longer = known().filter(|it| it.options.iter().any(|it| it.starts_with(option)));
        longer.next().filter(|_| longer.next().is_none())
    })
}

fn of_file(given: &Settings, check: &mut Check<'_>) -> Settings {
    let last = |name| Some(given.get(name)?.values.last()?.as_str());
    let folder = path::resolve(&check.program.folder, last("chdir").unwrap_or("."));
    let name = match last("config") {
        Some("/dev/null") => return Settings::new(),
        Some(name) => match name.strip_prefix("python:") {
            Some(module) => format!("{}.py", module.replace('.', "/")),
            None => name.trim_start_matches("file:").to_owned(),
        },
        None if check
            .tree
            .get(&path::resolve(&folder, DEFAULT_FILE))
            .is_some() =>
        {
            DEFAULT_FILE.to_owned()
        }
        None => return Settings::new(),
    };
    let Some((file, text)) = check.read(&folder, &name) else {
        return Settings::new();
    };

    let mut settings = Settings::new();
    for (line, number) in text.lines().zip(1..) {
        let Some(found) = ASSIGNMENT.captures(line) else {
            continue;
        };
        let Some(Known { name, .. }) = known().find(|it| it.name == &found[2]) else {
            continue;
        };

        let at = format!("{file}:{number}");
        if found[1].is_empty() && CONSTANT.is_match(&found[3]) {
            let values = values_of(&found[3]);
            settings.insert(name, Setting { at, values });
            continue;
        }
        settings.remove(name);
        let matters = TABLE.check(name).is_err() || matches!(name, "bind" | "worker_class");
        if matters && !given.contains_key(name) {
            check.findings.unchecked.push(format!(
                "the setting '{name}', which {at} computes; the task checks it when it starts"
            ));
        }
    }
    settings
}

fn values_of(constant: &str) -> Vec<String> {
    let strings = STRING.captures_iter(constant);
    let texts = Vec::from_iter(strings.filter_map(|it| Some(it.get(1).or(it.get(2))?.as_str())));
    match texts.is_empty() {
        true => vec![constant.to_owned()],
        false => texts.into_iter().map(str::to_owned).collect(),
    }
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}
