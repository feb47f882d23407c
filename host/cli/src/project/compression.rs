//! Lets a project whose routes compress run on a cluster before version 0.5. Its responses are only larger there.
use minicloud_client::ClientError;
use minicloud_client::types::CreateService;
use minicloud_core::spec::RouteRules;

/// Removes the option from the request if the cluster has refused it. Returns a warning then.
pub(super) fn leave_out_if_refused<T>(
    request: &mut CreateService,
    answer: &Result<T, ClientError>,
) -> Option<String> {
    let option = RouteRules::COMPRESS;
    let is_refused =
        matches!(answer, Err(ClientError::Api { message, .. }) if message.contains(option));
    if !is_refused || !request.routes.iter().any(|route| route.rules.compress) {
        return None;
    }

    for route in &mut request.routes {
        route.rules.compress = false;
    }
    Some(format!(
        "responses are not compressed, because {option} needs version 0.5 on all nodes; upgrade them, and deploy again"
    ))
}
