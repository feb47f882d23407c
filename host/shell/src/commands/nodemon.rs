//! `nodemon` in a JavaScript project. It runs its command once, and watches nothing.
use serde_json::Value;

use super::{Utility, node};
use crate::Refusal;
use crate::run::{Place, Ran, Shell};

/// The options that name what it watches.
const WATCHING: [&str; 4] = ["--watch", "-w", "-e", "-i"];
/// The settings that change what runs, and are not implemented.
const UNSUPPORTED: [&str; 3] = ["cwd", "events", "execArgs"];

pub(super) fn find(name: &str) -> Option<Utility> {
    (name == "nodemon").then_some(run)
}

fn run(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let (mut own, mut runner, mut file, mut args) = (Vec::new(), None, None, args.iter());
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--exec" | "-x" => runner = Some(args.next()?.as_str()),
            "--config" => file = Some(args.next()?.as_str()),
            "--" => own.extend(args.by_ref().cloned()),
            name if WATCHING.contains(&name) || node::IGNORED_WITH_VALUE.contains(&name) => {
                args.next()?;
            }
            "--legacy-watch" | "-L" | "--quiet" | "-q" | "--verbose" | "-V" => {}
            _ => own.push(arg.clone()),
        }
    }

    let settings = match settings(shell, file) {
        Ok(settings) => settings,
        Err(problem) => return Some(shell.refuse(Refusal::Script(problem))),
    };

    let mut state = shell.state.clone();
    let before = state.env();
    for (name, value) in settings["env"].as_object().into_iter().flatten() {
        if !before.contains_key(name) {
            state.exported.insert(name.clone());
            state.variables.insert(name.clone(), text(value));
        }
    }

    let command = command(shell, runner, &settings, own)?;
    Some(shell.subshell(state, |shell| shell.execute(&command, place)))
}

/// Returns `Null` if there are none.
fn settings(shell: &Shell<'_>, named: Option<&str>) -> Result<Value, String> {
    // The build of a fetch handler has chosen the module already.
    if !node::has_sources(shell) {
        return Ok(Value::Null);
    }

    let read = |file: &str| {
        // A build that does not know all files yet reads a missing one as empty.
        let content = shell.system.read(&shell.path(file)).ok()?;
        if content.is_empty() {
            return named.map(|_| Ok(Value::Null));
        }
        let content = content
            .strip_prefix("\u{feff}".as_bytes())
            .unwrap_or(&content);
        let parsed = serde_json::from_slice::<Value>(content);
        Some(parsed.map_err(|error| format!("nodemon cannot read {file}: {error}")))
    };
    let mut settings = match (read(named.unwrap_or("nodemon.json")), named) {
        (Some(settings), _) => settings?,
        (None, Some(file)) => return Err(format!("nodemon cannot read {file}: check its name")),
        (None, None) => {
            read("package.json").transpose()?.unwrap_or_default()["nodemonConfig"].clone()
        }
    };

    // Nothing restarts, so a command for that event never runs in nodemon either.
    if let Some(all) = settings.as_object_mut()
        && let Some(Value::Object(events)) = all.get("events")
        && events.keys().all(|event| event == "restart")
    {
        all.remove("events");
    }

    match UNSUPPORTED.iter().find(|name| !settings[name].is_null()) {
        Some(name) => Err(format!(
            "the setting '{name}' of nodemon is not supported: start the module with 'node'"
        )),
        None => Ok(settings),
    }
}

/// `own` has the options of Node.js, the module and its arguments.
fn command(
    shell: &Shell<'_>,
    runner: Option<&str>,
    settings: &Value,
    mut own: Vec<String>,
) -> Option<Vec<String>> {
    let list = |name: &str| settings[name].as_array().into_iter().flatten().map(text);
    let is_module = |word: &&String| !word.starts_with('-');
    let runner = match (runner, &settings["exec"]) {
        (None, Value::Null) => None,
        (None, other) => Some(other.as_str()?),
        (given, _) => given,
    };

    if !own.iter().any(|word| is_module(&word)) {
        let main = &shell.system.package()?.main;
        let module = settings["script"].as_str();
        own.extend(
            module
                .or(runner.is_none().then_some(main))
                .map(str::to_owned),
        );
    }
    let module = own.iter().find(is_module);
    let extension = module.and_then(|it| Some(it.rsplit_once('.')?.1));
    let runner = runner.or_else(|| settings["execMap"][extension?].as_str());
    own.extend(list("args"));

    let start = match runner {
        Some(runner) if runner.contains("{{") => return None,
        Some(runner) => {
            Vec::from(["sh", "-c", &format!("{runner} \"$@\""), "sh"].map(str::to_owned))
        }
        None => ["node".to_owned()]
            .into_iter()
            .chain(list("nodeArgs"))
            .collect(),
    };
    Some([start, own].concat())
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}
