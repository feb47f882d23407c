//! Checks the settings for monitoring in a request, and turns them into commands.
use http::HeaderMap;
use minicloud_core::command::Command;
use minicloud_core::monitoring::{MonitoringChange, MonitoringCommand, Webhook};
use minicloud_node_monitor::limits::WEBHOOK_TEST_TIMEOUT;
use minicloud_node_monitor::otlp::parse_endpoint;
use minicloud_node_monitor::post::{Poster, parse_url};
use minicloud_node_monitor::webhook::{send, test_message};
use tokio::time::timeout;

use super::super::Context;
use super::super::certificate::store;
use super::super::error::ApiError;

pub(crate) async fn commands(
    api: &Context,
    mut change: MonitoringChange,
    notify: Option<String>,
) -> Result<Vec<Command>, ApiError> {
    let mut commands = Vec::new();

    if let Some(endpoint) = change.otlp_endpoint.as_mut().filter(|url| !url.is_empty()) {
        *endpoint = parse_endpoint(endpoint).map_err(ApiError::invalid)?;
    }
    if let Some(host) = &mut change.dashboard_host {
        *host = host
            .strip_suffix('.')
            .filter(|name| !name.is_empty())
            .unwrap_or(host)
            .to_ascii_lowercase();
    }
    if !change.is_empty() {
        commands.push(MonitoringCommand::Configure(change).into());
    }

    match notify.as_deref() {
        Some("") => commands.push(MonitoringCommand::SetWebhook(None).into()),
        Some(url) => {
            commands.push(MonitoringCommand::SetWebhook(Some(webhook(api, url).await?)).into())
        }
        None => {}
    }
    Ok(commands)
}

/// Sends a test message to a new webhook. Returns a warning if that fails.
pub(crate) async fn try_webhook(api: &Context, url: &str) -> Option<String> {
    let url = parse_url("--notify", url).ok()?;
    let message = test_message(&api.peers.local().cluster().to_string(), api.clock.now());
    let sending = async {
        let poster = Poster::new(&url, HeaderMap::new()).await?;
        let sent = send(&poster, &url, message).await;
        sent.map_err(|failure| failure.reason)
    };

    let late = |_| Err(format!("no answer within {WEBHOOK_TEST_TIMEOUT:?}"));
    let reason = timeout(WEBHOOK_TEST_TIMEOUT, sending)
        .await
        .unwrap_or_else(late)
        .err()?;
    Some(format!(
        "the webhook is set, but its test message has failed: {reason}; check the URL"
    ))
}

async fn webhook(api: &Context, url: &str) -> Result<Webhook, ApiError> {
    let url = parse_url("--notify", url).map_err(ApiError::invalid)?;
    let sealed = store(api)?.seal(url.as_str().as_bytes()).await;
    let sealed = sealed.map_err(|error| ApiError::unavailable(error.to_string()))?;
    Ok(Webhook::new(url.origin().ascii_serialization(), sealed))
}
