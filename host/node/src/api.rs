//! The API of the node: HTTP and JSON on a Unix socket in the data directory, and for users on the port
//! of the nodes. The command line and scripts use it.
//!
//! A handler validates the request, replaces names with ids, proposes a command through `Cluster`,
//! and waits until the state of this node contains the change. Reads are linearizable. A worker
//! does not have the cluster state: it only answers questions about itself, and otherwise names a
//! manager. The description of the API is available at `/openapi.json`.
mod access;
mod archive;
mod automation;
mod backup;
mod certificate;
mod change;
mod checkup;
mod cluster;
mod connect;
mod console;
mod context;
mod dashboard;
mod deployment;
mod error;
mod event;
mod extract;
mod file;
mod forward;
mod image;
mod lines;
mod listener;
mod logs;
mod monitor;
mod network;
mod node;
mod preview;
mod program;
mod public_address;
mod remote;
mod route_ports;
mod service;
mod settings;
mod sign_in;
mod span;
mod sql;
mod sso;
mod stats;
mod task;
mod transfer;
mod upgrade;
pub mod usage;
mod user;
mod volume;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use bytes::Bytes;
use minicloud_client::socket;
use minicloud_client::types::ErrorBody;
use minicloud_core::erased::Erased;
use minicloud_node_registry::limits::IMAGE_BYTES_MAX;
use parking_lot::Mutex;
use tokio::net::UnixListener;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::info;
use utoipa::OpenApi;
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouterExt};
use utoipa_axum::routes;

use crate::limits::{API_BODY_BYTES_MAX, API_DRAIN_MAX, LOGIN_BODY_BYTES_MAX, SIGN_INS_MAX};
use crate::worker::program::Programs;

use access::{Caller, ProvenImages, RefusalPace, Roles, Schemes};
pub(crate) use context::NodeApi;
pub(crate) use dashboard::DashboardService;
pub use dashboard::Page;
use listener::ApiListener;
use monitor::{Monitoring, Port};
pub(crate) use remote::RemoteApi;

/// The API after its socket was opened. See the module.
pub(crate) struct Api {
    listener: UnixListener,
    path: PathBuf,
    router: Router,
    shared: Arc<Shared>,
    port: Option<Port>,
}

impl Api {
    /// Opens the socket in the data directory of the node. Fails if another node listens there.
    pub(crate) async fn bind(api: NodeApi) -> io::Result<Api> {
        let path = socket::path(&api.data_dir);
        let listener = socket::bind(&path).await?;
        info!(socket = %path.display(), "the API is available");

        let (router, description) = described();
        let shared = Arc::new(Shared {
            programs: Programs::of(&api.data_dir),
            monitoring: Erased::new(Monitoring::new(&api)),
            api: Erased::new(api),
            ending: CancellationToken::new(),
            roles: Roles::of_description(&description),
            proven_images: ProvenImages::default(),
            refusal_pace: RefusalPace::default(),
            stranger_pace: RefusalPace::default(),
            logins: tokio::sync::Mutex::default(),
            sign_ins: tokio::sync::Semaphore::new(SIGN_INS_MAX),
        });
        let router = with_layers(router, &description, shared.clone());
        shared.remote.set(Some((shared.clone(), router.clone())));
        let port = match shared.metrics {
            Some(address) => Some(Port::open(&shared, address).await),
            None => None,
        };

        Ok(Api {
            listener,
            path,
            router,
            shared,
            port,
        })
    }

    /// Serves requests until `shutdown` is cancelled. Then open streams end, and other requests get
    /// a short time to finish.
    pub(crate) fn spawn(self, shutdown: CancellationToken) -> JoinHandle<()> {
        crate::spawn(async move {
            let listener = ApiListener::new(self.listener);
            let ending = self.shared.ending.clone();
            let requested = shutdown.clone();
            let stop = async move {
                requested.cancelled().await;
                ending.cancel();
            };
            let service = self.router.into_make_service();
            let serving = axum::serve(listener, service).with_graceful_shutdown(stop);

            let deadline = async {
                shutdown.cancelled().await;
                sleep(API_DRAIN_MAX).await;
            };

            let serving = async {
                tokio::select! {
                    _ = serving => {}
                    () = deadline => {}
                }
            };
            let monitoring = async {
                if let Some(dashboard) = self.shared.remote.dashboard() {
                    monitor::run(self.shared.clone(), self.port, dashboard, shutdown.clone()).await;
                }
            };
            let deploying = shutdown.run_until_cancelled(deployment::run(self.shared.clone()));
            tokio::join!(serving, monitoring, deploying);
            self.shared.remote.set(None);
            let _ = std::fs::remove_file(&self.path);
        })
    }
}

/// What all requests share.
struct Shared {
    api: Erased<NodeApi>,
    monitoring: Erased<Monitoring>,
    programs: Programs,
    /// Cancelled when the API stops, so that streams end.
    ending: CancellationToken,
    roles: Roles,
    proven_images: ProvenImages,
    refusal_pace: RefusalPace,
    stranger_pace: RefusalPace,
    /// Anyone can try to log in, and must not keep the leader busy with reads.
    logins: tokio::sync::Mutex<()>,
    /// The same for the requests to the provider of single sign-on.
    sign_ins: tokio::sync::Semaphore,
}

/// What the handler of one request can use.
struct Context {
    shared: Arc<Shared>,
    caller: Caller,
    /// Why the caller may not make this request.
    refusal: Mutex<Option<String>>,
    /// Why a session of the dashboard gets no files, SQL, secrets and users.
    restriction: Option<&'static str>,
}

impl Context {
    fn new(shared: Arc<Shared>, caller: Caller) -> Context {
        Context {
            shared,
            caller,
            refusal: Mutex::default(),
            restriction: None,
        }
    }
}

impl std::ops::Deref for Shared {
    type Target = NodeApi;

    fn deref(&self) -> &NodeApi {
        &self.api
    }
}

impl std::ops::Deref for Context {
    type Target = Shared;

    fn deref(&self) -> &Shared {
        &self.shared
    }
}

type State = axum::Extension<Arc<Context>>;

fn with_layers(
    router: Router,
    description: &utoipa::openapi::OpenApi,
    shared: Arc<Shared>,
) -> Router {
    let description = description
        .to_json()
        .expect("the description can be written as JSON");
    let description = Bytes::from(description);

    router
        .route(
            "/openapi.json",
            get(async move || ([(CONTENT_TYPE, "application/json")], description.clone())),
        )
        .route_layer(axum::middleware::from_fn_with_state(
            shared,
            access::authorize,
        ))
        .fallback(error::no_such_path)
        .method_not_allowed_fallback(error::no_such_method)
        .layer(DefaultBodyLimit::max(API_BODY_BYTES_MAX))
        .layer(axum::middleware::from_fn(span::in_span))
        // Builds the layers of all routes now. axum would otherwise repeat that for each connection or request.
        .with_state(())
}

#[derive(OpenApi)]
#[openapi(
    info(
        title = "minicloud",
        description = "The API of a node of a minicloud cluster. The node listens on the Unix socket in \
                       its data directory. Ids are strings, and times are in milliseconds since 1970. \
                       Absent keys have their default values."
    ),
    // `ApiError` refers to this schema, but does not add it to the description.
    components(schemas(ErrorBody)),
    modifiers(&Schemes)
)]
struct Description;

/// Returns the paths with their handlers, and their description. Both come from the same list.
fn described() -> (Router, utoipa::openapi::OpenApi) {
    let image_bytes_max = usize::try_from(IMAGE_BYTES_MAX).unwrap_or(usize::MAX);
    OpenApiRouter::with_openapi(Description::openapi())
        .routes(routes!(cluster::version))
        .routes(routes!(cluster::info))
        .routes(routes!(settings::update))
        .routes(routes!(settings::change))
        .routes(routes!(cluster::join_token))
        .routes(routes!(cluster::rotate_join_token))
        .routes(routes!(cluster::leave))
        .routes(routes!(backup::create))
        .routes(routes!(backup::schedule::resume))
        .routes(routes!(
            backup::schedule::get,
            backup::schedule::set,
            backup::schedule::end
        ))
        .routes(routes!(cluster::stop))
        .routes(routes!(node::list))
        .routes(routes!(node::inspect, node::update, node::remove))
        .routes(routes!(node::promote))
        .routes(routes!(node::demote))
        .routes(routes!(task::of_node))
        .routes(routes!(service::list, service::create))
        .routes(routes!(service::scale))
        .routes(routes!(service::declare))
        .routes(routes!(service::check))
        .routes(routes!(service::inspect, service::remove))
        .routes(routes!(service::update))
        .routes(routes!(service::rollback))
        .routes(routes!(
            deployment::list,
            deployment::create,
            deployment::forget
        ))
        .routes(routes!(deployment::rollback))
        .routes(routes!(deployment::cancel))
        .routes(routes!(deployment::differences::list))
        .routes(routes!(preview::list))
        .routes(routes!(preview::deploy))
        .routes(routes!(preview::update))
        .routes(routes!(preview::remove))
        .routes(routes!(preview::settings))
        .routes(routes!(preview::allow))
        .routes(routes!(sql::run))
        .routes(routes!(automation::run))
        .routes(routes!(automation::pause))
        .routes(routes!(automation::resume))
        .routes(routes!(automation::rebalance))
        .routes(routes!(task::of_service))
        .routes(routes!(logs::of_service))
        .routes(routes!(console::attach))
        .routes(routes!(service::watch))
        .routes(routes!(service::usage))
        .routes(routes!(network::list, network::create))
        .routes(routes!(network::inspect, network::remove))
        .routes(routes!(connect::connect))
        .routes(routes!(connect::to_service))
        .routes(routes!(volume::list, volume::create))
        .routes(routes!(volume::inspect, volume::removal::remove))
        .routes(routes!(volume::removal::list))
        .routes(routes!(volume::removal::undelete))
        .routes(routes!(volume::removal::set_external))
        .routes(routes!(volume::copies::update))
        .routes(routes!(volume::copies::recover))
        .routes(routes!(volume::of_service))
        .routes(routes!(volume::verify::verify))
        .routes(routes!(volume::snapshots::list))
        .routes(routes!(volume::snapshots::create))
        .routes(routes!(volume::snapshots::clone))
        .routes(routes!(volume::restore::restore))
        .routes(routes!(volume::backup::set, volume::backup::end))
        .routes(routes!(volume::backup::key))
        .routes(routes!(volume::backup::verify))
        .routes(routes!(volume::files::list))
        .routes(routes!(volume::files::export))
        .routes(routes!(volume::files::import))
        .routes(routes!(volume::download::download))
        .routes(routes!(file::secret::list, file::secret::create))
        .routes(routes!(file::secret::inspect, file::secret::remove))
        .routes(routes!(file::secret::update))
        .routes(routes!(file::secret::declare))
        .routes(routes!(file::secret::find))
        .routes(routes!(file::config::list, file::config::create))
        .routes(routes!(file::config::inspect, file::config::remove))
        .routes(routes!(file::config::update))
        .routes(routes!(file::config::declare))
        .routes(routes!(file::config::find))
        .routes(routes!(certificate::list, certificate::add))
        .routes(routes!(certificate::inspect, certificate::remove))
        .routes(routes!(certificate::authority))
        .routes(routes!(task::list))
        .routes(routes!(stats::stats))
        .routes(routes!(event::events))
        .routes(routes!(task::inspect))
        .routes(
            routes!(image::list, image::upload::import, image::remove)
                .layer(DefaultBodyLimit::max(image_bytes_max)),
        )
        .routes(routes!(image::upload::patch).layer(DefaultBodyLimit::max(image_bytes_max)))
        .routes(routes!(image::upload::signature))
        .routes(routes!(image::inspect))
        .routes(routes!(image::tag))
        .routes(routes!(image::prune))
        .routes(routes!(transfer::pull))
        .routes(routes!(transfer::push))
        .routes(routes!(user::list, user::create))
        .routes(routes!(user::update))
        .routes(routes!(user::remove))
        .routes(routes!(user::own))
        .routes(routes!(user::stacks::conflicts))
        .routes(routes!(user::stacks::accept))
        .routes(routes!(user::stacks::assign))
        .routes(routes!(user::login).layer(DefaultBodyLimit::max(LOGIN_BODY_BYTES_MAX)))
        .routes(routes!(user::audit))
        .routes(routes!(sso::show))
        .routes(routes!(sso::set_provider, sso::remove_provider))
        .routes(routes!(sso::put_rule, sso::remove_rule))
        .routes(routes!(sso::revoke))
        .routes(routes!(program::progress, program::begin, program::abort))
        .routes(routes!(checkup::run))
        .routes(routes!(monitor::overview::overview))
        .routes(routes!(monitor::overview::tasks))
        .routes(routes!(monitor::overview::history))
        .routes(routes!(monitor::why::problems))
        .routes(routes!(monitor::why::why))
        .routes(routes!(monitor::why::forecast))
        .routes(routes!(monitor::tap::tap))
        .routes(routes!(monitor::profile::profile))
        .routes(routes!(dashboard::session::offer))
        .routes(routes!(dashboard::connect))
        .split_for_parts()
}
