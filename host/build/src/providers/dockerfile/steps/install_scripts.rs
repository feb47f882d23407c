//! Finds the project's own install scripts, such as `postinstall`.
//!
//! The switch that keeps the scripts of packages off also keeps these off, so each becomes a command of its own.
use std::fs;
use std::path::Path;

use anyhow::{Context as _, bail};
use minicloud_shell::Program;
use serde_json::Value;

const BEFORE: &str = "preinstall";
const AFTER: [&str; 4] = ["install", "postinstall", "prepublish", "prepare"];
const OF_MEMBERS: [&str; 4] = [BEFORE, "install", "postinstall", "prepare"];

/// Returns the arguments of each command, including those of the step. `folders` are that of the step, and those above it.
pub(super) fn around(program: &Program, folders: &[&Path]) -> anyhow::Result<Vec<Vec<String>>> {
    let (tool, own) = (program.args[0].as_str(), program.args[1..].to_vec());
    let project = folders.iter().find(|it| it.join("package.json").is_file());
    let Some(project) = project.filter(|it| installs_project(&own) && allows_scripts(program, it))
    else {
        return Ok(vec![own]);
    };

    let content = fs::read(project.join("package.json")).context("cannot read package.json")?;
    let text = String::from_utf8_lossy(&content);
    let manifest: Value = serde_json::from_str(text.trim_start_matches('\u{feff}'))
        .context("invalid package.json")?;

    let of_members = match tool {
        "npm" if !manifest["workspaces"].is_null() => Some("--workspaces"),
        "pnpm" if project.join("pnpm-workspace.yaml").is_file() => Some("--recursive"),
        _ => None,
    };
    if tool == "yarn" {
        check_members(project, &manifest)?;
    }

    let run = |options: &[&str], script: &str| {
        // With this option, npm runs the script, but none that the script would start by installing a package.
        let alone = (tool == "npm").then_some("--ignore-scripts");
        let words = ["run"]
            .into_iter()
            .chain(alone)
            .chain(options.iter().copied());
        Vec::from_iter(words.chain([script]).map(str::to_owned))
    };
    let of_project = |script: &str| {
        manifest["scripts"][script]
            .is_string()
            .then(|| run(&[], script))
    };

    let mut commands = Vec::from_iter(of_project(BEFORE));
    commands.push(own);
    if let Some(option) = of_members {
        commands.extend(OF_MEMBERS.map(|script| run(&[option, "--if-present"], script)));
    }
    commands.extend(AFTER.into_iter().flat_map(of_project));
    Ok(commands)
}

/// Yarn cannot run a script only in the members that have it.
fn check_members(project: &Path, manifest: &Value) -> anyhow::Result<()> {
    let listed = [&manifest["workspaces"], &manifest["workspaces"]["packages"]];
    let patterns = listed.into_iter().flat_map(Value::as_array).flatten();
    for pattern in patterns.flat_map(Value::as_str) {
        let (fixed, wildcard) = pattern.split_at(pattern.find('*').unwrap_or(pattern.len()));
        let mut members = vec![project.join(fixed)];
        if !wildcard.is_empty() {
            let entries = fs::read_dir(&members[0]).into_iter().flatten().flatten();
            members = entries.map(|it| it.path()).collect();
        }

        for member in members {
            let content = fs::read(member.join("package.json")).unwrap_or_default();
            let own: Value = serde_json::from_slice(&content).unwrap_or_default();
            if let Some(script) = OF_MEMBERS.iter().find(|it| own["scripts"][it].is_string()) {
                let name = member.strip_prefix(project).unwrap_or(&member).display();
                bail!(
                    "the script '{script}' of {name} would not run with Yarn: add --ignore-scripts, and run it in a line of its own"
                );
            }
        }
    }
    Ok(())
}

/// A command that names packages runs only their scripts.
fn installs_project(args: &[String]) -> bool {
    let operands = args
        .iter()
        .map(String::as_str)
        .filter(|it| !it.starts_with('-'));
    matches!(Vec::from_iter(operands)[..], [] | ["ci" | "install" | "i"])
}

fn allows_scripts(program: &Program, project: &Path) -> bool {
    let is_off = |(name, value): (&str, &str)| {
        let key = name.trim().to_lowercase().replace('_', "-");
        key.trim_start_matches("npm-config-") == "ignore-scripts" && value.trim() == "true"
    };
    let settings = fs::read(project.join(".npmrc")).unwrap_or_default();
    let settings = String::from_utf8_lossy(&settings);

    let variables = program
        .env
        .iter()
        .map(|(name, value)| (name.as_str(), value.as_str()));
    let mut all = variables.chain(settings.lines().flat_map(|line| line.split_once('=')));
    !program.args.iter().any(|it| it == "--ignore-scripts") && !all.any(is_off)
}
