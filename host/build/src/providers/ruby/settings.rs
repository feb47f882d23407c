//! Finds the settings that a task with Ruby would refuse: its time zone, and those of Puma.
//!
//! Only a task can evaluate the file of Puma, so this sees just the lines that begin with a refused setting.
use minicloud_keys::{Table, Verdict};
use minicloud_shell::{Program, is_utc, path};

use crate::Findings;
use crate::programs::tree::Tree;

const PUMA: Table = Table::new(
    "puma",
    include_str!("../../../../../adapters/ruby/runtime/minicloud/programs/puma.keys"),
);

pub(super) fn check(program: &Program, tree: &Tree, skip: &[String], findings: &mut Findings) {
    if let Some(zone) = program.env.get("TZ").filter(|it| !is_utc(it)) {
        findings.obstacle(format!(
            "Ruby does not support TZ={zone:.60} in a task: set TZ=UTC, and use the gems tzinfo and tzinfo-data"
        ));
    }

    let mut words = program.args.iter().map(String::as_str);
    if words
        .find(|it| !matches!(*it, "bundle" | "exec"))
        .map(path::file_name)
        != Some("puma")
    {
        return;
    }
    let mut args = Vec::new();
    for word in words {
        match word.split_once('=').filter(|_| word.starts_with("--")) {
            Some((option, value)) => args.extend([option, value]),
            None => args.push(word),
        }
    }

    for arg in args.iter().filter(|it| it.starts_with('-') && it.len() > 1) {
        // A value can follow a letter without a space.
        let option = arg.get(..2).filter(|it| *it != "--").unwrap_or(arg);
        if let Err(obstacle) = PUMA.check(option) {
            findings.refuse("its command", &obstacle, skip);
        }
    }

    let Some((name, text)) = file_of_settings(program, &args, tree) else {
        return;
    };
    for (index, line) in text.lines().enumerate() {
        // A setting within a condition or a hook is indented, and may not apply.
        let key = line.split([' ', '(']).next().unwrap_or(line);
        let is_conditional = line.contains(" if ") || line.contains(" unless ");
        if let Verdict::Refused(remedy) = PUMA.verdict(key)
            && !is_conditional
            && !line[key.len()..].trim_start().starts_with('=')
        {
            findings.refuse(
                &format!("{name}:{}", index + 1),
                &PUMA.refuse(key, key, remedy),
                skip,
            );
        }
    }
}

fn file_of_settings(program: &Program, args: &[&str], tree: &Tree) -> Option<(String, String)> {
    let value_of = |names: [&str; 2]| {
        args.windows(2)
            .rfind(|it| names.contains(&it[0]))
            .map(|it| it[1])
    };
    let of_variable = ["APP_ENV", "RACK_ENV"]
        .iter()
        .find_map(|it| program.env.get(*it));
    let environment = value_of(["-e", "--environment"]).or(of_variable.map(String::as_str));

    let names = match value_of(["-C", "--config"]) {
        _ if args.contains(&"--no-config") => Vec::new(),
        Some(name) => vec![name.to_owned()],
        None => vec![
            format!("config/puma/{}.rb", environment.unwrap_or("development")),
            "config/puma.rb".to_owned(),
        ],
    };
    names.into_iter().find_map(|name| {
        let content = tree
            .get(&path::resolve(&program.folder, &name))?
            .content()
            .ok()?;
        Some((name, String::from_utf8_lossy(&content).into_owned()))
    })
}
