//! Applies the rules of a route to a request: its addresses, its passwords and its redirect.
pub(super) mod forwarded;
pub(super) mod gate;
pub(super) mod passwords;

use std::net::IpAddr;

use http::{HeaderMap, Response};
use minicloud_core::spec::RouteRules;
use minicloud_net::monitor::Cause;

use crate::https::client::Client;
use crate::https::refusal::Refusal;
use crate::https::response::body::Content;
use crate::https::response::own::redirect;
use crate::https::target::Target;

/// Returns the response of the node, or `None` if the request goes on to a task.
pub(super) async fn apply(
    rules: &RouteRules,
    client: &Client,
    visitor: IpAddr,
    target: &Target,
    headers: &HeaderMap,
) -> Result<Option<Response<Content>>, Refusal> {
    // The address of a task is virtual, and could be taken for one in a private network.
    let is_unlisted_task = client.origin.is_task() && !rules.allow.is_empty();
    if is_unlisted_task || !rules.admits(visitor) {
        return Err(Refusal::NotAllowed);
    }

    if !rules.users.is_empty() {
        let passwords = &client.proxy.passwords;
        let checked = passwords.check(&rules.users, headers, visitor).await;
        if let Err(Refusal::TooManyRequests(_)) = checked {
            client.proxy.count_refusal(Cause::RateLimit, &target.host);
        }
        checked?;
    }

    let Some(host) = &rules.redirect else {
        return Ok(None);
    };
    let url = target.https_url_at(host, *client.proxy.ports.lock());
    redirect(url).map(Some)
}
