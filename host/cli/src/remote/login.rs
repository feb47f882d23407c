//! Exchanges a login token for a context. `login` and `init --ssh` use it.
use std::net::{IpAddr, SocketAddr};

use anyhow::{anyhow, bail};
use minicloud_client::types::{Base64, RedeemToken, UserSummary};
use minicloud_client::{Client, ClientError};
use minicloud_core::spec::is_host_name;
use minicloud_node_transport::users::{LoginToken, UserKey};

use super::connection::Connection;
use super::context::{Context, Contexts, LOCAL, check_name};
use crate::flags::address::NODE_PORT;
use crate::runtime::block_on;

/// Logs in at one of the addresses, which commas separate, and stores the context. Its default name is the host of the
/// first address. Returns the name.
pub(crate) fn log_in(
    token: &LoginToken,
    addresses: &str,
    name: Option<&str>,
) -> anyhow::Result<(String, UserSummary)> {
    let mut addresses = addresses.split(',').map(with_port);
    let (host, address) = addresses.next().unwrap_or_else(|| with_port(""))?;
    let other_addresses = addresses.map(|other| Ok(other?.1));
    let other_addresses = other_addresses.collect::<anyhow::Result<_>>()?;

    let contexts = Contexts::of_user()?;
    let authority = hex::encode(token.authority());
    if let Some(name) = name {
        check_name(name)?;
        if contexts
            .load(name)
            .is_ok_and(|old| old.authority != authority)
        {
            bail!(
                "context {name} belongs to another cluster; choose a name with --name, or remove it with 'minicloud context rm {name}'"
            );
        }
    }
    contexts.check_writable()?;

    let key = UserKey::generate()?;
    let mut request = RedeemToken::default();
    (request.token, request.request) = (token.to_string(), Base64(key.request_der()?));
    let stranger = Context {
        address,
        other_addresses,
        authority,
        ..Context::default()
    };
    let connection = Connection::new(stranger, None)?;
    let client = Client::remote(connection.clone(), contexts.folder());
    let redeemed = block_on(client.redeem_token(&request));
    connection.close();

    let redeemed = redeemed.map_err(|error| match error.downcast_ref() {
        Some(ClientError::Io(_)) => anyhow!(
            "the connection to {host} has ended; try again, and ask for a new token if this one is used up"
        ),
        _ => error,
    })?;
    let context = Context {
        cluster_id: redeemed.cluster_id,
        user: redeemed.user.name.clone(),
        identity: format!("{}{}", key.to_pem().as_str(), redeemed.certificate),
        ..connection.context()
    };

    let _lock = contexts.lock();
    let name = match name {
        Some(name) => vacate(&contexts, name, &context).map(|()| name.to_owned())?,
        None => free_name(&contexts, &default_name(&host), &context),
    };
    contexts.store(&name, &context)?;
    Ok((name, redeemed.user))
}

/// Gives another name to the login of another user that has this one.
fn vacate(contexts: &Contexts, name: &str, new: &Context) -> anyhow::Result<()> {
    let Some(old) = contexts
        .load(name)
        .ok()
        .filter(|old| !is_same_user(old, new))
    else {
        return Ok(());
    };

    let other = free_name(contexts, &format!("{name:.90}-old"), &old);
    contexts.store(&other, &old)?;
    eprintln!(
        "warning: context {name} had the login of {}, which is now the context {other}",
        old.user
    );
    Ok(())
}

/// Returns the host, and the address with its port.
pub(crate) fn with_port(text: &str) -> anyhow::Result<(String, String)> {
    with_default_port(text, NODE_PORT)
}

pub(crate) fn with_default_port(text: &str, default_port: u16) -> anyhow::Result<(String, String)> {
    let text = text.trim();
    let ip = text.trim_matches(['[', ']']).parse::<IpAddr>();
    let socket = text
        .parse()
        .or_else(|_| ip.map(|ip| SocketAddr::new(ip, default_port)));
    if let Some(socket) = socket.ok().filter(|socket| socket.port() != 0) {
        return Ok((socket.ip().to_string(), socket.to_string()));
    }

    let (host, port) = match text.split_once(':') {
        Some((host, port)) => (host, port.parse().ok()),
        None => (text, Some(default_port)),
    };
    match port {
        Some(port @ 1..) if is_host_name(host) => Ok((host.to_owned(), format!("{host}:{port}"))),
        _ => bail!(
            "invalid address '{text:.100}': use that of a manager, such as 203.0.113.7 or cloud.example.com:2377"
        ),
    }
}

/// A login must not replace the key of another user, or that for another cluster at the same address.
fn free_name(contexts: &Contexts, base: &str, new: &Context) -> String {
    let is_taken = |name: &str| {
        contexts
            .load(name)
            .is_ok_and(|old| !is_same_user(&old, new))
    };

    let (mut name, mut number) = (base.to_owned(), 1);
    while is_taken(&name) {
        number += 1;
        name = format!("{base}-{number}");
    }
    name
}

fn is_same_user(one: &Context, other: &Context) -> bool {
    (&one.authority, &one.user) == (&other.authority, &other.user)
}

fn default_name(host: &str) -> String {
    match host.replace(':', "-").trim_start_matches(['-', '_']) {
        "" | LOCAL => "remote".to_owned(),
        name => format!("{name:.90}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_gets_the_default_port() {
        for (typed, address) in [
            ("cloud.example.com", "cloud.example.com:2377"),
            (" 10.0.0.1:9 ", "10.0.0.1:9"),
            ("fd77::1", "[fd77::1]:2377"),
            ("[::1]", "[::1]:2377"),
        ] {
            let (host, completed) = with_port(typed).unwrap();
            assert_eq!(completed, address);
            check_name(&default_name(&host)).unwrap();
        }
        for invalid in ["", "https://x", "x:0", "10.0.0.1:0", "x:y", "a b"] {
            assert!(with_port(invalid).is_err(), "{invalid}");
        }
    }
}
