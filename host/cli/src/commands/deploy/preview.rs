//! `deploy --preview`: builds a branch, hands it to the cluster as a preview, and reports until it answers.

mod request;

use anyhow::{Context, anyhow, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{
    DeployPreview, DeploymentQuery, DeploymentSummary, ErrorKind, PreviewQuery, PreviewSummary,
};
use minicloud_core::preview::PreviewState;

use super::Deploy;
use crate::flags::parse;
use crate::format::choice::TextOrJson;
use crate::format::render::print_json;
use crate::project::deployment::{self, TURNS_MAX, follow, persist};
use crate::project::preview::next;
use crate::rollout::ports;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::{say, shown, warn};

#[derive(Args, Debug)]
#[command(next_help_heading = "Previews")]
pub(super) struct PreviewFlags {
    /// Deploy a preview with this name, such as pr-42, instead of the stack; it reads compose.preview.yml and
    /// .env.preview
    #[arg(long, value_name = "NAME", conflicts_with_all = ["dry_run", "no_snapshot"])]
    pub preview: Option<String>,
    /// Clone the volumes of the stack for the preview, unless it has their data already
    #[arg(long, requires = "preview")]
    with_data: bool,
    /// Discard the data of the preview; one that has had the data of the stack gets it again
    #[arg(long, requires = "preview")]
    reset_data: bool,
    /// Remove the preview this long after its last deployment [default: 7d]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms, requires = "preview")]
    expires: Option<u64>,
    /// Output format for a preview [default: text]
    #[arg(long, value_enum, requires = "preview")]
    format: Option<TextOrJson>,
}

impl Deploy {
    pub(super) async fn deploy_preview(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let settings = client.preview_settings().await?;
        let (origin, request, mut left_out) = self
            .preview_request(client, name, settings.domain())
            .await?;
        let started = start(client, &origin, &request).await?;

        left_out.extend(started.left_out.iter().cloned());
        for line in &left_out {
            eprintln!("left out: {}", shown(line));
        }
        warn(&started.warnings);

        let is_json = self.preview.format == Some(TextOrJson::Json);
        let mut open = tokio::select! {
            open = until_open(client, started.clone(), is_json) => open?,
            () = interrupted() => return Err(Interrupted::preview().into()),
        };
        (open.left_out, open.warnings) = (left_out, started.warnings);
        if is_json {
            return print_json(&open);
        }

        for address in &open.addresses {
            say!("Service {}  {}", address.service, address.url);
        }
        match &open.link {
            Some(link) => say!("Link to share  {link}"),
            None => warn(&[
                "the preview has no address; give a service x-routes in compose.preview.yml"
                    .to_owned(),
            ]),
        }
        say!("Deployed {}", open.stack);
        Ok(())
    }
}

/// Waits while the preview is busy with an earlier command.
async fn start(
    client: &Client,
    origin: &str,
    request: &DeployPreview,
) -> anyhow::Result<PreviewSummary> {
    let stack = format!("{origin}-{}", request.name);
    let mut turns = TURNS_MAX;
    loop {
        turns -= 1;
        match persist(async || client.deploy_preview(origin, request).await).await {
            Err(error) if error.kind() == Some(ErrorKind::Stale) && turns > 0 => {}
            started => return started.map_err(|error| deployment::not_started(error, &stack)),
        }

        let all = client
            .previews(&PreviewQuery {
                stack: Some(origin.to_owned()),
                ..PreviewQuery::default()
            })
            .await?;
        let mut last = all.into_iter().find(|preview| preview.stack == stack);
        while let Some(busy) =
            last.filter(|last| !matches!(last.state, PreviewState::Open | PreviewState::Closed))
        {
            eprintln!("Waiting for {stack}, which is {}", busy.state);
            last = next(client, &busy).await?;
        }
        deployment::wait_for_turn(client, &stack).await?;
    }
}

async fn until_open(
    client: &Client,
    mut preview: PreviewSummary,
    is_json: bool,
) -> anyhow::Result<PreviewSummary> {
    let (stack, id, resets) = (
        preview.stack.clone(),
        preview.deployment,
        preview.state != PreviewState::Open,
    );
    let gone = || format!("the preview {stack} was removed meanwhile");
    while !matches!(preview.state, PreviewState::Open | PreviewState::Closed) {
        let now = next(client, &preview)
            .await
            .context("the cluster completes the preview; see 'minicloud preview ls'")?;
        preview = now
            .filter(|now| now.state != PreviewState::Removing)
            .with_context(gone)?;
    }

    if let Some(failure) = preview
        .failure
        .as_ref()
        .filter(|_| preview.state == PreviewState::Closed)
    {
        if let Some((task, _)) = &failure.task {
            failure
                .log
                .iter()
                .for_each(|line| eprintln!("{task} | {line}"));
        }
        return Err(
            anyhow!(failure.causes.join(": ")).context(format!("the preview {stack} stays closed"))
        );
    }
    for clone in preview.clones.iter().filter(|_| resets && !is_json) {
        let scrubbed = if clone.is_scrubbed {
            ", and scrubbed"
        } else {
            ""
        };
        say!(
            "Volume {}  cloned from {}{scrubbed}",
            clone.target,
            clone.source
        );
    }

    let query = DeploymentQuery {
        id: Some(id),
        ..DeploymentQuery::default()
    };
    let Some(branch) = persist(async || client.deployments(&stack, &query).await)
        .await?
        .pop()
    else {
        bail!("another command has replaced or removed the preview {stack} meanwhile");
    };
    let show = |old: &DeploymentSummary, new: &DeploymentSummary| {
        // Standard output is for the JSON, so only a failure is news.
        let mut seen = if is_json { new.clone() } else { old.clone() };
        seen.failure.clone_from(&old.failure);
        follow::show(&seen, new)
    };
    follow::check(&follow::until_end(client, branch, show).await?)?;

    let mut problems = std::collections::BTreeSet::new();
    for address in &preview.addresses {
        problems.extend(route_problems(client, &address.service).await);
    }
    warn(&Vec::from_iter(problems));

    let query = PreviewQuery {
        id: Some(preview.id),
        ..PreviewQuery::default()
    };
    persist(async || client.previews(&query).await)
        .await?
        .pop()
        .with_context(gone)
}

/// The preview is complete either way, so an error here is only a warning.
async fn route_problems(client: &Client, service: &str) -> Vec<String> {
    match ports::wait_for_routes(client, service).await {
        Ok(detail) => detail.route_warnings,
        Err(error) => vec![format!("cannot check the routes of {service}: {error:#}")],
    }
}
