//! A project with a build command in its `minicloud.toml`.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process;

use anyhow::{Context, bail};
use minicloud_bundled::write_wit_deps;

use super::{Project, Provider, Tools};
use crate::settings::{BuildCommand, SETTINGS_FILE, WIT_VARIABLE};
use crate::{Job, Output, Plan};

pub(super) struct Command;

impl Provider for Command {
    fn name(&self) -> &'static str {
        "build command"
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        let Some(build) = &project.settings.build else {
            return Ok(None);
        };

        let run = format!("run '{}' on this machine", build.command);
        let take = format!("use {}", build.output.display());
        Ok(Some(Plan {
            needs: Some("the programs of the command"),
            command: Some(build.clone()),
            ..Plan::new(&Command, project, SETTINGS_FILE, &[&run, &take])
        }))
    }

    fn build(&self, plan: &mut Plan, _: &Tools, job: &Job) -> anyhow::Result<Output> {
        let command = plan.command.as_ref().expect("detect has set the command");
        run(&plan.folder, command, &job.args).map(Output::File)
    }
}

/// Runs the build command, and returns the path of the file that it has created.
fn run(
    folder: &Path,
    build: &BuildCommand,
    args: &BTreeMap<String, String>,
) -> anyhow::Result<PathBuf> {
    let wit = tempfile::tempdir().context("cannot create a temporary directory")?;
    write_wit_deps(wit.path()).context("cannot write to the temporary directory")?;

    let output = folder.join(&build.output);
    let mut shell = process::Command::new("sh");
    // The output of the command goes to standard error, so that standard output has only the
    // result.
    shell
        .arg("-c")
        .arg(format!("exec 1>&2; {}", build.command))
        .env(WIT_VARIABLE, wit.path())
        .envs(args)
        .current_dir(folder);

    let status = shell.status().context("cannot start sh")?;
    if status.code() == Some(127) {
        bail!(
            "the build command in {}/{SETTINGS_FILE} uses a program that is not installed: {}",
            folder.display(),
            build.command
        );
    }
    if !status.success() {
        bail!(
            "the build command in {}/{SETTINGS_FILE} failed ({status}): {}",
            folder.display(),
            build.command
        );
    }

    if !output.is_file() {
        bail!(
            "the build command in {}/{SETTINGS_FILE} did not create {}",
            folder.display(),
            build.output.display()
        );
    }
    Ok(output)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_runs_in_the_directory() {
        let folder = tempfile::tempdir().unwrap();
        let args = BTreeMap::from([("VERSION".to_owned(), "v 1".to_owned())]);

        let build = |command: &str| {
            run(
                folder.path(),
                &BuildCommand {
                    command: command.to_owned(),
                    output: "made".into(),
                },
                &args,
            )
        };

        assert!(
            build("true")
                .unwrap_err()
                .to_string()
                .contains("did not create made")
        );
        assert_eq!(
            std::fs::read(build("printf \"$VERSION\" > made").unwrap()).unwrap(),
            b"v 1"
        );

        assert!(
            build("exit 3")
                .unwrap_err()
                .to_string()
                .contains("exit status: 3")
        );
        assert!(
            build("no-such-tool --flag")
                .unwrap_err()
                .to_string()
                .contains("not installed: no-such-tool --flag")
        );
    }

    #[test]
    fn the_command_gets_the_definitions_of_interfaces() {
        let folder = tempfile::tempdir().unwrap();
        let build = BuildCommand {
            command: r#"cat "$MINICLOUD_WIT"/deps/minicloud/*.wit > made"#.to_owned(),
            output: "made".into(),
        };

        let made = run(folder.path(), &build, &BTreeMap::new()).unwrap();
        let text = std::fs::read_to_string(made).unwrap();
        assert!(text.contains("interface lifecycle") && text.contains("world http-service"));
    }
}
