//! Where an outgoing request goes.
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use minicloud_net::{Choice, Connection, NetError, TaskNet};
use tokio::time::timeout;
use wasmtime_wasi_http::Error;

const HTTP_PORT: u16 = 80;

/// The addresses of a target, in the order in which they are tried.
pub struct Route {
    net: TaskNet,
    first: Choice,
    others: Vec<SocketAddr>,
}

impl Route {
    pub fn new(net: &TaskNet, target: &Target) -> Result<Route, NetError> {
        let addresses = target.addresses(net)?.into_iter();
        let mut addresses = addresses.map(|ip| SocketAddr::new(ip, target.port));
        Ok(Route {
            net: net.clone(),
            first: net.choose(addresses.next().ok_or(NetError::NameNotFound)?),
            others: addresses.collect(),
        })
    }

    pub fn is_local(&self) -> bool {
        self.first.is_local()
    }

    /// Connects to the first address that accepts the connection.
    pub async fn connect<F>(
        self,
        open: impl Fn(Choice) -> F,
        time_limit: Duration,
    ) -> Result<Connection, NetError>
    where
        F: Future<Output = Result<Connection, NetError>>,
    {
        let connecting = async move {
            let mut connected = open(self.first).await;
            for address in self.others {
                if connected.is_ok() {
                    break;
                }
                connected = open(self.net.choose(address)).await;
            }
            connected
        };
        timeout(time_limit, connecting)
            .await
            .unwrap_or(Err(NetError::TimedOut))
    }
}

/// The host and port of a request.
pub struct Target {
    host: String,
    port: u16,
}

impl Target {
    pub fn of(uri: &http::Uri) -> Result<Target, Error> {
        let authority = uri.authority().ok_or(Error::HttpRequestUriInvalid)?;
        Ok(Target {
            host: authority.host().to_owned(),
            port: authority.port_u16().unwrap_or(HTTP_PORT),
        })
    }

    fn addresses(&self, net: &TaskNet) -> Result<Vec<IpAddr>, NetError> {
        // A URI has an IPv6 address in brackets.
        let host = self
            .host
            .strip_prefix('[')
            .and_then(|host| host.strip_suffix(']'))
            .unwrap_or(&self.host);
        match host.parse() {
            Ok(address) => Ok(vec![address]),
            Err(_) => net.resolve(host),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_has_port_80_unless_the_uri_names_another() {
        let target = |uri: &str| {
            let target = Target::of(&uri.parse().unwrap()).unwrap();
            (target.host, target.port)
        };
        assert_eq!(target("http://rng/"), ("rng".to_owned(), 80));
        assert_eq!(
            target("http://10.0.0.2:8080/"),
            ("10.0.0.2".to_owned(), 8080)
        );
        assert!(Target::of(&"/32".parse().unwrap()).is_err());
    }
}
