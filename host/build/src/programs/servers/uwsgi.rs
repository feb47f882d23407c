//! Finds the settings of uWSGI that a task would refuse, for `rehearsal`.
//!
//! The adapter for Python reads the same sources when the task starts, and has the last word.
use minicloud_shell::{Program, path};

use crate::programs::tree::Tree;

/// The prefixes of the names, with the remedy.
const REFUSED: [(&str, &str); 5] = [
    (
        "attach-daemon smart-attach cron unique-cron mule spooler",
        "run that work as a service or a job",
    ),
    (
        "exec- hook-",
        "put that command before uwsgi in the command of the service",
    ),
    (
        "route mount error-route response-route",
        "do that in the application or in a route",
    ),
    ("https ssl-", "let a route provide TLS"),
    (
        "emperor daemonize",
        "run each application as a service of its own",
    ),
];
/// With one of these, the server speaks HTTP.
const HTTP: [&str; 4] = ["http", "http-socket", "http11-socket", "protocol"];
/// A file can include itself.
const FILES_MAX: usize = 16;

struct Setting {
    name: String,
    value: String,
    /// For messages.
    origin: String,
}

/// Returns one line for each setting.
pub fn obstacles(program: &Program, tree: &Tree) -> Vec<String> {
    let (settings, is_complete) = read(program, tree);
    let mut found = Vec::new();
    for setting in &settings {
        if let Some(remedy) = remedy_for(setting) {
            let (origin, name, value) = (&setting.origin, &setting.name, &setting.value);
            found.push(format!(
                "{origin}: '{name} = {value:.80}' of uWSGI is not supported: remove it, and {remedy}"
            ));
        }
    }

    let has_http = settings.iter().any(|it| HTTP.contains(&it.name.as_str()));
    let socket = settings.iter().find(|it| it.name == "socket");
    if let Some(Setting { origin, .. }) = socket.filter(|_| is_complete && !has_http) {
        found.push(format!(
            "{origin}: the uwsgi protocol is not supported: set http = :8000, and use a route as the proxy"
        ));
    }
    found
}

fn remedy_for(Setting { name, value, .. }: &Setting) -> Option<&'static str> {
    if name == "route" && (value.contains("addheader:") || value.contains("add-header:")) {
        return None;
    }
    let is_listed = |prefixes: &str| prefixes.split(' ').any(|it| name.starts_with(it));
    let entry = REFUSED.iter().find(|(prefixes, _)| is_listed(prefixes));
    entry.map(|(_, remedy)| *remedy)
}

/// Also returns whether all files were there. A secret or a program can supply one later.
fn read(program: &Program, tree: &Tree) -> (Vec<Setting>, bool) {
    let mut settings = Vec::new();
    for (variable, value) in &program.env {
        if let Some(name) = variable.strip_prefix("UWSGI_") {
            let name = name.to_lowercase().replace('_', "-");
            settings.push(Setting::new(&name, value, variable));
        }
    }

    let mut words = program.args.iter().skip(1).peekable();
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
        settings.push(Setting::new(name, value, "its command"));
    }

    for count in 0..FILES_MAX {
        let Some(ini) = settings.iter().filter(|it| it.name == "ini").nth(count) else {
            return (settings, true);
        };
        let (file, section) = ini.value.split_once(':').unwrap_or((&ini.value, "uwsgi"));
        let file = path::resolve(&program.folder, file);
        let Some(text) = tree.text(&file) else {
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

#[cfg(test)]
mod tests {
    use minicloud_shell::Process;

    use crate::programs::rehearsal::rehearse;
    use crate::programs::sandbox::Files;
    use crate::programs::tree::Entry;

    fn found(command: &str, ini: &str) -> Vec<String> {
        let (mut files, mut process) = (Files::default(), Process::default());
        let entry = Entry::Memory(ini.as_bytes().into());
        files.tree.insert("/app/a.ini", entry).unwrap();
        process.command = command.split(' ').map(str::to_owned).collect();
        process.env.insert("SET".to_owned(), "1".to_owned());
        process.programs.insert("uwsgi".to_owned());
        process.folder = "/app".to_owned();
        rehearse(&process, files, None).findings.obstacles
    }

    #[test]
    fn each_active_hook_and_daemon_is_an_obstacle() {
        let ini = "[uwsgi]\nhttp = :80\nhook-pre-app = exec:migrate\n; mule\nroute = ^/ addheader:A: b\n\
                   if-env = UNSET\ncron = a\nendif =\nif-env = SET\nattach-daemon = b\nendif =\n[other]\nmule";
        let lines = found("uwsgi --master a.ini --mule", ini);
        let origins = Vec::from_iter(lines.iter().map(|it| it.split_once(": ").unwrap().0));
        assert_eq!(origins, ["its command", "/app/a.ini:3", "/app/a.ini:10"]);
    }

    #[test]
    fn the_protocol_is_an_obstacle_only_if_all_settings_are_known() {
        assert!(found("uwsgi --ini a.ini", "[uwsgi]\nsocket = :80")[0].contains("protocol"));
        assert!(found("uwsgi a.ini", "[uwsgi]\nsocket = :80\nini = later.ini").is_empty());
        assert!(found("uwsgi a.ini", "[uwsgi]\nini = a.ini").is_empty());
    }
}
