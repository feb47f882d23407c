//! `minicloud events`: prints the events of the cluster.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use minicloud_client::types::{ErrorKind, EventLine, EventQuery};
use minicloud_client::{Client, ClientError};
use minicloud_core::event::{Event, Subject};
use minicloud_core::id::Index;
use minicloud_core::time::Timestamp;
use tokio::time::{Instant, sleep};

use crate::flags::parse::{self, Since};
use crate::format::choice::Format;
use crate::format::list::{Filter, check, filter};
use crate::format::render::{iso_time, milliseconds_now, one_line};
use crate::format::template;
use crate::terminal::output::{check_open, say, warn};

const FILTERS: &[&str] = &["type", "event", "service", "node"];
/// How long to try to reconnect after the node has ended the stream.
const RECONNECT_MAX: Duration = Duration::from_secs(60);
const RECONNECT_DELAY: Duration = Duration::from_millis(500);
/// Width of the column with the actions, in characters. Those of deployments can be longer.
const ACTION_WIDTH: usize = 18;

#[derive(Args, Debug)]
#[command(
    after_help = "Event types: cluster, node, service, task, network, volume, secret, config,
certificate.
Each manager keeps the last 8192 events since it was started.

Examples:
  minicloud events                           show new events until Ctrl-C
  minicloud events --since 10m --until 0s    show those of the last ten minutes
  minicloud events --filter type=task --filter service=worker
  minicloud events --filter event=failed --filter event=down --format json"
)]
pub(super) struct Events {
    /// Show events since a time: 10m (ago) or 2026-01-31T14:00:00Z
    #[arg(long, value_name = "TIME", value_parser = parse::since)]
    since: Option<Since>,
    /// Show events until a time, in the format of --since
    #[arg(long, value_name = "TIME", value_parser = parse::since)]
    until: Option<Since>,
    /// Show only matching events: type=, event=, service= or node=; can be repeated
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = filter)]
    filter: Vec<Filter>,
    /// Output format: table, json for one object on each line, or a Go template such as '{{.Type}}'
    #[arg(long, default_value = "table", hide_possible_values = true)]
    format: Format,
}

impl Events {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        check(&self.filter, FILTERS)?;
        let mut query = self.query(milliseconds_now());
        let mut printer = Printer {
            style: Style::new(&self.format)?,
            last: None,
            was_connected: false,
        };
        let started_ms = milliseconds_now();
        let mut lost_at: Option<Instant> = None;

        loop {
            match printer.follow(client, &query, &mut lost_at).await? {
                End::Done => return Ok(()),
                // Retrying does not help: the query is invalid, or the node is a worker now.
                End::Rejected(error) => return Err(error.into()),
                End::Failed(error) if !printer.was_connected => return Err(error.into()),
                End::Failed(_) | End::Closed => {}
            }

            let lost_at = *lost_at.get_or_insert_with(|| {
                warn(&["lost the connection to the node; reconnecting".to_owned()]);
                Instant::now()
            });
            if lost_at.elapsed() > RECONNECT_MAX {
                bail!(
                    "the node has not answered for {} s; see 'minicloud info'",
                    RECONNECT_MAX.as_secs()
                );
            }

            // Continue at the last event, because more events can have the same index. The printer
            // skips those that it has already printed.
            query.from_index = printer.last.map(|(index, _)| index.0);
            query.since_ms = query.since_ms.or(Some(started_ms));
            sleep(RECONNECT_DELAY).await;
        }
    }

    fn query(&self, now_ms: u64) -> EventQuery {
        let mut values: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for filter in &self.filter {
            values.entry(&filter.key).or_default().push(&filter.value);
        }
        let joined = |key: &str| {
            values
                .get(key)
                .map(|values| values.join(","))
                .unwrap_or_default()
        };

        EventQuery {
            since_ms: self.since.map(|since| since.at_ms(now_ms)),
            until_ms: self.until.map(|until| until.at_ms(now_ms)),
            from_index: None,
            types: joined("type"),
            actions: joined("event"),
            services: joined("service"),
            nodes: joined("node"),
        }
    }
}

/// Why a stream of events has ended.
enum End {
    /// The time given with `--until` is over.
    Done,
    /// The node rejected the query.
    Rejected(ClientError),
    Failed(ClientError),
    /// The node closed the stream.
    Closed,
}

/// How to print an event.
enum Style {
    Text,
    Json,
    Template(Box<template::Printer>),
}

impl Style {
    /// Fails for a wrong template, so that the user does not wait for the first event to see that.
    fn new(format: &Format) -> anyhow::Result<Style> {
        let template = match format {
            Format::Table => return Ok(Style::Text),
            Format::Json => return Ok(Style::Json),
            Format::Template(template) => template,
        };

        let sample = Event {
            index: Index(0),
            number: 0,
            at_ms: Timestamp(0),
            subject: Subject::Cluster,
            action: "".into(),
            id: String::new(),
            name: String::new(),
            service: None,
            node: None,
            detail: String::new(),
        };
        Ok(Style::Template(Box::new(template.printer(&sample)?)))
    }
}

/// Prints events, and skips those that it has already printed.
struct Printer {
    style: Style,
    /// Log index and number of the last event that was printed.
    last: Option<(Index, u32)>,
    /// Whether the node has answered at least once.
    was_connected: bool,
}

impl Printer {
    /// Prints events until the stream ends. Clears `lost_at` once the node has answered.
    async fn follow(
        &mut self,
        client: &Client,
        query: &EventQuery,
        lost_at: &mut Option<Instant>,
    ) -> anyhow::Result<End> {
        let mut lines = match client.events(query).await {
            Ok(lines) => lines,
            Err(error) => {
                let is_rejected = matches!(
                    error,
                    ClientError::Api {
                        kind: ErrorKind::Invalid | ErrorKind::Unavailable,
                        ..
                    }
                );
                return Ok(if is_rejected {
                    End::Rejected(error)
                } else {
                    End::Failed(error)
                });
            }
        };
        *lost_at = None;
        self.was_connected = true;

        while let Some(line) = lines.next().await {
            match line {
                Ok(line) => self.print(&line)?,
                Err(error) => return Ok(End::Failed(error)),
            }
        }

        let is_done = query
            .until_ms
            .is_some_and(|until| until <= milliseconds_now());
        Ok(if is_done { End::Done } else { End::Closed })
    }

    fn print(&mut self, line: &EventLine) -> anyhow::Result<()> {
        if let EventLine::Event(event) = line {
            let position = (event.index, event.number);
            if self.last.is_some_and(|last| position <= last) {
                return Ok(());
            }
            self.last = Some(position);
        }

        match (&mut self.style, line) {
            (Style::Json, line) => say!("{}", serde_json::to_string(line)?),
            (Style::Text, EventLine::Event(event)) => say!("{}", text(event)),
            (Style::Text, EventLine::Missed { missed }) => say!("{}", skipped(*missed)),
            (Style::Template(template), EventLine::Event(event)) => {
                template.print(std::slice::from_ref(event))?;
            }
            (Style::Template(_), EventLine::Missed { missed }) => warn(&[skipped(*missed)]),
        }
        Ok(check_open()?)
    }
}

fn skipped(count: u64) -> String {
    format!("{count} events were skipped, because they arrived faster than they could be read")
}

/// `2026-01-31T14:00:00.000Z  task     running            worker.3 on node2`
fn text(event: &Event) -> String {
    let time = iso_time(event.at_ms.0);
    let mut text = format!(
        "{time}  {:8} {:ACTION_WIDTH$} {}",
        event.subject, event.action, event.name
    );

    let names_its_node = matches!(event.subject, Subject::Node | Subject::Cluster);
    if let Some(node) = &event.node
        && !names_its_node
    {
        text.push_str(&format!(" on {node}"));
    }
    if !event.detail.is_empty() {
        text.push_str(&format!(": {}", event.detail));
    }
    one_line(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(index: u64, number: u32) -> Event {
        Event {
            index: Index(index),
            number,
            at_ms: Timestamp(86_400_005),
            subject: Subject::Task,
            action: "failed".into(),
            id: "t".into(),
            name: "worker.3".into(),
            service: Some("worker".into()),
            node: Some("node2".into()),
            detail: "trap: unreachable\n  at 0".into(),
        }
    }

    #[test]
    fn an_event_is_one_line() {
        assert_eq!(
            text(&event(1, 0)),
            "1970-01-02T00:00:00.005Z  task     failed             worker.3 on node2: trap: unreachable   at 0"
        );

        let node = Event {
            subject: Subject::Node,
            action: "down".into(),
            name: "node2".into(),
            detail: String::new(),
            ..event(1, 0)
        };
        assert_eq!(
            text(&node),
            "1970-01-02T00:00:00.005Z  node     down               node2"
        );
    }

    #[test]
    fn events_are_printed_once_after_a_reconnect() {
        let mut printer = Printer {
            style: Style::Json,
            last: Some((Index(5), 1)),
            was_connected: true,
        };
        for (index, number, is_new) in [
            (4, 7, false),
            (5, 0, false),
            (5, 1, false),
            (5, 2, true),
            (6, 0, true),
        ] {
            let before = printer.last;
            printer
                .print(&EventLine::Event(event(index, number)))
                .unwrap();
            assert_eq!(printer.last != before, is_new, "{index} {number}");
        }
    }

    #[test]
    fn values_of_the_same_filter_are_joined() {
        let events = Events {
            since: Some(Since::Ago(1_000)),
            until: None,
            filter: ["type=task", "type=node", "service=web"]
                .iter()
                .map(|text| filter(text).unwrap())
                .collect(),
            format: Format::Table,
        };
        let query = events.query(5_000);
        assert_eq!(
            (
                query.since_ms,
                query.types.as_str(),
                query.services.as_str()
            ),
            (Some(4_000), "task,node", "web")
        );
    }
}
