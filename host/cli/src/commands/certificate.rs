//! `cert`: manages the certificates of routes.
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{AddCertificate, CertificateDetail};
use minicloud_core::time::Timestamp;

use crate::flags::names::Rm;
use crate::format::inspect::Inspect;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{ago, duration, facts, iso_time, milliseconds_now};
use crate::input::pem_file::read_pem;
use crate::terminal::output::{say, text, warn};

#[derive(Subcommand)]
pub(super) enum Cert {
    /// Add your own certificate, or replace the one with this name
    Add(Add),
    /// Print the root of the authority that signs local names, such as shop.localhost
    Ca,
    /// Show detailed information on one or more certificates
    Inspect(Inspect),
    /// List certificates, and why some cannot be obtained
    #[command(alias = "list")]
    Ls(ListFlags),
    /// Remove one or more certificates; the cluster replaces automatic ones that a route needs
    #[command(alias = "remove")]
    Rm(Rm),
}

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud cert add shop --cert fullchain.pem --key privkey.pem")]
pub(super) struct Add {
    /// PEM file with the certificate, followed by its intermediates
    #[arg(long, value_name = "FILE")]
    cert: PathBuf,
    /// PEM file with the private key, without a passphrase
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// Name of the certificate
    name: String,
}

impl Cert {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Cert::Add(add) => add.run(client).await,
            Cert::Ca => {
                let root = client.local_authority().await?;
                text(&root.chain.unwrap_or_default())
            }
            Cert::Inspect(inspect) => {
                inspect
                    .run(async |name| client.certificate(name).await, pretty)
                    .await
            }
            Cert::Ls(listing) => listing.print(client.certificates().await?),
            Cert::Rm(rm) => {
                rm.run(async |name| client.remove_certificate(name).await)
                    .await
            }
        }
    }
}

impl Add {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let request = AddCertificate {
            name: self.name,
            chain: read_pem(&self.cert)?,
            key: read_pem(&self.key)?,
        };

        let created = client.add_certificate(&request).await?;
        warn(&created.warnings);
        say!("{}", created.name);
        Ok(())
    }
}

fn pretty(certificate: &CertificateDetail, now_ms: u64) -> String {
    let time = |at: Option<Timestamp>| match at {
        Some(at) => format!("{} ({})", iso_time(at.0), relative(at, now_ms)),
        None => String::new(),
    };
    facts(&[
        ("ID", certificate.id.to_string()),
        ("Name", certificate.name.clone()),
        ("Source", certificate.source.to_string()),
        ("Hosts", certificate.hosts.join(", ")),
        ("Status", certificate.status.clone()),
        ("Problem", certificate.problem.clone().unwrap_or_default()),
        ("Valid from", time(certificate.not_before_ms)),
        ("Valid until", time(certificate.not_after_ms)),
        ("Next attempt", time(certificate.renew_at_ms)),
    ])
}

fn relative(at: Timestamp, now_ms: u64) -> String {
    match at.0.checked_sub(now_ms) {
        Some(left_ms) => format!(
            "in {}",
            duration(Duration::from_millis(left_ms)).to_lowercase()
        ),
        None => ago(at, now_ms),
    }
}

/// `cert inspect` shows all hosts.
fn first_hosts(hosts: &[String]) -> String {
    match hosts {
        [first, second, rest @ ..] if rest.len() > 1 => {
            format!("{first}, {second} and {} more", rest.len())
        }
        _ => hosts.join(", "),
    }
}

impl Listed for CertificateDetail {
    const COLUMNS: &'static [&'static str] =
        &["NAME", "SOURCE", "HOSTS", "STATUS", "EXPIRES", "PROBLEM"];
    const FILTERS: &'static [&'static str] = &["name", "source", "status"];

    fn cells(&self) -> Vec<String> {
        let expires = self.not_after_ms.map(|at| relative(at, milliseconds_now()));
        vec![
            self.name.clone(),
            self.source.to_string(),
            first_hosts(&self.hosts),
            self.status.clone(),
            expires.unwrap_or_default(),
            self.problem.clone().unwrap_or_default(),
        ]
    }

    fn handle(&self) -> String {
        self.id.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.name.contains(value),
            "source" => self.source.to_string() == value,
            _ => self.status == value,
        }
    }
}
