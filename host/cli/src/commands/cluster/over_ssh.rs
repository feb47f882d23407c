//! `init --ssh`: creates a cluster on a server, and logs this machine in as its administrator.
use std::net::SocketAddr;

use anyhow::{Context, anyhow};
use minicloud_client::types::Info;
use minicloud_node_transport::users::LoginToken;

use super::Init;
use crate::remote::context::{Contexts, warn_if_overridden};
use crate::remote::login::log_in;
use crate::remote::ssh::Server;
use crate::terminal::output::say;

impl Init {
    pub(super) fn over_ssh(&self, destination: &str) -> anyhow::Result<()> {
        let contexts = Contexts::of_user()?;
        contexts.check_writable()?;
        let server = Server::prepare(destination, self.binary.as_deref())?;
        server.minicloud(&Vec::from_iter(self.words().iter().map(String::as_str)), "")?;

        // The shell of the server can print a greeting first.
        let info = server.minicloud(&["info", "--format", "json"], "")?;
        let info: Info = serde_json::from_str(&info[info.find('{').unwrap_or(0)..])
            .context("the node has sent an invalid description")?;
        let create = [
            "user",
            "create",
            "-q",
            "--role",
            "administrator",
            &user_name(),
        ];
        let token = server.minicloud(&create, "")?;
        let token: LoginToken = token
            .lines()
            .last()
            .unwrap_or_default()
            .parse()
            .map_err(|error| anyhow!("{error}"))?;
        say!(
            "Cluster {} initialized: {destination} is now a manager.",
            info.cluster_id
        );

        // The advertised address can be a private one.
        let address = match server.host() {
            Some(host) => match host.parse() {
                Ok(ip) => SocketAddr::new(ip, info.address.port()).to_string(),
                Err(_) => format!("{host}:{}", info.address.port()),
            },
            None => info.address.to_string(),
        };
        let (name, user) = log_in(&token, &address, None)
            .map_err(|error| anyhow!("{error:#}; then run 'minicloud login {token} {address}'"))?;
        contexts.set_current(&name)?;
        warn_if_overridden();

        say!(
            "Logged in as {}. The current context is now {name}.\n",
            user.name
        );
        say!("To add a server, run 'minicloud node add USER@HOST'.");
        Ok(())
    }

    fn words(&self) -> Vec<String> {
        let mut words = vec![
            "init".to_owned(),
            format!("--listen-addr={}", self.addresses.listen_addr),
            format!("--availability={}", self.availability),
            format!("--default-addr-pool={}", self.default_addr_pool),
        ];
        let (advertised, ingress) = (&self.addresses.advertise_addr, &self.addresses.ingress_addr);
        words.extend(
            advertised
                .iter()
                .map(|address| format!("--advertise-addr={address}")),
        );
        words.extend(ingress.iter().map(|ip| format!("--ingress-addr={ip}")));
        words.extend(
            self.hostname
                .iter()
                .map(|name| format!("--hostname={name}")),
        );
        words
    }
}

fn user_name() -> String {
    let is_plain = |name: &String| {
        (1..=32).contains(&name.len()) && name.bytes().all(|c| c.is_ascii_alphanumeric())
    };
    let name = std::env::var("USER").ok().filter(is_plain);
    name.unwrap_or_else(|| "admin".to_owned())
}
