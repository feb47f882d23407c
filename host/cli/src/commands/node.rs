//! `node`: lists and changes the nodes of the cluster.
mod add;
mod drain;
mod inspect;

use anyhow::bail;
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::NodeSummary;
use minicloud_core::command::NodeChange;
use minicloud_core::state::{Availability, NodeStatus};

use crate::flags::names::each;
use crate::flags::parse::{self, KeyValue};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::capitalised;
use crate::format::tasks::TaskListing;
use crate::terminal::output::{say, warn};

#[derive(Subcommand)]
pub(super) enum Node {
    /// Install minicloud on a server over SSH, and add it to the cluster
    Add(add::Add),
    /// Demote one or more managers to workers
    Demote(Names),
    /// Show detailed information on one or more nodes
    Inspect(inspect::Inspect),
    /// List nodes
    #[command(alias = "list")]
    Ls(Ls),
    /// Promote one or more workers to managers
    Promote(Names),
    /// List the tasks of one or more nodes [default: this node]
    Ps(Ps),
    /// Remove one or more nodes from the cluster; they must be down
    #[command(alias = "remove")]
    Rm(Rm),
    /// Update the availability and the labels of a node
    Update(Update),
}

#[derive(Args, Debug)]
pub(super) struct Names {
    /// IDs or hostnames
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
}

#[derive(Args, Debug)]
pub(super) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
}

#[derive(Args, Debug)]
pub(super) struct Ps {
    #[command(flatten)]
    listing: TaskListing,
    /// IDs or hostnames; 'self' is this node
    #[arg(value_name = "NODE", default_value = "self")]
    nodes: Vec<String>,
}

#[derive(Args, Debug)]
pub(super) struct Rm {
    /// Remove a node even if it is not down
    #[arg(short, long)]
    force: bool,
    /// IDs or hostnames
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud node update --availability drain node2
  minicloud node update --label-add disk=ssd node2

Services can use a label in a constraint: --constraint node.labels.disk==ssd")]
pub(super) struct Update {
    /// active: the node gets tasks; pause: it gets no new tasks; drain: its tasks move to other
    /// nodes
    #[arg(long, value_name = "STATE", value_parser = parse::availability())]
    availability: Option<Availability>,
    /// Add or update a label
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label_add: Vec<KeyValue>,
    /// Remove a label
    #[arg(long, value_name = "KEY")]
    label_rm: Vec<String>,
    /// Exit immediately instead of waiting for the node to drain
    #[arg(short, long)]
    detach: bool,
    /// ID or hostname; 'self' is this node
    node: String,
}

impl Node {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Node::Add(add) => add.run(client).await,
            Node::Demote(names) => names.demote(client).await,
            Node::Inspect(inspect) => inspect.run(client).await,
            Node::Ls(ls) => ls.run(client).await,
            Node::Promote(names) => names.promote(client).await,
            Node::Ps(ps) => ps.run(client).await,
            Node::Rm(rm) => rm.run(client).await,
            Node::Update(update) => update.run(client).await,
        }
    }
}

impl Names {
    async fn promote(self, client: &Client) -> anyhow::Result<()> {
        each(&self.nodes, async |node| {
            warn(&client.promote_node(node).await?.warnings);
            say!("Node {node} is now a manager.");
            Ok(())
        })
        .await
    }

    async fn demote(self, client: &Client) -> anyhow::Result<()> {
        each(&self.nodes, async |node| {
            warn(&client.demote_node(node).await?.warnings);
            say!("Node {node} is now a worker.");
            Ok(())
        })
        .await
    }
}

impl Ls {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let detail = async |node: &NodeSummary| client.node(&node.id.to_string()).await.ok();
        self.listing.print_with(client.nodes().await?, detail).await
    }
}

impl Ps {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        self.listing.check()?;

        let mut tasks = Vec::new();
        let outcome = each(&self.nodes, async |node| {
            tasks.extend(client.node_tasks(node).await?);
            Ok(())
        })
        .await;

        if outcome.is_ok() || !tasks.is_empty() {
            self.listing.print(tasks)?;
        }
        outcome
    }
}

impl Rm {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        each(&self.nodes, async |node| {
            warn(&client.remove_node(node, self.force).await?.warnings);
            say!("{node}");
            Ok(())
        })
        .await
    }
}

impl Update {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        if self.availability.is_none() && self.label_add.is_empty() && self.label_rm.is_empty() {
            bail!("nothing to update: use --availability, --label-add or --label-rm");
        }

        let change = NodeChange {
            availability: self.availability,
            role: None,
            labels_add: self
                .label_add
                .into_iter()
                .map(|label| (label.key, label.value))
                .collect(),
            labels_remove: self.label_rm,
        };

        warn(&client.update_node(&self.node, &change).await?.warnings);
        say!("{}", self.node);

        if self.availability == Some(Availability::Drain) && !self.detach {
            drain::wait(client, &self.node).await?;
        }
        Ok(())
    }
}

impl Listed for NodeSummary {
    const COLUMNS: &'static [&'static str] = &[
        "ID",
        "HOSTNAME",
        "STATUS",
        "AVAILABILITY",
        "MANAGER STATUS",
        "ADDRESS",
    ];
    const FILTERS: &'static [&'static str] = &["id", "name", "role"];

    fn cells(&self) -> Vec<String> {
        let mark = if self.is_self { " *" } else { "" };
        let manager = self
            .manager_status
            .map_or_else(String::new, |status| status.to_string());
        vec![
            format!("{}{mark}", self.id),
            self.hostname.clone(),
            capitalised(status_text(self.status)),
            capitalised(availability_text(self.availability)),
            manager,
            self.address.to_string(),
        ]
    }

    fn handle(&self) -> String {
        self.id.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "id" => self.id.to_string() == value,
            "name" => self.hostname.starts_with(value),
            _ => self.role.to_string() == value,
        }
    }
}

fn status_text(status: NodeStatus) -> &'static str {
    match status {
        NodeStatus::Unknown => "unknown",
        NodeStatus::Ready => "ready",
        NodeStatus::Down => "down",
    }
}

fn availability_text(availability: Availability) -> &'static str {
    match availability {
        Availability::Active => "active",
        Availability::Pause => "pause",
        Availability::Drain => "drain",
    }
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::ManagerStatus;
    use minicloud_core::id::NodeId;
    use minicloud_core::state::Role;

    use super::*;
    use crate::format::render::table;

    #[test]
    fn the_table_is_like_that_of_docker() {
        let first = NodeSummary {
            id: NodeId(1),
            hostname: "node1".into(),
            is_self: true,
            status: NodeStatus::Ready,
            availability: Availability::Active,
            role: Role::Manager,
            manager_status: Some(ManagerStatus::Leader),
            address: "127.0.0.1:2377".parse().unwrap(),
        };
        let second = NodeSummary {
            id: NodeId(12),
            hostname: "node2".into(),
            is_self: false,
            status: NodeStatus::Down,
            availability: Availability::Drain,
            role: Role::Worker,
            manager_status: None,
            address: "127.0.0.2:2377".parse().unwrap(),
        };

        let expected = "\
ID     HOSTNAME   STATUS   AVAILABILITY   MANAGER STATUS   ADDRESS
n1 *   node1      Ready    Active         Leader           127.0.0.1:2377
n12    node2      Down     Drain                           127.0.0.2:2377";
        assert_eq!(
            table(NodeSummary::COLUMNS, vec![first.cells(), second.cells()]),
            expected
        );
        assert!(
            second.fits("role", "worker")
                && !second.fits("id", "n1")
                && second.fits("name", "node")
        );
    }
}
