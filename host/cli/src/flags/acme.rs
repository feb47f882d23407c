//! The flags that configure automatic certificates.
use std::path::PathBuf;

use clap::Args;
use minicloud_client::types::Info;
use minicloud_core::certificate::AcmeChange;

use crate::input::pem_file::read_pem;

#[derive(Args, Debug)]
#[command(next_help_heading = "Certificates")]
pub(crate) struct AcmeFlags {
    /// Order certificates for routes with this contact address, and accept the terms of the ACME server;
    /// none turns ACME off
    #[arg(long, value_name = "ADDRESS")]
    acme_email: Option<String>,
    /// Directory of the ACME server; default selects Let's Encrypt
    #[arg(long, value_name = "URL")]
    acme_directory: Option<String>,
    /// Trust the certificates in this PEM file for connections to the ACME server; none selects those of
    /// the system
    #[arg(long, value_name = "FILE")]
    acme_ca: Option<PathBuf>,
}

impl AcmeFlags {
    pub(crate) fn change(self) -> anyhow::Result<AcmeChange> {
        let empty_if = |text: String, word: &str| if text == word { String::new() } else { text };
        let roots = match self.acme_ca {
            Some(path) if path.as_os_str() == "none" => Some(String::new()),
            Some(path) => Some(read_pem(&path)?),
            None => None,
        };

        Ok(AcmeChange {
            email: self.acme_email.map(|text| empty_if(text, "none")),
            directory: self.acme_directory.map(|text| empty_if(text, "default")),
            roots,
        })
    }
}

/// Describes the settings in one line. Returns `None` if ACME is off.
pub(crate) fn describe(info: &Info) -> Option<String> {
    let (email, directory) = (info.acme_email.as_ref()?, info.acme_directory.as_ref()?);
    Some(format!("{email} at {directory}"))
}
