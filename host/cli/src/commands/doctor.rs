//! `doctor`: checks what commonly goes wrong. Without a node, it checks whether this machine could run one.
#[cfg(has_node)]
mod without_node;

use std::net::Ipv4Addr;

use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{Finding, Severity, compare_clocks};
use minicloud_core::time::Timestamp;
use minicloud_node_transport::quic::check_path;

use crate::flags::address::Machine;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{milliseconds_now, one_line};
use crate::format::template::{Column, Field, Row};
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::remote;

const HERE: &str = "this machine";
const VERSION: &str = env!("CARGO_PKG_VERSION");

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud doctor               check all nodes, or this machine
  minicloud doctor 203.0.113.7   also check the network to that node

The exit code is 1 if there is a problem. Warnings do not count.")]
pub(super) struct Doctor {
    #[command(flatten)]
    listing: ListFlags,
    /// Also check UDP from this machine to the node at this address
    #[arg(value_name = "ADDR")]
    node: Option<String>,
}

impl Doctor {
    pub(super) async fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let other = self
            .node
            .map(|node| Machine::REAL.remote(&node))
            .transpose()?;
        let folder = remote::chosen().is_none().then(|| choice.for_running());
        let mut findings = match folder.transpose()? {
            #[cfg(has_node)]
            Some(folder) if without_node::has_no_running_node(&folder).await => {
                without_node::check(&folder)
            }
            _ => of_cluster(&connect::client(choice).await?).await?,
        };

        if let Some(address) = other {
            findings.push(
                match check_path(Ipv4Addr::UNSPECIFIED.into(), address).await {
                    Ok(()) => Finding::new(
                        "network",
                        Severity::Ok,
                        format!("large UDP packets reach {address}"),
                    ),
                    Err(problem) => Finding::new("network", Severity::Problem, problem),
                },
            );
        }
        for finding in findings
            .iter_mut()
            .filter(|finding| finding.node.is_empty())
        {
            HERE.clone_into(&mut finding.node);
        }

        let is_problem = |finding: &&Finding| finding.severity == Severity::Problem;
        let problems = findings.iter().filter(is_problem).count();
        self.listing.print(findings)?;
        match problems {
            0 => Ok(()),
            1 => anyhow::bail!("there is 1 problem"),
            _ => anyhow::bail!("there are {problems} problems"),
        }
    }
}

async fn of_cluster(client: &Client) -> anyhow::Result<Vec<Finding>> {
    let checkup = client.checkup().await?;
    let (mut findings, version) = (checkup.findings, checkup.version);
    if client.is_remote() {
        findings.push(compare_clocks(
            Timestamp(milliseconds_now()),
            checkup.now_ms,
            "the cluster",
        ));
    }

    findings.push(if version == VERSION {
        Finding::new("version", Severity::Ok, version)
    } else {
        let message = format!(
            "this command has {VERSION}, and the node runs {version}; upgrade the older one"
        );
        Finding::new("version", Severity::Warning, message)
    });
    Ok(findings)
}

impl Listed for Finding {
    const COLUMNS: &'static [&'static str] = &["NODE", "CHECK", "RESULT", "DETAIL"];
    const FILTERS: &'static [&'static str] = &["node", "check", "result"];

    fn cells(&self) -> Vec<String> {
        let cells = [
            &self.node,
            &self.check,
            &self.severity.to_string(),
            &self.message,
        ];
        cells.map(|cell| one_line(cell)).into()
    }

    fn handle(&self) -> String {
        self.check.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "node" => self.node == value,
            "check" => self.check == value,
            _ => self.severity.to_string() == value,
        }
    }
}

impl Row for Finding {
    const FIELDS: &'static [Column<Self>] = &[
        ("Node", "NODE", |row| Field::text(&row.node)),
        ("Check", "CHECK", |row| Field::text(&row.check)),
        ("Result", "RESULT", |row| Field::text(row.severity)),
        ("Detail", "DETAIL", |row| Field::text(&row.message)),
    ];
}
