//! The flags `--egress` and `--egress-ca`, which services and the cluster have.
use std::fs::File;
use std::io::ErrorKind;

use clap::Args;
use minicloud_core::limits::EGRESS_AUTHORITIES_BYTES_MAX;
use minicloud_core::pem;
use minicloud_core::spec::{Egress, EgressChange, EgressRule};

#[derive(Args, Clone, Debug, Default)]
pub(crate) struct EgressFlags {
    /// What tasks may connect to outside the cluster: none, public, default (the rules of the cluster),
    /// NAME[:PORT], *.NAME[:PORT] or ADDRESS[/PREFIX][:PORT]; can be repeated, and the list replaces
    /// the current rules
    #[arg(long, value_name = "RULE", value_parser = |text: &str| text.parse::<EgressRule>())]
    egress: Vec<EgressRule>,
    /// Also trust the certificates in this PEM file for outgoing TLS connections; none removes those
    /// added earlier
    #[arg(long, value_name = "FILE", value_parser = authority)]
    egress_ca: Vec<Authority>,
}

#[derive(Clone, Debug)]
enum Authority {
    None,
    Pem(String),
}

impl EgressFlags {
    pub(crate) fn change(self) -> EgressChange {
        let mut change = EgressChange {
            rules: self.egress,
            ..EgressChange::default()
        };
        for authority in self.egress_ca {
            match authority {
                Authority::None => change.authorities_clear = true,
                Authority::Pem(pem) => change.authorities_add.push(pem),
            }
        }
        change
    }
}

fn authority(path: &str) -> Result<Authority, String> {
    if path == "none" {
        return Ok(Authority::None);
    }

    let file = File::open(path).map_err(|error| format!("cannot read {path}: {error}"))?;
    match pem::read(file, EGRESS_AUTHORITIES_BYTES_MAX) {
        Ok(text) => Ok(Authority::Pem(text)),
        Err(error) if error.kind() == ErrorKind::FileTooLarge => Err(format!(
            "{path} exceeds {EGRESS_AUTHORITIES_BYTES_MAX} bytes; add only the certificates that the system does not trust"
        )),
        Err(error) => Err(error.to_string()),
    }
}

/// Describes the settings in one line.
pub(crate) fn describe(egress: &Egress) -> String {
    let rules = egress.rules_text();
    match egress.authorities.len() {
        0 => rules,
        1 => format!("{rules} (with 1 added CA file)"),
        files => format!("{rules} (with {files} added CA files)"),
    }
}
