//! Streams the events of the cluster. Each manager creates them from its own state, so a change of
//! the leader does not end a stream.
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use bytes::Bytes;
use minicloud_client::types::{EventLine, EventQuery};
use minicloud_core::event::{Event, Subject};
use minicloud_core::id::Index;
use minicloud_core::time::Timestamp;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_consensus::events::{Begin, Read, Reader};
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::Context;
use super::error::ApiError;
use super::extract::Params;
use super::{State, lines};

#[utoipa::path(
    get,
    path = "/v1/events",
    security(("user" = ["viewer"])),
    tag = "cluster",
    summary = "Stream the events of the cluster",
    params(EventQuery),
    responses(
        (
            status = 200,
            body = EventLine,
            content_type = "application/x-ndjson",
            description = "One JSON value per line"
        ),
        ApiError
    )
)]
pub(super) async fn events(
    api: State,
    Params(query): Params<EventQuery>,
) -> Result<Response, ApiError> {
    let cluster = api.cluster()?;
    let filter = Filter::new(&query)?;
    let begin = match (query.from_index, query.since_ms) {
        (Some(index), _) => Begin::Index(Index(index)),
        (None, Some(since)) => Begin::Time(Timestamp(since)),
        (None, None) => Begin::Now,
    };
    let reader = cluster.events().reader(begin);
    let time_left = query
        .until_ms
        .map(|until| Timestamp(until).since(api.clock.now()));

    Ok(lines::response(move |sender| {
        send_events(cluster, reader, filter, time_left, sender, api.0)
    }))
}

/// Sends events until the time is over, the client disconnects, or this node stops or is no longer
/// a manager.
async fn send_events(
    cluster: Cluster,
    mut reader: Reader,
    filter: Filter,
    time_left: Option<Duration>,
    sender: mpsc::Sender<Bytes>,
    api: Arc<Context>,
) {
    let ending = &api.ending;
    let time_over = async {
        match time_left {
            Some(time_left) => sleep(time_left).await,
            None => std::future::pending().await,
        }
    };
    tokio::pin!(time_over);

    loop {
        let read = tokio::select! {
            // Available events are sent even if the time is already over.
            biased;
            read = reader.next() => read,
            () = sender.closed() => return,
            () = ending.cancelled() => return,
            () = cluster.ended() => return,
            () = &mut time_over => return,
        };

        let line = match read {
            Some(Read::Event(event)) if !filter.matches(&event) || !api.may_see(&event) => continue,
            Some(Read::Event(event)) => lines::line(&*event),
            Some(Read::Missed(missed)) => lines::line(&EventLine::Missed { missed }),
            None => return,
        };
        tokio::select! {
            sent = sender.send(line) => if sent.is_err() { return },
            () = ending.cancelled() => return,
            () = cluster.ended() => return,
        }
    }
}

/// Selects events. An empty list matches every event.
#[derive(Debug)]
struct Filter {
    since: Timestamp,
    until: Timestamp,
    types: Vec<Subject>,
    actions: Vec<String>,
    services: Vec<String>,
    nodes: Vec<String>,
}

impl Filter {
    fn new(query: &EventQuery) -> Result<Filter, ApiError> {
        let mut types = Vec::new();
        for name in split(&query.types) {
            types.push(parse_type(&name)?);
        }
        Ok(Filter {
            since: Timestamp(query.since_ms.unwrap_or(0)),
            until: Timestamp(query.until_ms.unwrap_or(u64::MAX)),
            types,
            actions: split(&query.actions),
            services: split(&query.services),
            nodes: split(&query.nodes),
        })
    }

    fn matches(&self, event: &Event) -> bool {
        let is_selected = |selected: &[String], name: Option<&str>| {
            selected.is_empty() || name.is_some_and(|name| selected.iter().any(|one| one == name))
        };
        (self.since..=self.until).contains(&event.at_ms)
            && (self.types.is_empty() || self.types.contains(&event.subject))
            && is_selected(&self.actions, Some(&event.action))
            && is_selected(&self.services, event.service.as_deref())
            && is_selected(&self.nodes, event.node.as_deref())
    }
}

fn parse_type(name: &str) -> Result<Subject, ApiError> {
    let known = Subject::ALL
        .into_iter()
        .find(|subject| subject.to_string() == name);
    known.ok_or_else(|| {
        let all = Subject::ALL.map(|subject| subject.to_string());
        ApiError::invalid(format!(
            "invalid event type '{name}': use one of {}",
            all.join(", ")
        ))
    })
}

/// Splits a list at its commas.
fn split(text: &str) -> Vec<String> {
    text.split(',')
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}
