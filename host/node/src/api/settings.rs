//! The requests that change the settings of the cluster.
use axum::Json;
use minicloud_client::types::{Changed, UpdateCluster, UpdateSettings};
use minicloud_core::automation::AutomationCommand;
use minicloud_core::certificate::CertificateChange;
use minicloud_core::command::Command;
use minicloud_core::copies::CopiesCommand;
use minicloud_core::id::Index;
use minicloud_core::preview::PreviewCommand;
use minicloud_core::spec::RouteClientsChange;
use minicloud_service_spec::authorities::check_authorities;

use super::State;
use super::certificate::check_acme;
use super::error::ApiError;
use super::extract::Body;
use super::monitor;
use super::route_ports::warnings_after;

#[utoipa::path(
    post,
    path = "/v1/update",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Change the settings of the cluster",
    request_body = UpdateCluster,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn update(
    api: State,
    Body(request): Body<UpdateCluster>,
) -> Result<Json<Changed>, ApiError> {
    change(api, Body(request.into())).await
}

#[utoipa::path(
    post,
    path = "/v1/settings",
    security(("user" = ["administrator"])),
    operation_id = "change_settings",
    tag = "cluster",
    summary = "Change the settings of the cluster, including those for the clients of routes, for volumes and for monitoring",
    request_body = UpdateSettings,
    responses((status = 200, body = Changed), ApiError)
)]
pub(super) async fn change(
    api: State,
    Body(mut request): Body<UpdateSettings>,
) -> Result<Json<Changed>, ApiError> {
    request.egress = check_authorities(&request.egress)?;
    check_acme(&mut request.acme)?;

    let changes_routes = !request.https.is_empty()
        || !request.route_clients.is_empty()
        || request.monitoring.dashboard_host.is_some();
    let mut commands = Vec::new();
    if !request.egress.is_empty() {
        commands.push(Command::UpdateEgress(request.egress));
    }
    if !request.https.is_empty() {
        commands.push(Command::UpdateHttps(request.https));
    }
    let mut warnings = Vec::new();
    if !request.route_clients.is_empty() {
        warnings = client_warnings(&request.route_clients);
        commands.push(Command::UpdateRouteClients(request.route_clients));
    }
    if !request.volumes.is_empty() {
        commands.push(Command::ChangeCopies(CopiesCommand::SetDefaults(
            request.volumes,
        )));
    }
    if !request.acme.is_empty() {
        commands.push(CertificateChange::Configure(request.acme).into());
    }
    if request.rebalance.is_some() || request.rebalance_after_ms.is_some() {
        commands.push(Command::Automate(AutomationCommand::Rebalance {
            is_automatic: request.rebalance,
            delay_ms: request.rebalance_after_ms,
        }));
    }

    if let Some(domain) = &request.preview_domain {
        let domain = domain
            .trim_start_matches("*.")
            .trim_end_matches('.')
            .to_ascii_lowercase();
        commands.push(PreviewCommand::SetDomain(domain).into());
    }
    commands.extend(
        monitor::settings::commands(&api, request.monitoring, request.notify.clone()).await?,
    );

    // If one setting is invalid, none changes. The URL of a webhook can have created the key for secrets.
    api.read().await?.rehearse(&commands)?;
    let mut index = Index::default();
    for command in commands {
        index = api.change(command).await?.index;
    }

    if let Some(url) = &request.notify {
        warnings.extend(monitor::settings::try_webhook(&api, url).await);
    }
    if changes_routes {
        warnings.extend(warnings_after(&api, &api.cluster()?.state(), index).await);
    }
    Ok(Json(Changed { index, warnings }))
}

fn client_warnings(change: &RouteClientsChange) -> Vec<String> {
    let mut warnings = Vec::new();
    let ranges = change.trusted_proxies.iter().chain(&change.proxy_protocol);
    if let Some(range) = ranges.flatten().find(|range| range.is_everything()) {
        warnings.push(format!(
            "with {range}, everyone who reaches a node can claim any address; name only your proxies, or use a firewall"
        ));
    }
    warnings
}
