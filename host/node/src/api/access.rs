//! Decides who has sent a request, and whether the endpoint is open to this caller.
//!
//! Three checks keep a deployer within its stacks:
//!
//! 1. Here: the role. Each endpoint names it in its description, and one that names none is for
//!    administrators.
//! 2. `Context::try_change`: each command, with `Grants::check` of the core.
//! 3. The handlers that return contents, such as logs and files: `Context::check_owns`.
//!
//! A user is looked up with a linearizable read for each request, so a change counts at once on all managers.
mod audit;
mod images;
mod old_client;
mod redact;
mod roles;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use minicloud_client::remote::{MANAGERS_HEADER, PUBLIC_ADDRESSES_HEADER, TRY_ANOTHER_HEADER};
use minicloud_core::access::{Grants, ObjectKind, User};
use minicloud_core::id::NodeId;
use minicloud_core::spec::Labels;
use minicloud_core::state::{ClusterState, Object, Role, Volume};
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::users::UserCertificate;
use tokio::sync::watch;

use super::error::ApiError;
use super::{Context, Shared, dashboard, forward};

pub(super) use audit::RefusalPace;
pub(super) use images::ProvenImages;
pub(super) use roles::{Roles, Schemes};

/// How a request has arrived. One from the socket of the node has no such extension.
#[derive(Clone)]
pub(super) enum Origin {
    Network {
        address: SocketAddr,
        /// `None` unless the client has a genuine certificate.
        certificate: Option<UserCertificate>,
        /// Gets the user as the first request has found it.
        first_seen: watch::Sender<Option<Arc<User>>>,
    },
    Worker(NodeId),
    /// The dashboard has checked its session.
    Session {
        /// `None` for the owner of a manager.
        user: Option<Arc<User>>,
        address: SocketAddr,
        restriction: Option<&'static str>,
    },
}

pub(super) enum Caller {
    /// Whoever can open the socket owns the node.
    Local,
    /// The socket of a worker, which passes the request on.
    Worker(NodeId),
    User(Arc<User>, SocketAddr),
    /// A client on the network that is not logged in. It has a name if its login has expired or was revoked.
    Stranger(SocketAddr, Option<String>),
}

/// The middleware of all endpoints. It gives the handler its [`Context`].
pub(super) async fn authorize(
    State(shared): State<Arc<Shared>>,
    path: MatchedPath,
    mut request: Request,
    next: Next,
) -> Response {
    if let Err(error) = old_client::check(request.method(), request.headers()) {
        discard(request.into_body());
        return error.into_response();
    }

    let need = shared.roles.of(request.method(), path.as_str());
    let origin = request.extensions_mut().remove::<Origin>();
    if origin.is_none() && need.is_open_to_workers && shared.cluster.get().is_none() {
        return forward::to_manager(&shared, StreamKind::Api, request).await;
    }

    let (of_session, restriction) = match origin {
        Some(Origin::Session { restriction, .. }) => (
            dashboard::endpoints::check(request.method(), path.as_str(), restriction),
            restriction,
        ),
        _ => (Ok(()), None),
    };

    let caller = match identify(&shared, origin).await {
        Ok(caller) => caller,
        Err(error) => {
            discard(request.into_body());
            return ([(TRY_ANOTHER_HEADER, "true")], error).into_response();
        }
    };
    let context = Arc::new(Context {
        restriction,
        ..Context::new(shared, caller)
    });
    let asked = format!("{} {}", request.method(), request.uri().path());

    let checked = of_session.and_then(|()| need.check(&context.caller));
    let mut response = match checked {
        Ok(()) => {
            request.extensions_mut().insert(context.clone());
            next.run(request).await
        }
        Err(reason) => {
            discard(request.into_body());
            context.refuse(reason).into_response()
        }
    };

    let refusal = context.refusal.lock().take();
    if let Some(reason) = refusal.filter(|_| !response.status().is_success()) {
        *response.status_mut() = StatusCode::FORBIDDEN;
        context.record_refusal(&asked, reason).await;
    } else if let Some(managers) = context.managers(&response) {
        response.headers_mut().insert(MANAGERS_HEADER, managers);
        if let Some(cluster) = context.cluster.get() {
            let public = super::public_address::header(&cluster.state());
            response
                .headers_mut()
                .insert(PUBLIC_ADDRESSES_HEADER, public);
        }
    }
    response
}

/// Fails if this node cannot know the current users.
async fn identify(shared: &Shared, origin: Option<Origin>) -> Result<Caller, ApiError> {
    let (address, certificate, first_seen) = match origin {
        None => return Ok(Caller::Local),
        Some(Origin::Worker(node)) => return Ok(Caller::Worker(node)),
        Some(Origin::Session { user, address, .. }) => {
            return Ok(user.map_or(Caller::Local, |user| Caller::User(user, address)));
        }
        Some(Origin::Network {
            address,
            certificate,
            first_seen,
        }) => (address, certificate, first_seen),
    };

    let Some(certificate) = certificate else {
        return Ok(Caller::Stranger(address, None));
    };

    let (state, now) = (shared.read().await?, shared.clock.now());
    let is_valid =
        |user: &&Arc<User>| user.generation == certificate.generation && !user.has_expired(now);
    let known = state.users.get(&certificate.user);
    let Some(user) = known.filter(is_valid) else {
        return Ok(Caller::Stranger(
            address,
            known.map(|user| user.name.clone()),
        ));
    };

    first_seen.send_if_modified(|seen| seen.is_none() && seen.replace(user.clone()).is_none());
    Ok(Caller::User(user.clone(), address))
}

/// A client that is still sending would get a broken pipe instead of the error.
fn discard(mut body: Body) {
    crate::spawn(async move { while let Some(Ok(_)) = body.frame().await {} });
}

impl Context {
    pub(super) fn user(&self) -> Option<&Arc<User>> {
        match &self.caller {
            Caller::User(user, _) => Some(user),
            _ => None,
        }
    }

    /// Returns the grants of a user who is no administrator.
    pub(super) fn limits(&self) -> Option<&Grants> {
        let grants = self.user().map(|user| &user.grants);
        grants.filter(|grants| !grants.is_administrator())
    }

    /// The object must be from this state.
    pub(super) fn owns(&self, state: &ClusterState, object: Object) -> bool {
        self.limits()
            .is_none_or(|grants| grants.owns_object(state, object))
    }

    pub(super) fn check_owns(&self, state: &ClusterState, object: Object) -> Result<(), ApiError> {
        self.check(|grants| grants.check_object(state, object))
    }

    /// Checks the object with this name, or one that would be created with these labels.
    pub(super) fn check_name(
        &self,
        state: &ClusterState,
        kind: ObjectKind,
        name: &str,
        labels: &Labels,
    ) -> Result<(), ApiError> {
        self.check(|grants| grants.check_name(state, kind, name, labels))
    }

    /// The state of this manager, which is at least as new as the request of a user. On a worker, it is empty.
    fn local_state(&self) -> ClusterState {
        let cluster = self.cluster.get();
        cluster.map(|cluster| cluster.state()).unwrap_or_default()
    }

    /// Applies a check to a user who is no administrator.
    pub(super) fn check(
        &self,
        check: impl FnOnce(&Grants) -> Result<(), String>,
    ) -> Result<(), ApiError> {
        let checked = self.limits().map_or(Ok(()), check);
        checked.map_err(|reason| self.refuse(reason))
    }

    /// Checks that the caller may read and write the data of a volume. A worker gets no data that it lacks.
    pub(super) fn check_data_of(
        &self,
        state: &ClusterState,
        volume: &Volume,
    ) -> Result<(), ApiError> {
        let name = &volume.spec.name;
        if let Caller::Worker(worker) = self.caller
            && !volume
                .roles()
                .is_some_and(|set| set.holders().any(|node| node == worker))
        {
            return Err(self.refuse(format!(
                "this worker holds no copy of '{name}'; run this on a manager, or log in with 'minicloud login'"
            )));
        }
        self.check_owns(state, Object::volume(volume))
    }

    /// Returns the error for a request that the caller may not make. It ends up in the audit log.
    pub(super) fn refuse(&self, reason: String) -> ApiError {
        *self.refusal.lock() = Some(reason.clone());
        ApiError::invalid(reason)
    }

    /// For clients on the network, which fail over to them.
    fn managers(&self, response: &Response) -> Option<HeaderValue> {
        let has_logged_in =
            matches!(self.caller, Caller::Stranger(..)) && response.status().is_success();
        if self.user().is_none() && !has_logged_in {
            return None;
        }
        HeaderValue::from_str(&addresses_of_managers(&self.cluster.get()?.state())).ok()
    }
}

fn addresses_of_managers(state: &ClusterState) -> String {
    let managers = state.nodes.values();
    let managers = managers.filter(|node| node.role == Role::Manager);
    Vec::from_iter(managers.map(|node| node.address.to_string())).join(",")
}
