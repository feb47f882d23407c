//! Executes health checks. A check connects to the task through the virtual network, like any other
//! client.
//!
//! `machine` decides when to check, and what follows from the result.
use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Display;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper::Request;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use minicloud_core::id::TaskId;
use minicloud_core::spec::HealthProbe;
use minicloud_core::view::AssignedTask;
use minicloud_net::{Connection, Sleep, Switch};
use tokio::time::{sleep, timeout};

/// The source address of health checks. It belongs neither to a task nor to an external client.
const PROBER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

const CLOSED: &str = "the connection was closed without an answer";

/// Waits, and then checks the task once. Returns a short description of the problem if the check
/// fails. A task that sleeps is checked after a client has woken it.
pub(super) async fn ask(
    switch: Switch,
    task: TaskId,
    asleep: Option<Sleep>,
    check: Check,
    after: Duration,
) -> Result<(), String> {
    sleep(after).await;
    let _hold = match asleep {
        Some(asleep) => Some(asleep.hold_when_awake().await),
        None => None,
    };

    // Boxed, so that a check that waits is small.
    match timeout(check.timeout, Box::pin(answer(&switch, task, &check))).await {
        Ok(answer) => answer,
        Err(_) => Err(format!("no answer within {} ms", check.timeout.as_millis())),
    }
}

/// A health check with all default values filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Check {
    port: u16,
    /// `None` if an accepted connection is sufficient.
    path: Option<String>,
    headers: BTreeMap<String, String>,
    timeout: Duration,
}

impl Check {
    /// Returns the health check of the task, if it has one.
    pub(super) fn of(assigned: &AssignedTask) -> Option<Check> {
        let health = assigned.template.health.as_ref()?;

        let (port, path, headers) = match health.probe.clone() {
            HealthProbe::Http {
                path,
                port,
                headers,
            } => (
                port.unwrap_or(assigned.template.http_port),
                Some(path),
                headers,
            ),
            HealthProbe::Tcp { port } => (port, None, BTreeMap::new()),
        };

        Some(Check {
            port,
            path,
            headers,
            timeout: Duration::from_millis(health.timeout_ms),
        })
    }
}

async fn answer(switch: &Switch, task: TaskId, check: &Check) -> Result<(), String> {
    let connected = switch
        .connect_host_port(PROBER, task, check.port, None)
        .await;
    let connection = connected.map_err(|error| format!("port {}: {error}", check.port))?;
    match &check.path {
        Some(path) => get(connection, check.port, path, &check.headers).await,
        None => Ok(()),
    }
}

async fn get(
    connection: Connection,
    port: u16,
    path: &str,
    headers: &BTreeMap<String, String>,
) -> Result<(), String> {
    let problem = |error: &dyn Display| format!("GET :{port}{path}: {error}");
    let mut all = BTreeMap::from([("host", "localhost"), ("user-agent", "minicloud-health")]);
    all.extend(
        headers
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str())),
    );
    let mut request = Request::get(path);
    for (name, value) in all {
        request = request.header(name, value);
    }
    let request = request
        .body(Empty::<Bytes>::new())
        .map_err(|error| problem(&error))?;

    let (mut sender, connection) = http1::handshake(TokioIo::new(connection))
        .await
        .map_err(|error| problem(&error))?;

    let exchange = async move {
        let answer = sender.send_request(request).await?;
        let status = answer.status();
        // Reads the complete body: a server may report an error if the client disconnects earlier.
        let mut body = answer.into_body();
        while body.frame().await.is_some_and(|frame| frame.is_ok()) {}
        Ok::<_, hyper::Error>(status)
    };

    // A server may close the connection immediately after its answer.
    let (status, _) = tokio::join!(exchange, connection);
    let status = status.map_err(|error| {
        if error.is_incomplete_message() {
            problem(&CLOSED)
        } else if let Some(cause) = error.source() {
            problem(&format!("{error}: {cause}"))
        } else {
            problem(&error)
        }
    })?;

    if status.is_success() || status.is_redirection() || status.is_informational() {
        Ok(())
    } else {
        Err(problem(&format!("status {status}")))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Checks a server that reads the request and writes these pieces. Returns the result, and
    /// whether the server could write everything.
    async fn check_server(pieces: &'static [&'static str]) -> (Result<(), String>, bool) {
        let (near, mut far) = Connection::pair(PROBER, PROBER);
        let serving = async move {
            let mut request = [0; 1024];
            let read = far.read(&mut request).await.unwrap();
            assert!(request[..read].starts_with(b"GET /up HTTP/1.1\r\n"));
            for piece in pieces {
                tokio::task::yield_now().await;
                if far.write_all(piece.as_bytes()).await.is_err() {
                    return false;
                }
            }
            far.shutdown().await.is_ok()
        };

        let headers = BTreeMap::new();
        tokio::join!(get(near, 80, "/up", &headers), serving)
    }

    #[tokio::test]
    async fn a_server_that_closes_after_its_answer_is_healthy() {
        for pieces in [
            &["HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"][..],
            &[
                "HTTP/1.1 200 OK\r\n",
                "content-length: 4\r\n\r\n",
                "up",
                "up",
            ],
            &["HTTP/1.0 200 OK\r\n\r\n", "until", " it ", "closes"],
            &["HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n"],
        ] {
            assert_eq!(check_server(pieces).await, (Ok(()), true), "{pieces:?}");
        }
    }

    #[tokio::test]
    async fn an_invalid_answer_is_reported() {
        let problem = async |pieces| check_server(pieces).await.0.unwrap_err();
        assert_eq!(
            problem(&["HTTP/1.1 500 No\r\ncontent-length: 0\r\n\r\n"]).await,
            "GET :80/up: status 500 Internal Server Error"
        );
        assert_eq!(problem(&[]).await, format!("GET :80/up: {CLOSED}"));
        assert!(
            problem(&["SSH-2.0-x\r\n\r\n"])
                .await
                .starts_with("GET :80/up: ")
        );
    }
}
