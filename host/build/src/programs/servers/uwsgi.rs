//! The settings of uWSGI: its variables, its command line and its ini files.
use minicloud_keys::{Table, Verdict};
use minicloud_shell::Program;

use super::{COMMAND, Check, is_loopback, table_file};

const TABLE: Table = Table::new("uwsgi", table_file!("uwsgi.keys"));
const HTTP: [&str; 3] = ["http", "http-socket", "http11-socket"];
/// These values switch an option off.
const OFF: [&str; 5] = ["false", "off", "no", "n", "0"];
/// A file can include itself.
const FILES_MAX: usize = 16;

struct Setting {
    name: String,
    value: String,
    /// For messages.
    origin: String,
}

pub(super) fn check(check: &mut Check<'_>) {
    let (settings, is_complete) = read(check);
    for Setting {
        name,
        value,
        origin,
    } in &settings
    {
        // A file can define a name of its own, only to use its value elsewhere.
        let is_used = settings
            .iter()
            .any(|it| it.value.contains(&format!("%({name})")));
        let is_placeholder = is_used && TABLE.verdict(name) == Verdict::Unknown;

        if name == "route" && !adds_header(value) {
            let remedy = "do that in the application or in a route";
            check.refuse(
                origin,
                &TABLE.refuse(name, &format!("{name} = {value}"), remedy),
            );
        } else if !is_placeholder && !OFF.contains(&value.to_lowercase().as_str()) {
            check.key(TABLE, origin, name);
        }
    }
    if is_complete {
        check_addresses(&settings, check);
    }
}

fn adds_header(rule: &str) -> bool {
    let action = rule.split_once(' ').map_or("", |it| it.1.trim_start());
    (action.starts_with("addheader:") || action.starts_with("add-header:")) && !action.contains('$')
}

fn check_addresses(settings: &[Setting], check: &mut Check<'_>) {
    let has_http_sockets = settings
        .iter()
        .any(|it| it.name == "protocol" && it.value == "http");
    let is_socket = |it: &&Setting| matches!(it.name.as_str(), "s" | "socket");
    let is_http =
        |it: &&Setting| HTTP.contains(&it.name.as_str()) || has_http_sockets && is_socket(it);
    let mut others = settings.iter().filter(|it| is_socket(it) && !is_http(it));

    let http = Vec::from_iter(settings.iter().filter(is_http));
    let Some(first) = http.first() else {
        if let Some(Setting { origin, .. }) = others.next() {
            check.findings.obstacle(format!(
                "{origin}: the uwsgi protocol is not supported: set http = :8000, and use a route as the proxy"
            ));
        }
        return;
    };

    let addresses = Vec::from_iter(http.iter().map(|it| it.value.as_str()));
    check.addresses(TABLE, &first.origin, "http", &addresses);
    // Other sockets only connect the processes of uWSGI.
    for socket in others.filter(|it| it.value.contains(':') && !is_loopback(&it.value)) {
        let (written, remedy) = (
            format!("socket = {}", socket.value),
            "use HTTP, with a route as the proxy",
        );
        check.refuse(&socket.origin, &TABLE.refuse("socket", &written, remedy));
    }
}

/// Also returns whether all files were there.
fn read(check: &mut Check<'_>) -> (Vec<Setting>, bool) {
    let program = check.program;
    let mut settings = Vec::new();
    for (variable, value) in &program.env {
        if let Some(name) = variable.strip_prefix("UWSGI_") {
            let name = name.to_lowercase().replace('_', "-");
            settings.push(Setting::new(&name, value, variable));
        }
    }

    let mut words = check.args.iter().peekable();
    while let Some(word) = words.next() {
        let option = word.trim_start_matches('-');
        let (name, value) = match option.split_once('=') {
            _ if !word.starts_with('-') => ("ini", word.as_str()),
            Some(pair) => pair,
            None => {
                let is_file = |next: &str| option != "ini" && next.ends_with(".ini");
                let value = words.next_if(|next| !next.starts_with('-') && !is_file(next));
                (option, value.map_or("true", String::as_str))
            }
        };
        settings.push(Setting::new(name, value, COMMAND));
    }

    for count in 0..FILES_MAX {
        let Some(ini) = settings.iter().filter(|it| it.name == "ini").nth(count) else {
            return (settings, true);
        };
        let (file, section) = ini.value.split_once(':').unwrap_or((&ini.value, "uwsgi"));
        let Some((file, text)) = check.read(&program.folder, file) else {
            break;
        };
        settings.extend(in_file(&file, &text, section, program));
    }
    (settings, false)
}

fn in_file(file: &str, text: &str, wanted: &str, program: &Program) -> Vec<Setting> {
    let (mut settings, mut section, mut is_active) = (Vec::new(), "", true);
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        if line.starts_with('[') {
            section = line.trim_matches(['[', ']']);
            continue;
        }
        if section != wanted || line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }

        let (name, value) = line.split_once('=').unwrap_or((line, "true"));
        let (name, value) = (name.trim(), value.trim());
        let is_set = match value.split_once('=') {
            Some((variable, expected)) => {
                program.env.get(variable).is_some_and(|it| it == expected)
            }
            None => program.env.contains_key(value),
        };
        match name {
            "if-env" => is_active = is_set,
            "if-not-env" => is_active = !is_set,
            "endif" => is_active = true,
            _ if is_active => settings.push(Setting::new(name, value, &format!("{file}:{number}"))),
            _ => {}
        }
    }
    settings
}

impl Setting {
    fn new(name: &str, value: &str, origin: &str) -> Setting {
        Setting {
            name: name.to_owned(),
            value: value.to_owned(),
            origin: origin.to_owned(),
        }
    }
}
