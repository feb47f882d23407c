//! Ignores the network `egress` in requests. Version 0.2 had such a network, which carried no
//! traffic, and old scripts still name it.
use minicloud_client::types::{CreateService, UpdateService};
use minicloud_core::state::{ClusterState, EGRESS};

const WARNING: &str = "ignoring the network 'egress', which does not exist; use --egress to set what tasks can reach outside the cluster";

/// Removes the network from the request, and returns a warning if it was there.
pub fn ignore_in_create(state: &ClusterState, request: &mut CreateService) -> Option<String> {
    let warning = ignore(state, &mut request.networks)?;
    request.aliases.remove(EGRESS);
    Some(warning)
}

/// See [`ignore_in_create`].
pub fn ignore_in_update(state: &ClusterState, request: &mut UpdateService) -> Option<String> {
    let added = ignore(state, &mut request.networks_add);
    let removed = ignore(state, &mut request.networks_rm);
    added.or(removed)
}

/// A network that a user has created with this name is not ignored.
fn ignore(state: &ClusterState, names: &mut Vec<String>) -> Option<String> {
    if !names.iter().any(|name| name == EGRESS) || state.find_network(EGRESS).is_ok() {
        return None;
    }
    names.retain(|name| name != EGRESS);
    Some(WARNING.to_owned())
}
