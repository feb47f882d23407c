//! `doctor`: checks what commonly goes wrong. Without a node, it checks whether this machine could run one.
use std::io;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::path::Path;

use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{Finding, Severity};
use minicloud_core::time::Timestamp;
use minicloud_node::worker::checkup::{compare_clocks, machine};
use minicloud_node_transport::quic::check_path;

use crate::flags::address::{Machine, NODE_PORT};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{milliseconds_now, one_line};
use crate::format::template::{Column, Field, Row};
use crate::local_node::connect::{self, holds_node};
use crate::local_node::data_dir::Choice;
use crate::remote;

const HERE: &str = "this machine";
const VERSION: &str = env!("CARGO_PKG_VERSION");

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud doctor               check all nodes, or this machine
  minicloud doctor 203.0.113.7   also check the network to that node

The exit code is 1 if there is a problem. Warnings do not count.")]
pub struct Doctor {
    #[command(flatten)]
    listing: ListFlags,
    /// Also check UDP from this machine to the node at this address
    #[arg(value_name = "ADDR")]
    node: Option<String>,
}

impl Doctor {
    pub async fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let other = self
            .node
            .map(|node| Machine::REAL.remote(&node))
            .transpose()?;
        let folder = remote::chosen().is_none().then(|| choice.for_running());
        let mut findings = match folder.transpose()? {
            Some(folder) if has_no_running_node(&folder).await => without_node(&folder),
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

async fn has_no_running_node(folder: &Path) -> bool {
    let connected = Client::connect_data_dir(folder).await;
    connected.is_err_and(|error| !(connect::is_denied(&error) && folder.exists()))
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

fn without_node(folder: &Path) -> Vec<Finding> {
    let mut findings = machine::check(folder);
    if holds_node(folder) {
        findings.push(Finding::new(
            "node",
            Severity::Problem,
            connect::not_running(folder),
        ));
    }

    let any = Ipv4Addr::UNSPECIFIED;
    let mut used = Vec::new();
    let is_used = |error: Option<io::Error>| {
        error.is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse)
    };
    if is_used(UdpSocket::bind((any, NODE_PORT)).err()) {
        used.push(format!("{NODE_PORT}/udp"));
    }
    for port in [NODE_PORT, 80, 443] {
        if is_used(TcpListener::bind((any, port)).err()) {
            used.push(format!("{port}/tcp"));
        }
    }

    findings.push(if used.is_empty() {
        let message = format!("no other program uses {NODE_PORT}, 80 or 443");
Finding::new("ports", Severity::Ok, message)
    } else {
        let message = format!(
            "other programs use {}; find them with 'ss -tulpn' and stop them, or choose other ports",
            used.join(", ")
        );
        Finding::new("ports", Severity::Warning, message)
    });
    findings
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
