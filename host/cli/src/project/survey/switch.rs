//! Stops a change in which a running service would begin or cease to follow its Dockerfile, or lose its command.
//!
//! Its folder, command and port would change although nobody has asked for that, for example after an upgrade.
use minicloud_build::Plan;
use minicloud_client::Client;
use minicloud_compose::{DOCKERFILE_LABEL, Loaded, Project, Service};
use minicloud_core::image_sections::FILES_FOLDER;

use super::Survey;

/// The label of a service whose command runs. Version 0.4 stored a command too, but only passed it as arguments.
const COMMAND_LABEL: &str = "minicloud.command";

/// Removes a command that the plan ignores, and labels a service whose command runs.
pub fn fit_command(loaded: &mut Loaded, service: &mut Service, plan: &Plan) -> anyhow::Result<()> {
    let has_command =
        !service.args.is_empty() || loaded.program_keys(&service.key)?.entrypoint.is_some();
    if plan.ignores_command() {
        service.args.clear();
        loaded.remove_key(&service.key, "command");
        loaded.remove_key(&service.key, "entrypoint");
    } else if has_command && plan.has_programs() {
        service
            .labels
            .insert(COMMAND_LABEL.to_owned(), "runs".to_owned());
    }
    Ok(())
}

pub async fn check(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    survey: &mut Survey<'_>,
) -> anyhow::Result<()> {
    if survey.plans.is_empty() {
        return Ok(());
    }

    let running = client.services().await?;
    for service in &project.services {
        let old = running.iter().find(|old| old.name == service.name);
        let (Some(old), Some(plan)) = (old, survey.plans.get(&service.key)) else {
            continue;
        };
        let findings = survey.findings.entry(service.key.clone()).or_default();
        if plan.ignores_command() && old.labels.contains_key(COMMAND_LABEL) {
            findings.obstacle(
                "it runs its command, and would now run without it: remove what is in the way, or remove 'command' and 'entrypoint'",
            );
        }
        if loaded
            .program_keys(&service.key)?
            .follows_dockerfile
            .is_some()
        {
            continue;
        }

        let change = match (old.labels.get(DOCKERFILE_LABEL), plan.following()) {
            (None, Some(new)) if plan.has_programs() => {
                let old_port = client.service(&old.name).await?.spec.task.http_port;
                let ports = Vec::from_iter(new.ports.iter().map(u16::to_string)).join(", ");
                format!(
                    "it runs without {}, and would now follow it (folder: {FILES_FOLDER} -> {}; command: the application that the build \
                     has found -> {}; port: {old_port} -> {old_port} and {}): in x-minicloud, set 'dockerfile: true' to follow it, or \
                     'dockerfile: false' to keep the service as it is",
                    new.file,
                    new.folder,
                    new.command.join(" "),
                    if ports.is_empty() {
                        "that of the command"
                    } else {
                        &ports
                    },
                )
            }
            (Some(file), None) => format!(
                "it follows {file}, and would now run without it: remove what is in the way, or set 'dockerfile: false' in x-minicloud"
            ),
            _ => continue,
        };
        findings.obstacle(change);
    }
    Ok(())
}
