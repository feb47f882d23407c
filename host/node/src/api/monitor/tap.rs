//! `minicloud tap`: streams the requests to a service from all nodes. Any node can answer for its routes.
use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use bytes::Bytes;
use futures::future::join_all;
use minicloud_client::types::{TapLine, TappedRequest};
use minicloud_core::id::{Index, NodeId, ServiceId};
use minicloud_core::state::{ClusterState, NodeStatus, Object};
use minicloud_core::time::Timestamp;
use minicloud_net::monitor::RequestRecord;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::{BoxStream, frame};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::super::error::ApiError;
use super::super::task::node_name;
use super::super::{Context, State, lines};
use crate::limits::TAP_RECONNECT_INTERVAL;
use crate::manager::monitor::Question;
use crate::worker::monitor::Tapped;

/// One running `tap`.
struct Tap {
    api: Arc<Context>,
    cluster: Cluster,
    service: ServiceId,
    batches: mpsc::Sender<(NodeId, Tapped)>,
    /// The reader of each node, or `None` if the user knows that it has failed.
    readers: BTreeMap<NodeId, Option<AbortOnDropHandle<()>>>,
}

/// The names of the tasks by their addresses, for the state with this index.
#[derive(Default)]
struct Callers(Index, HashMap<IpAddr, String>);

#[utoipa::path(
    get,
    path = "/v1/services/{service}/tap",
    security(("user" = ["deployer"])),
    tag = "monitoring",
    summary = "Stream the requests to a service",
    params(("service" = String, Path, description = "Name or id")),
    responses(
        (status = 200, body = TapLine, content_type = "application/x-ndjson", description = "One JSON value per line"),
        ApiError
    )
)]
pub(crate) async fn tap(api: State, Path(name): Path<String>) -> Result<Response, ApiError> {
    let state = api.read().await?;
    let service = state.find_service(&name)?;
    api.check_owns(&state, Object::service(service))?;

    let (batches, received) = mpsc::channel(1);
    let mut tap = Tap {
        cluster: api.cluster()?,
        api: api.0,
        service: service.id,
        batches,
        readers: BTreeMap::new(),
    };

    // Each request after the start of the response is shown.
    let warnings = tap.connect().await;
    Ok(lines::response(move |sender| async move {
        let (ending, cluster) = (tap.api.ending.clone(), tap.cluster.clone());
        tokio::select! {
            _ = tap.run(warnings, received, &sender) => {}
            () = sender.closed() => {}
            () = ending.cancelled() => {}
            () = cluster.ended() => {}
        }
    }))
}

impl Tap {
    /// Returns when the service is removed, or the client has left.
    async fn run(
        mut self,
        mut due: Vec<TapLine>,
        mut batches: mpsc::Receiver<(NodeId, Tapped)>,
        sender: &mpsc::Sender<Bytes>,
    ) -> Option<()> {
        let (mut reconnect, mut callers) = (interval(TAP_RECONNECT_INTERVAL), Callers::default());
        reconnect.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            for line in due {
                sender.send(lines::line(&line)).await.ok()?;
            }
            self.cluster.state().services.get(&self.service)?;

            due = tokio::select! {
                _ = reconnect.tick() => self.connect().await,
                Some((node, tapped)) = batches.recv() => callers.lines(&self.cluster.state(), node, tapped),
            };
        }
    }

    /// Connects to the nodes without a reader. Returns a warning for each one that has newly failed.
    async fn connect(&mut self) -> Vec<TapLine> {
        let state = self.cluster.state();
        let has_reader =
            |id| matches!(self.readers.get(id), Some(Some(reader)) if !reader.is_finished());
        let nodes = state
            .nodes
            .values()
            .filter(|node| node.status != NodeStatus::Down && !has_reader(&node.id));
        let nodes = Vec::from_iter(nodes.map(|node| node.id));
        let opened = join_all(nodes.iter().map(|node| self.open(*node))).await;

        let mut warnings = Vec::new();
        for (node, opened) in nodes.into_iter().zip(opened) {
            match opened {
                Ok(stream) => {
                    let reader = crate::spawn(read(node, stream, self.batches.clone()));
                    self.readers
                        .insert(node, Some(AbortOnDropHandle::new(reader)));
                }
                Err(_) if matches!(self.readers.insert(node, None), Some(None)) => {}
                Err(error) => {
                    let name = node_name(&state, Some(node)).unwrap_or_default();
                    warnings.push(TapLine::Warning(format!(
                        "the requests on node {name} are missing: {error}"
                    )));
                }
            }
        }
        warnings
    }

    async fn open(&self, node: NodeId) -> io::Result<BoxStream> {
        let asker = &self.api.monitoring.monitor.asker;
        let mut stream = asker.ask(node, &Question::Tap(self.service)).await?;
        let accepted: Result<(), String> =
            timeout(QUERY_TIMEOUT, frame::expect(&mut stream)).await??;
        accepted.map(|()| stream).map_err(io::Error::other)
    }
}

async fn read(node: NodeId, mut stream: BoxStream, batches: mpsc::Sender<(NodeId, Tapped)>) {
    while let Ok(tapped) = frame::expect(&mut stream).await
        && batches.send((node, tapped)).await.is_ok()
    {}
}

impl Callers {
    fn lines(&mut self, state: &ClusterState, node: NodeId, tapped: Tapped) -> Vec<TapLine> {
        if self.0 != state.index && !tapped.records.is_empty() {
            let tasks = state.tasks.values().filter(|task| task.occupies_node());
            let named = tasks.flat_map(|task| {
                task.addresses
                    .values()
                    .map(|ip| ((*ip).into(), state.task_name(task)))
            });
            *self = Callers(state.index, named.collect());
        }

        let requests = tapped
            .records
            .iter()
            .map(|record| TapLine::Request(self.request(state, node, record)));
        requests
            .chain((tapped.missed > 0).then_some(TapLine::Missed(tapped.missed)))
            .collect()
    }

    fn request(&self, state: &ClusterState, node: NodeId, record: &RequestRecord) -> TappedRequest {
        let caller = record
            .client
            .map(|ip| self.1.get(&ip).cloned().unwrap_or_else(|| ip.to_string()));
        let is_http = !record.method.is_empty();
        TappedRequest {
            at_ms: Timestamp(record.began_us / 1_000),
            caller: caller.unwrap_or_default(),
            task: record
                .task
                .and_then(|id| Some(state.task_name(state.tasks.get(&id)?))),
            node: node_name(state, Some(node)).unwrap_or_default(),
            method: is_http.then(|| record.method.clone()),
            path: is_http.then(|| record.path.clone()),
            status: record.status,
            duration_us: record.duration_us,
        }
    }
}
