//! Passes the requests for the host name of the dashboard to the node itself, instead of a task.
use std::net::IpAddr;

use bytes::Bytes;
use futures::future::BoxFuture;
use http::request::Parts;
use http::{Request, Response};
use http_body_util::{BodyExt, Limited};

use crate::https::Proxy;
use crate::https::bodies::upload::Upload;
use crate::https::refusal::Refusal;
use crate::https::response::body::{Content, DashboardBody};
use crate::https::target::Target;
use crate::limits::DASHBOARD_BODY_BYTES_MAX;

/// Answers the request of the client with this address.
pub type Dashboard = Box<
    dyn Fn(Request<Bytes>, IpAddr) -> BoxFuture<'static, Response<DashboardBody>> + Send + Sync,
>;

pub(in crate::https) async fn answer(
    proxy: &Proxy,
    client: IpAddr,
    target: Target,
    mut head: Parts,
    body: Upload,
) -> Result<Response<Content>, Refusal> {
    let dashboard = proxy.dashboard.get().ok_or(Refusal::NoTask)?;
    let body = Limited::new(body, DASHBOARD_BODY_BYTES_MAX).collect().await;
    let body = body.map_err(|_| Refusal::BodyTooLarge)?.to_bytes();

    (head.uri, head.version) = (target.path.into(), Default::default());
    let response = dashboard(Request::from_parts(head, body), client).await;
    Ok(response.map(Content::Dashboard))
}
