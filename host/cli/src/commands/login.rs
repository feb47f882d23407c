//! `login`: exchanges a login token for a context.
use anyhow::{Context, anyhow, bail};
use clap::Args;
use minicloud_node_transport::users::LoginToken;

use crate::flags::parse;
use crate::input::token::read_token;
use crate::remote::context::{Contexts, warn_if_overridden};
use crate::remote::login::log_in;
use crate::terminal::exit::Exit;
use crate::terminal::output::say;

pub(crate) const REGISTRY_HINT: &str = "minicloud uses the logins in Docker's config file (~/.docker/config.json) for registries; to log in to a cluster, run 'minicloud login TOKEN ADDRESS'";
const USAGE_ERROR: u8 = 2;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud login MCUSR-1-... cloud.example.com
  minicloud login --name production - 203.0.113.7 < token.txt

An administrator gets the token from 'minicloud user create'. The new context becomes the current one.")]
pub(super) struct Login {
    /// Name of the context [default: the host of ADDRESS]
    #[arg(long)]
    name: Option<String>,
    /// Login token; '-' reads it from standard input
    #[arg(value_parser = parse::token())]
    token: Option<String>,
    /// Address of a manager: an IP address or a host name, with or without a port; commas separate
    /// several, of which one must answer
    address: Option<String>,
}

impl Login {
    /// `flag` is the value of `--context`.
    pub(super) fn run(self, flag: Option<String>) -> anyhow::Result<()> {
        let is_token =
            |text: &String| text == "-" || text.starts_with("MCUSR") || text.starts_with("MCTKN");
        let (token, address) = match (self.token, self.address) {
            (Some(_), Some(address)) if is_token(&address) => {
                bail!("the token comes first: use 'minicloud login TOKEN ADDRESS'")
            }
            (Some(token), Some(address)) => (token, address),
            (Some(token), None) if is_token(&token) => {
                bail!("the address is missing; add that of a manager after the token")
            }
            _ => return Err(Exit::new(USAGE_ERROR, REGISTRY_HINT).into()),
        };
        if flag.is_some() && self.name.is_none() {
            bail!("--context chooses an existing context; name the new one with --name");
        }

        let token: LoginToken = read_token(token)?
            .parse()
            .map_err(|error| anyhow!("{error}"))?;
        let (name, user) = log_in(&token, &address, self.name.as_deref())?;
        Contexts::of_user()?.set_current(&name).with_context(|| {
            format!("logged in, but the context is not the current one; run 'minicloud context use {name}'")
        })?;
        say!(
            "Logged in as {} ({}). The current context is now {name}.",
            user.name,
            user.grants.role
        );
        warn_if_overridden();
        Ok(())
    }
}
