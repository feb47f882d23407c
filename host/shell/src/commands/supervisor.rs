//! `supervisord`, as far as it starts the programs of its file in the background. The engine restarts them.
use std::collections::BTreeMap;

use minicloud_keys::{Obstacle, Table};

use super::filters::words;
use super::text::input;
use super::{Options, Utility};
use crate::run::{Place, Ran, Shell, State};
use crate::{FileKind, path};

const FILES: [&str; 3] = [
    "supervisord.conf",
    "/etc/supervisord.conf",
    "/etc/supervisor/supervisord.conf",
];
const KEYS: Table = Table::new("supervisord", include_str!("supervisord.keys"));
/// The engine starts a program with this variable again, unless it ends with one of the listed exit codes.
pub(super) const RESTART_VARIABLE: &str = "MINICLOUD_RESTART_UNLESS";
const PRIORITY_DEFAULT: i32 = 999;

type Section = BTreeMap<String, String>;

struct Job {
    priority: i32,
    args: Vec<String>,
    state: State,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    (name == "supervisord").then_some(supervise)
}

fn supervise(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let options = Options::parse(args, "c= configuration= n nodaemon")?;
    let exists = |name: &&str| shell.system.kind(&shell.path(name)) == Some(FileKind::File);
    let file = (options.value("c configuration")).or(FILES.into_iter().find(exists))?;
    let Ok(content) = input(shell, "supervisord", &[file]) else {
        return Some(Ok(2));
    };
    let sections = sections(&String::from_utf8_lossy(&content))?;
    let common = sections.get("supervisord")?;

    for obstacle in obstacles(&sections) {
        if let Err(flow) = shell.refuse_setting(&obstacle) {
            return Some(Err(flow));
        }
    }

    let mut jobs = Vec::new();
    for (title, section) in &sections {
        match title.split_once(':').unwrap_or((title, "")) {
            ("program", _) if flag(section, "autostart") == Some(false) => {}
            ("program", name) => jobs.push(Job::of(shell, file, name, [common, section])?),
            _ => {}
        }
    }
    jobs.sort_by_key(|job| job.priority);

    let waits = options.has("n nodaemon") || flag(common, "nodaemon") == Some(true);
    Some(start(shell, jobs).and_then(|code| match waits {
        // The wait ends when no program is left, which is a failure of the service.
        true => shell.execute(&["wait".to_owned()], place).map(|_| 1),
        false => Ok(code),
    }))
}

fn obstacles(sections: &BTreeMap<String, Section>) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    for (title, section) in sections {
        let kind = title.split(':').next().unwrap_or(title);
        obstacles.extend(KEYS.check(kind).err());
        if !matches!(kind, "supervisord" | "program") || flag(section, "autostart") == Some(false) {
            continue;
        }

        for (key, value) in section {
            let refuse = |remedy| Some(KEYS.refuse(key, &format!("{key}={value}"), remedy));
            obstacles.extend(match key.as_str() {
                "numprocs" if value != "1" => refuse("give the program a service with replicas"),
                "stopsignal" if !value.to_uppercase().ends_with("TERM") => {
                    refuse("let the program stop at SIGTERM")
                }
                _ => KEYS.check(key).err(),
            });
        }
    }
    obstacles
}

/// The exit codes after which a program stays ended. Returns `None` if it never starts again.
fn final_codes(section: &Section) -> Option<String> {
    let setting = section.get("autorestart");
    if setting.is_none_or(|it| it.eq_ignore_ascii_case("unexpected")) {
        return Some(
            section
                .get("exitcodes")
                .map_or("0", String::as_str)
                .to_owned(),
        );
    }
    flag(section, "autorestart")?.then(String::new)
}

fn start(shell: &mut Shell<'_>, jobs: Vec<Job>) -> Ran {
    for job in jobs {
        shell.subshell(job.state, |shell| {
            shell.execute(&job.args, Place::Background)
        })?;
    }
    Ok(0)
}

fn sections(text: &str) -> Option<BTreeMap<String, Section>> {
    let (mut sections, mut title, mut key) = (BTreeMap::<_, Section>::new(), "", String::new());
    for line in text.lines() {
        let without_comment = [" ;", "\t;", " #", "\t#"]
            .iter()
            .filter_map(|it| line.find(it))
            .min();
        let content = line[..without_comment.unwrap_or(line.len())].trim();
        if content.is_empty() || content.starts_with([';', '#']) {
            continue;
        }

        if line.starts_with([' ', '\t']) {
            sections
                .get_mut(title)?
                .get_mut(&key)?
                .extend([" ", content]);
        } else if let Some(name) = content.strip_prefix('[') {
            title = name.strip_suffix(']')?;
            sections.entry(title.to_owned()).or_default();
        } else {
            let (name, value) = content.split_once(['=', ':'])?;
            key = name.trim().to_lowercase();
            sections
                .get_mut(title)?
                .insert(key.clone(), value.trim().to_owned());
        }
    }
    Some(sections)
}

fn flag(section: &Section, key: &str) -> Option<bool> {
    let value = section.get(key)?.to_lowercase();
    Some(matches!(value.as_str(), "true" | "yes" | "on" | "1"))
}

/// Splits `A="1,2",B=3`.
fn assignments(text: &str) -> Option<Vec<(String, String)>> {
    let (mut all, mut rest) = (Vec::new(), text);
    loop {
        rest = rest.trim_start_matches([',', ' ']);
        if rest.is_empty() {
            return Some(all);
        }

        let (name, after) = rest.split_once('=')?;
        let (value, after) = match after.chars().next() {
            Some(quote @ ('"' | '\'')) => after[1..].split_once(quote)?,
            _ => after.split_once(',').unwrap_or((after, "")),
        };
        all.push((name.trim().to_owned(), value.to_owned()));
        rest = after;
    }
}

impl Job {
    /// `sections` are that of `supervisord` and that of the program.
    fn of(shell: &Shell<'_>, file: &str, name: &str, sections: [&Section; 2]) -> Option<Job> {
        let (file, [_, own]) = (shell.path(file), sections);
        let expand = |text: &str| {
            let mut parts = text.split("%(");
            let mut result = parts.next()?.to_owned();
            for part in parts {
                let (key, rest) = part.split_once(")s")?;
                let value = match key {
                    "here" => path::parent(&file),
                    "program_name" => name,
                    _ => shell.variable(key.strip_prefix("ENV_")?)?,
                };
                result.extend([value, rest]);
            }
            Some(result.replace("%%", "%"))
        };

        let (mut env, mut folder) = (shell.state.env(), shell.state.folder.clone());
        let mut mask = None;
        for section in sections {
            if let Some(text) = section.get("umask") {
                mask = Some(super::modes::parse_mask(text, 0)?);
            }
            if let Some(text) = section.get("environment") {
                env.extend(assignments(&expand(text)?)?);
            }
            if let Some(text) = section.get("directory") {
                folder = path::resolve(&folder, &expand(text)?);
            }
        }
        env.extend(final_codes(own).map(|codes| (RESTART_VARIABLE.to_owned(), codes)));
        Some(Job {
            priority: own
                .get("priority")
                .map_or(Some(PRIORITY_DEFAULT), |it| it.parse().ok())?,
            args: words(&expand(own.get("command")?)?)?,
            state: State {
                mask,
                ..State::of_process(env, &folder)
            },
        })
    }
}
