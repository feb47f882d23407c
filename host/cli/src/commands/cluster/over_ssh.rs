//! `init --ssh`: creates a cluster on a server, and logs this machine in as its administrator.
//!
//! A cluster to which this machine cannot log in is removed again. If the command is interrupted, the next one finds
//! the new cluster, and continues with the login.
use anyhow::{anyhow, bail};
use minicloud_client::remote::PUBLIC_ADDRESS_LABEL;
use minicloud_client::types::Info;
use minicloud_core::state::Role;
use minicloud_node_transport::users::LoginToken;

use super::Init;
use crate::remote::context::{Contexts, warn_if_overridden};
use crate::remote::login::log_in;
use crate::remote::public_address::{PublicAddress, candidates};
use crate::remote::ssh::{Server, has_met_another_node};
use crate::terminal::output::say;

impl Init {
    pub(super) fn over_ssh(&self, destination: &str) -> anyhow::Result<()> {
        if matches!(self.public_addr, Some(PublicAddress::None)) {
            bail!("this machine must reach the first manager; give --public-addr its address");
        }
        let contexts = Contexts::of_user()?;
        contexts.check_writable()?;

        let mut server = Server::connect(destination, self.binary.as_deref())?;
        let (context, user) = if server.has_node() {
            self.resume(&server, destination)?
        } else {
            server.install()?;
            self.create(&server, destination)?
        };
        contexts.set_current(&context)?;
        warn_if_overridden();

        say!("Logged in as {user}. The current context is now {context}.\n");
        say!("To add a server, run 'minicloud node add USER@HOST'.");
        Ok(())
    }

    /// Returns the names of the context and of the user.
    fn create(&self, server: &Server, destination: &str) -> anyhow::Result<(String, String)> {
        let creating = || {
            server.minicloud(&Vec::from_iter(self.words().iter().map(String::as_str)), "")?;
            let info = server.info()?;
            anyhow::Ok((info.cluster_id, self.log_in(server, &info)?))
        };
        let (cluster, names) = creating().inspect_err(|error| {
            if !has_met_another_node(error)
                && let Err(failure) = server.remove_node()
            {
                eprintln!("warning: the node may remain: {failure:#}");
            }
        })?;

        say!("Cluster {cluster} initialized: {destination} is now a manager.");
        Ok(names)
    }

    /// Finishes an earlier command, unless the cluster is in use.
    fn resume(&self, server: &Server, destination: &str) -> anyhow::Result<(String, String)> {
        let info = server
            .info()
            .map_err(|error| anyhow!("{destination} already has a node: {error}"))?;
        if info.role != Role::Manager || info.nodes > 1 || info.services != Some(0) {
            bail!(
                "{destination} already has a node of the cluster {}; to log in, run 'minicloud user create' on a manager; to replace the node, run 'minicloud leave' there",
                info.cluster_id
            );
        }

        let names = self.log_in(server, &info)?;
        say!(
            "Cluster {} is already initialized, and keeps its settings: {destination} is its manager at {}.",
            info.cluster_id,
            info.address
        );
        Ok(names)
    }

    fn log_in(&self, server: &Server, info: &Info) -> anyhow::Result<(String, String)> {
        let host = server.host();
        let public = candidates(self.public_addr.as_ref(), host.clone(), info.address);
        if !public.is_empty() {
            let label = format!("--label-add={PUBLIC_ADDRESS_LABEL}={}", public.join(","));
            server.ask_node(&["node", "update", &label, "self"])?;
        }

        let user = user_name();
        let users = server.ask_node(&["user", "ls", "--format={{.Name}}"])?;
        let action: &[&str] = if users.lines().any(|name| name == user) {
            &["update", "--new-token"]
        } else {
            &["create", "--role=administrator"]
        };
        let token = server.ask_node(&[&["user"], action, &["-q", &user]].concat())?;
        let token: LoginToken = token.trim().parse().map_err(|error| anyhow!("{error}"))?;

        // The first address names the context. The advertised one can be private.
        let (port, advertised) = (info.address.port(), info.address.to_string());
        let addresses = match (&self.public_addr, host) {
            (Some(_), _) => public.join(","),
            (None, Some(host)) if host.contains(':') => format!("[{host}]:{port},{advertised}"),
            (None, Some(host)) => format!("{host}:{port},{advertised}"),
            (None, None) => advertised,
        };
        let (context, _) = log_in(&token, &addresses, None).map_err(|error| {
            anyhow!("{error:#}; if users reach the server at another address, use --public-addr")
        })?;
        Ok((context, user))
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
