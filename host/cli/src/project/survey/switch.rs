//! Stops a change in which a running service would begin or cease to follow its Dockerfile.
//!
//! Its folder, command and port would change although nobody has asked for that, for example after an upgrade.
use minicloud_client::Client;
use minicloud_compose::{DOCKERFILE_LABEL, Loaded, Project};
use minicloud_core::image_sections::FILES_FOLDER;

use super::Survey;

pub(super) async fn check(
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
        if loaded.compose.services[&service.key]
            .value
            .minicloud
            .dockerfile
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
                "it follows {file}, and would now run without it: restore that file, or set 'dockerfile: false' in x-minicloud"
            ),
            _ => continue,
        };
        findings.obstacle(change);
    }
    Ok(())
}
