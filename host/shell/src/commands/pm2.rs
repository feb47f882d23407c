//! `pm2-runtime` and `pm2 start --no-daemon`, with one application.
//!
//! Only the interpreter can evaluate a file of settings. This looks for its keys, so that a build finds obstacles too.
mod scan;

use minicloud_keys::{Obstacle, Table};

use super::filters::words;
use super::supervisor::RESTART_VARIABLE;
use super::{Utility, node};
use crate::run::{Place, Ran, Shell, State};

const KEYS: Table = Table::new(
    "pm2",
    include_str!("../../../../adapters/javascript/node/pm2.keys"),
);
const WITH_VALUE: &str = "--name -n --env --cwd --instances -i --interpreter --node-args --interpreter-args --output -o \
    --error -e --log -l --log-type --log-date-format --sort --max-restarts --restart-delay --exp-backoff-restart-delay \
    --stop-exit-codes --max-memory-restart --kill-timeout -k --listen-timeout --namespace --pid -p --user -u --uid --gid \
    --watch-delay --ignore-watch --ext --cron --cron-restart -c --only --filter-env --secret --public --machine-name \
    --delay --hp --service-name --parallel";
const ONE_PROCESS: &str = "a task runs one process, so use 'max', and add replicas";

/// What a command line asks for.
#[derive(Default)]
struct Start {
    files: Vec<String>,
    args: Vec<String>,
    node_args: Vec<String>,
    /// The key of the settings that has further variables.
    section: Option<String>,
    /// Whether a failure ends the task.
    runs_once: bool,
    obstacles: Vec<Obstacle>,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "pm2-runtime" | "pm2-docker" => run,
        "pm2" => |shell, args, place| {
            let has = |word: &str| args.iter().any(|it| it == word);
            run(
                shell,
                (has("start") && has("--no-daemon")).then_some(args)?,
                place,
            )
        },
        _ => return None,
    })
}

fn run(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let mut state = shell.state.clone();
    // The interpreters stop a program with `pm_id` as pm2 does.
    export(&mut state, "pm_id", "0");
    export(&mut state, "NODE_APP_INSTANCE", "0");

    let mut start = Start::of(args, &mut state)?;
    let [file] = node::without(&start.files, "start") else {
        return None;
    };
    let is_settings = [".config.js", ".config.cjs", ".config.mjs", ".json"]
        .iter()
        .any(|it| file.ends_with(it));
    if file.ends_with(".yml") || file.ends_with(".yaml") || is_settings && !node::has_sources(shell)
    {
        return None;
    }

    let mut passed = Vec::new();
    if is_settings {
        passed = vec![
            "--pm2".to_owned(),
            start.section.unwrap_or("env".to_owned()),
        ];
        // The interpreter reports a file that it cannot read.
        let content = shell
            .system
            .read(&crate::path::resolve(&state.folder, file));
        let text = String::from_utf8_lossy(&content.unwrap_or_default()).into_owned();
        for (key, value) in scan::keys_of_applications(&text) {
            start.runs_once |= (key, value) == ("autorestart", "false") || key == "stop_exit_codes";
            // This value can be an expression.
            if key != "interpreter" {
                start.obstacles.extend(check(key, value).err());
            }
        }
    }
    for obstacle in &start.obstacles {
        if let Err(flow) = shell.refuse_setting(obstacle) {
            return Some(Err(flow));
        }
    }

    if !start.runs_once {
        export(&mut state, RESTART_VARIABLE, "0");
    }
    let args = [
        &start.node_args[..],
        std::slice::from_ref(file),
        &start.args,
    ]
    .concat();
    let outer = std::mem::replace(&mut shell.state, state);
    let ran = node::run_with(shell, passed, &args, place);
    shell.state = outer;
    ran
}

/// `value` is the first token of the value.
fn check(key: &str, value: &str) -> Result<(), Obstacle> {
    match key {
        "instances" if value.parse::<u32>().is_ok_and(|count| count > 1) => {
            Err(KEYS.refuse(key, &format!("{key}: {value}"), ONE_PROCESS))
        }
        "interpreter" if value != "node" => Err(KEYS.refuse(
            key,
            &format!("{key}: {value}"),
            "put that program into the command",
        )),
        _ if matches!(value, "" | "false" | "null" | "undefined") => Ok(()),
        _ => KEYS.check(key),
    }
}

fn export(state: &mut State, name: &str, value: &str) {
    state.variables.insert(name.to_owned(), value.to_owned());
    state.exported.insert(name.to_owned());
}

impl Start {
    fn of(mut args: &[String], state: &mut State) -> Option<Start> {
        let mut start = Start::default();
        while let Some(arg) = args.split_off_first() {
            if arg == "--" {
                start.args = args.to_vec();
                break;
            }
            if !arg.starts_with('-') {
                start.files.push(arg.clone());
                continue;
            }

            let (name, value) = match arg.split_once('=') {
                Some(both) => both,
                None if WITH_VALUE.split_whitespace().any(|it| it == arg) => {
                    (arg.as_str(), args.split_off_first()?.as_str())
                }
                None => (arg.as_str(), "true"),
            };
            match name {
                "--name" | "-n" => export(state, "name", value),
                "--env" => start.section = Some(format!("env_{value}")),
                "--cwd" => state.folder = crate::path::resolve(&state.folder, value),
                "--node-args" | "--interpreter-args" => start.node_args.extend(words(value)?),
                "--instances" | "-i" => start.obstacles.extend(check("instances", value).err()),
                "--no-autorestart" | "--stop-exit-codes" => start.runs_once = true,
                "--interpreter" => start.obstacles.extend(check("interpreter", value).err()),
                _ => start.obstacles.extend(KEYS.check(name).err()),
            }
        }
        Some(start)
    }
}
