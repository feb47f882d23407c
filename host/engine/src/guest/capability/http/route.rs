//! Where an outgoing request goes.
use std::net::SocketAddr;
use std::time::Duration;

use http::uri::Scheme;
use minicloud_core::id::ServiceId;
use minicloud_net::{Choice, Connection, NetError, TaskNet};
use tokio::time::timeout;
use wasmtime_wasi_http::Error;

const HTTP_PORT: u16 = 80;
const HTTPS_PORT: u16 = 443;

/// The addresses of a target in the cluster, in the order in which they are tried.
pub(super) struct Route {
    net: TaskNet,
    first: Choice,
    others: Vec<SocketAddr>,
}

impl Route {
    /// Returns `None` if the target is not in the cluster.
    pub(super) fn new(net: &TaskNet, target: &Target) -> Option<Route> {
        let addresses = net.resolve(&target.host).ok()?.into_iter();
        let mut addresses = addresses.map(|ip| SocketAddr::new(ip, target.port));

        let first = net.choose(addresses.next()?);
        (!first.is_outside()).then(|| Route {
            net: net.clone(),
            first,
            others: addresses.collect(),
        })
    }

    pub(super) fn service(&self) -> Option<ServiceId> {
        self.first.service()
    }

    pub(super) fn is_local(&self) -> bool {
        self.first.is_local()
    }

    /// Connects to the first address that accepts the connection.
    pub(super) async fn connect<F>(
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
pub(super) struct Target {
    pub host: String,
    pub port: u16,
}

impl Target {
    pub(super) fn of(uri: &http::Uri) -> Result<Target, Error> {
        let authority = uri.authority().ok_or(Error::HttpRequestUriInvalid)?;
        let has_port = !authority
            .as_str()
            .trim_end_matches(':')
            .ends_with(authority.host());
        if has_port && authority.port_u16().is_none() {
            return Err(Error::HttpRequestUriInvalid);
        }

        let is_https = uri.scheme() == Some(&Scheme::HTTPS);
        let port_default = if is_https { HTTPS_PORT } else { HTTP_PORT };

        Ok(Target {
            host: authority.host().to_owned(),
            port: authority.port_u16().unwrap_or(port_default),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_has_the_port_of_its_scheme_unless_the_uri_names_another() {
        let target = |uri: &str| {
            let target = Target::of(&uri.parse().unwrap()).unwrap();
            (target.host, target.port)
        };
        assert_eq!(target("http://rng/"), ("rng".to_owned(), 80));
        assert_eq!(target("https://rng/"), ("rng".to_owned(), 443));
        assert_eq!(
            target("http://10.0.0.2:8080/"),
            ("10.0.0.2".to_owned(), 8080)
        );
        assert!(Target::of(&"http://rng:99999".parse().unwrap()).is_err());
        assert!(Target::of(&"/32".parse().unwrap()).is_err());
    }
}
