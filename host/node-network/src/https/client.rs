//! What the requests of one connection share.
use std::sync::Arc;

use futures::future::BoxFuture;
use http::HeaderValue;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::https::Proxy;
use crate::https::activity::Activity;
use crate::https::fairness::share::Share;
use crate::https::origin::Origin;

pub(super) struct Client {
    pub proxy: Arc<Proxy>,
    pub origin: Origin,
    /// The address of the origin, formatted once for all requests.
    pub address: HeaderValue,
    pub activity: Activity,
    pub share: Share,
    /// Copies the data of an upgraded connection.
    pub tunnel: Mutex<Option<BoxFuture<'static, ()>>>,
    pub port_closed: CancellationToken,
}
