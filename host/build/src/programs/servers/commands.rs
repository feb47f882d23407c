//! The servers whose settings are all in their command line and their variables.
use minicloud_keys::Table;

use super::{COMMAND, Check, table_file};

const UVICORN: Table = Table::new("uvicorn", table_file!("uvicorn.keys"));
const WAITRESS: Table = Table::new("waitress", table_file!("waitress.keys"));
const WERKZEUG: Table = Table::new("werkzeug", table_file!("werkzeug.keys"));
/// Django's server has no option that a task drops, except its address.
const RUNSERVER: Table = Table::new("runserver", "");

struct Setting<'a> {
    at: &'a str,
    /// With underscores.
    name: String,
    value: &'a str,
}

pub(super) fn check(name: &str, check: &mut Check<'_>) {
    let (program, args) = (check.program, check.args);
    let variables = |prefix: &'static str| {
        program.env.iter().filter_map(move |(at, value)| {
            let name = at.strip_prefix(prefix)?.to_lowercase();
            Some(Setting { at, name, value })
        })
    };

    let (table, key, settings) = match name {
        "uvicorn" => (
            UVICORN,
            "host",
            variables("UVICORN_").chain(options(args)).collect(),
        ),
        "fastapi" => (UVICORN, "host", options(args)),
        "hypercorn" => {
            let text = "its command needs Hypercorn, which requires processes: use uvicorn";
            return check.findings.obstacle(text);
        }
        "daphne" => {
            let text = "its command needs Daphne, which requires threads: use uvicorn";
            return check.findings.obstacle(text);
        }
        "waitress" | "waitress-serve" => (WAITRESS, "listen", options(args)),
        "flask" if args.iter().any(|it| it == "run") => {
            let all = variables("FLASK_RUN_").chain(options(args));
            (WERKZEUG, "hostname", all.filter_map(for_werkzeug).collect())
        }
        _ => {
            let mut rest = args.iter().skip_while(|it| *it != "runserver");
            if let Some(address) = rest.find(|it| it.contains(':')) {
                check.addresses(RUNSERVER, COMMAND, "address", &[address]);
            }
            return;
        }
    };

    for setting in &settings {
        check.key(table, setting.at, setting.name.trim_start_matches("no_"));
    }

    let is_address = |it: &&Setting<'_>| it.name == key || it.name == "host";
    let mut given = Vec::from_iter(settings.iter().filter(is_address));
    if key.starts_with("host") {
        given = Vec::from_iter(given.pop());
    }
    if let Some(last) = given.last() {
        let addresses = Vec::from_iter(given.iter().flat_map(|it| it.value.split_whitespace()));
        check.addresses(table, last.at, key, &addresses);
    }
}

/// A flag can get a wrong value, which no check uses.
fn options(args: &[String]) -> Vec<Setting<'_>> {
    let mut settings = Vec::new();
    for (index, word) in args.iter().enumerate().filter(|it| it.1.starts_with('-')) {
        let next = args.get(index + 1).map_or("", String::as_str);
        let (name, value) = word.split_once('=').unwrap_or((word, next));
        settings.push(Setting {
            at: COMMAND,
            name: name.trim_start_matches('-').replace('-', "_"),
            value,
        });
    }
    settings
}

/// Flask handles its other options itself, or passes them on as arguments that are harmless.
fn for_werkzeug(setting: Setting<'_>) -> Option<Setting<'_>> {
    let name = match setting.name.as_str() {
        "h" | "host" => "hostname",
        "cert" => "ssl_context",
        _ => return None,
    };
    Some(Setting {
        name: name.to_owned(),
        ..setting
    })
}
