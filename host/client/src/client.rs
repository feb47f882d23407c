//! The client of the API, with one typed method per endpoint. The command line and the tests use
//! it.
//!
//! Each call opens its own connection. The connection of a streaming call stays open until the
//! stream is dropped.
mod automation;
mod call;
mod deployments;
mod download;
mod error;
mod files;
mod images;
mod lines;
mod monitoring;
mod operation;
mod previews;
mod sso;
mod volumes;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hyper::Method;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use minicloud_core::command::NodeChange;
use minicloud_core::state::Role;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

use crate::remote::Connector;
use crate::socket;
use crate::types::*;

pub use call::UPGRADE_PROTOCOL;
pub use download::{Download, ERROR_TRAILER};
pub use error::ClientError;
pub use lines::Lines;

/// A raw stream to an address in a network of the cluster.
pub type NetworkStream = TokioIo<Upgraded>;

/// Sends requests to the node that listens on `socket`, or to a remote cluster.
#[derive(Clone, Debug)]
pub struct Client {
    socket: PathBuf,
    remote: Option<Arc<dyn Connector>>,
}

type Result<T> = std::result::Result<T, ClientError>;

impl Client {
    /// Creates a client for the node that listens on `socket`.
    ///
    /// Returns [`ClientError::NotRunning`] if no process listens there.
    pub async fn connect(socket: &Path) -> Result<Client> {
        socket::connect(socket)
            .await
            .map_err(|error| ClientError::connecting(socket, error))?;

        Ok(Client {
            socket: socket.to_owned(),
            remote: None,
        })
    }

    /// Creates a client for a cluster on other machines. `folder` takes the place of the data directory.
    pub fn remote(connector: impl Connector + 'static, folder: &Path) -> Client {
        Client {
            socket: socket::path(folder),
            remote: Some(Arc::new(connector)),
        }
    }

    pub fn is_remote(&self) -> bool {
        self.remote.is_some()
    }

    /// Creates a client for the node whose data directory is `data_dir`. See [`Client::connect`].
    pub async fn connect_data_dir(data_dir: &Path) -> Result<Client> {
        Client::connect(&socket::path(data_dir)).await
    }

    /// Returns the directory that contains the socket, which is the data directory of the node.
    pub fn data_dir(&self) -> &Path {
        self.socket.parent().unwrap_or(&self.socket)
    }

    pub async fn version(&self) -> Result<Version> {
        self.get("/v1/version").await
    }

    pub async fn info(&self) -> Result<Info> {
        self.get("/v1/info").await
    }

    pub async fn join_token(&self, role: Role) -> Result<JoinToken> {
        self.get(&format!("/v1/join-token/{role}")).await
    }

    pub async fn rotate_join_token(&self, role: Role) -> Result<JoinToken> {
        self.send(Method::POST, &format!("/v1/join-token/{role}/rotate"), &())
            .await
    }

    pub async fn update_settings(&self, change: &UpdateSettings) -> Result<Changed> {
        self.send(Method::POST, "/v1/settings", change).await
    }

    /// Makes the node leave the cluster and stop.
    pub async fn leave(&self, force: bool) -> Result<Left> {
        self.send(Method::POST, &format!("/v1/leave?force={force}"), &())
            .await
    }

    /// Stops the node gracefully. The call returns before the node has stopped.
    pub async fn stop(&self) -> Result<()> {
        self.send(Method::POST, "/v1/stop", &()).await
    }

    /// Creates a backup. The result is a tar archive, which is not encrypted.
    pub async fn create_backup(&self, request: &CreateBackup) -> Result<Download> {
        self.send_for_bytes("/v1/backup", request).await
    }

    pub async fn nodes(&self) -> Result<Vec<NodeSummary>> {
        self.get("/v1/nodes").await
    }

    /// `node` is an id, a hostname that only one node has, or `self`.
    pub async fn node(&self, node: &str) -> Result<NodeDetail> {
        self.get(&format!("/v1/nodes/{}", segment(node))).await
    }

    pub async fn update_node(&self, node: &str, change: &NodeChange) -> Result<Changed> {
        self.send(
            Method::PATCH,
            &format!("/v1/nodes/{}", segment(node)),
            change,
        )
        .await
    }

    pub async fn remove_node(&self, node: &str, force: bool) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/nodes/{}?force={force}", segment(node)),
            &(),
        )
        .await
    }

    pub async fn promote_node(&self, node: &str) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/nodes/{}/promote", segment(node)),
            &(),
        )
        .await
    }

    pub async fn demote_node(&self, node: &str) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/nodes/{}/demote", segment(node)),
            &(),
        )
        .await
    }

    pub async fn node_tasks(&self, node: &str) -> Result<Vec<TaskSummary>> {
        self.get(&format!("/v1/nodes/{}/tasks", segment(node)))
            .await
    }

    pub async fn services(&self) -> Result<Vec<ServiceSummary>> {
        self.get("/v1/services").await
    }

    pub async fn create_service(&self, service: &CreateService) -> Result<Created> {
        self.send(Method::POST, "/v1/services", service).await
    }

    /// Creates the service, or updates it if it differs from the description.
    pub async fn declare_service(&self, service: &CreateService) -> Result<Declared> {
        self.send(Method::POST, "/v1/services/declare", service)
            .await
    }

    /// Checks whether the service could be created, without creating it. Its networks, secrets and
    /// configs do not have to exist yet.
    pub async fn check_service(&self, service: &CreateService) -> Result<Checked> {
        self.send(Method::POST, "/v1/services/check", service).await
    }

    pub async fn service(&self, service: &str) -> Result<ServiceDetail> {
        self.get(&format!("/v1/services/{}", segment(service)))
            .await
    }

    pub async fn update_service(&self, service: &str, update: &UpdateService) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/services/{}/update", segment(service)),
            update,
        )
        .await
    }

    pub async fn rollback_service(
        &self,
        service: &str,
        rollback: &RollbackService,
    ) -> Result<Changed> {
        self.send(
            Method::POST,
            &format!("/v1/services/{}/rollback", segment(service)),
            rollback,
        )
        .await
    }

    pub async fn remove_service(&self, service: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/services/{}", segment(service)),
            &(),
        )
        .await
    }

    /// Sets the replicas of all given services. If one of them is rejected, none changes.
    pub async fn scale_services(&self, services: &ScaleServices) -> Result<Changed> {
        self.send(Method::POST, "/v1/services/scale", services)
            .await
    }

    pub async fn service_tasks(&self, service: &str) -> Result<Vec<TaskSummary>> {
        self.get(&format!("/v1/services/{}/tasks", segment(service)))
            .await
    }

    /// `service` is the name or id of a service or of a task.
    pub async fn service_logs(&self, service: &str, query: &LogQuery) -> Result<Lines<LogLine>> {
        self.stream(&with_query(
            &format!("/v1/services/{}/logs", segment(service)),
            query,
        )?)
        .await
    }

    /// Streams the progress of a service: one line per change. The stream ends when the service has
    /// converged, was removed, or cannot converge without a new request, for example because its
    /// update is paused.
    pub async fn watch_service(&self, service: &str) -> Result<Lines<Progress>> {
        self.stream(&format!("/v1/services/{}/watch", segment(service)))
            .await
    }

    pub async fn service_usage(&self, service: &str) -> Result<ServiceUsage> {
        self.get(&format!("/v1/services/{}/usage", segment(service)))
            .await
    }

    /// Returns the resource usage of the services and tasks in `names`. If `names` is empty,
    /// returns the usage of all running tasks and all nodes.
    pub async fn stats(&self, names: &[String]) -> Result<Stats> {
        let query = StatsQuery {
            of: names.join(","),
        };
        self.get(&with_query("/v1/stats", &query)?).await
    }

    /// Streams events. The stream ends at the time that the query names, or when the node stops or
    /// is no longer a manager.
    pub async fn events(&self, query: &EventQuery) -> Result<Lines<EventLine>> {
        self.stream(&with_query("/v1/events", query)?).await
    }

    pub async fn networks(&self) -> Result<Vec<NetworkSummary>> {
        self.get("/v1/networks").await
    }

    pub async fn create_network(&self, network: &CreateNetwork) -> Result<Created> {
        self.send(Method::POST, "/v1/networks", network).await
    }

    pub async fn network(&self, network: &str) -> Result<NetworkDetail> {
        self.get(&format!("/v1/networks/{}", segment(network)))
            .await
    }

    pub async fn remove_network(&self, network: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/networks/{}", segment(network)),
            &(),
        )
        .await
    }

    /// Opens a raw stream to `host:port`, as a task on that network would. `minicloud proxy` uses
    /// it.
    pub async fn connect_on_network(
        &self,
        network: &str,
        host: &str,
        port: u16,
    ) -> Result<NetworkStream> {
        let port = port.to_string();
        let query = [("host", host), ("port", port.as_str())];
        self.upgrade(&with_query(
            &format!("/v1/networks/{}/connect", segment(network)),
            &query,
        )?)
        .await
    }

    /// Opens a raw stream to the HTTP port of a task of a service.
    pub async fn connect_to_service(&self, service: &str) -> Result<NetworkStream> {
        self.upgrade(&format!("/v1/services/{}/connect", segment(service)))
            .await
    }

    /// Attaches to the task of a service with a console. The stream carries the messages of
    /// [`crate::console`].
    pub async fn attach_console(&self, service: &str) -> Result<NetworkStream> {
        self.upgrade(&format!("/v1/services/{}/console", segment(service)))
            .await
    }

    pub async fn certificates(&self) -> Result<Vec<CertificateDetail>> {
        self.get("/v1/certificates").await
    }

    pub async fn add_certificate(&self, certificate: &AddCertificate) -> Result<Created> {
        self.send(Method::POST, "/v1/certificates", certificate)
            .await
    }

    pub async fn certificate(&self, name: &str) -> Result<CertificateDetail> {
        self.get(&format!("/v1/certificates/{}", segment(name)))
            .await
    }

    pub async fn remove_certificate(&self, name: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/certificates/{}", segment(name)),
            &(),
        )
        .await
    }

    /// Returns the root of the local authority. The first call may create it.
    pub async fn local_authority(&self) -> Result<CertificateDetail> {
        self.send(Method::POST, "/v1/local-authority", &()).await
    }

    pub async fn tasks(&self) -> Result<Vec<TaskSummary>> {
        self.get("/v1/tasks").await
    }

    pub async fn task(&self, task: &str) -> Result<TaskSummary> {
        self.get(&format!("/v1/tasks/{}", segment(task))).await
    }
}

/// Adds `query` to `path` as its query string.
fn with_query(path: &str, query: &impl Serialize) -> Result<String> {
    let query = serde_urlencoded::to_string(query).map_err(error::broken)?;
    Ok(format!("{path}?{query}"))
}

/// The characters that [`segment`] escapes: all except the unreserved ones of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Escapes `text`, so that it is a single segment of a path.
fn segment(text: &str) -> String {
    match text {
        // These two would otherwise mean the current or the parent directory.
        "." => "%2E".to_owned(),
        ".." => "%2E%2E".to_owned(),
        _ => utf8_percent_encode(text, ESCAPED).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_is_a_single_segment() {
        assert_eq!(segment("rng"), "rng");
        assert_eq!(segment("a/b?c&d é"), "a%2Fb%3Fc%26d%20%C3%A9");
        assert_eq!(segment(".."), "%2E%2E");
    }
}
