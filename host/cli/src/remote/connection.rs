//! Keeps one link to any manager of a context, for all requests of a command.
//!
//! The attempts overlap: each address starts a little after the one before it, and TCP a little after UDP.
//! The first link wins, so a lost manager or a firewall costs a fraction of a second.
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use minicloud_client::ClientError;
use minicloud_client::remote::{Connector, Stream};
use minicloud_client::types::ErrorKind;
use minicloud_node_transport::users::{Carrier, Dialer};
use minicloud_node_transport::{CloseCode, Link, LinkError};
use parking_lot::Mutex;
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};

use super::context::{Context, Contexts};
use super::login::with_port;

const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(400);
const TCP_DELAY: Duration = Duration::from_millis(250);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time in which the packet that closes a link leaves this process.
const CLOSE_WAIT: Duration = Duration::from_millis(1);
/// A context keeps no more than these.
const PUBLIC_ADDRESSES_MAX: usize = 32;

#[derive(Clone)]
pub(super) struct Connection(Arc<Shared>);

struct Shared {
    /// The name under which the context is stored.
    name: Option<String>,
    dialer: Dialer,
    /// A link must stay alive between the event loops of a command, as at the prompt of `sql`.
    runtime: &'static Runtime,
    dialing: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

struct State {
    context: Context,
    current: Option<Current>,
    /// The addresses that have failed during this command.
    avoided: Vec<String>,
    failed_over: Option<Instant>,
}

struct Current {
    link: Arc<dyn Link>,
    address: String,
    carrier: Carrier,
}

/// Why an address has given no link. The last one says most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Failure {
    /// A name that the cluster has learned from another user may be unknown here.
    Unresolved(String),
    Silent,
    Refused(String),
}

impl Connection {
    pub(super) fn new(context: Context, name: Option<&str>) -> anyhow::Result<Connection> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let identity = Some(context.identity.as_str()).filter(|pem| !pem.is_empty());

        Ok(Connection(Arc::new(Shared {
            name: name.map(str::to_owned),
            dialer: Dialer::new(context.fingerprint()?, identity),
            runtime: Box::leak(Box::new(runtime)),
            dialing: tokio::sync::Mutex::default(),
            state: Mutex::new(State {
                context,
                current: None,
                avoided: Vec::new(),
                failed_over: None,
            }),
        })))
    }

    /// The context, with what this connection has learned.
    pub(super) fn context(&self) -> Context {
        self.0.state.lock().context.clone()
    }

    /// Closes the link before the process ends.
    pub(super) fn close(&self) {
        if self.begin_to_close() {
            self.0.runtime.block_on(async { sleep(CLOSE_WAIT).await });
        }
    }

    /// Returns whether there was a link.
    pub(super) fn begin_to_close(&self) -> bool {
        let current = self.0.state.lock().current.take();
        let close = |own: &Current| own.link.close(CloseCode::Shutdown, "the command has ended");
        current.inspect(close).is_some()
    }

    /// Changes the context, and stores it if that makes a difference.
    fn learn(&self, change: impl FnOnce(&mut Context, Option<&Current>)) {
        let mut state = self.0.state.lock();
        let mut new = state.context.clone();
        change(&mut new, state.current.as_ref());
        if new == state.context {
            return;
        }

        // Another command may have replaced the login. A failure only costs the next command some time.
        if let (Some(name), Ok(contexts)) = (&self.0.name, Contexts::of_user())
            && contexts
                .load(name)
                .is_ok_and(|old| old.identity == new.identity)
        {
            contexts.store(name, &new).ok();
        }
        state.context = new;
    }

    async fn link(&self) -> Result<Arc<dyn Link>, String> {
        let _one_at_a_time = self.0.dialing.lock().await;
        let (addresses, tcp_delay) = {
            let state = self.0.state.lock();
            if let Some(current) = state.current.as_ref().filter(|own| !own.link.is_closed()) {
                return Ok(current.link.clone());
            }
            let mut addresses = state.context.addresses();
            addresses.sort_by_key(|address| state.avoided.iter().rposition(|own| own == address));
            let uses_tcp = state.context.uses_tcp;
            (addresses, if uses_tcp { Duration::ZERO } else { TCP_DELAY })
        };

        let dialing = dial_any(self.0.dialer.clone(), addresses, tcp_delay);
        let dialed = self.0.runtime.spawn(dialing).await;
        let current = dialed.map_err(|error| error.to_string())??;
        let link = current.link.clone();
        self.0.state.lock().current = Some(current);
        Ok(link)
    }
}

impl Connector for Connection {
    fn open(&self) -> BoxFuture<'_, Result<Box<dyn Stream>, ClientError>> {
        Box::pin(async move {
            let link = self.link().await.map_err(|message| ClientError::Api {
                kind: ErrorKind::Unavailable,
                message,
                status: 503,
            })?;
            let stream = link.open().await.map_err(std::io::Error::other)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }

    fn fail_over(&self, began: Instant) -> bool {
        let mut state = self.0.state.lock();
        // Several requests can fail on the same link.
        if state.failed_over.is_none_or(|last| last <= began)
            && let Some(current) = state.current.take()
        {
            state.avoided.push(current.address);
            state.failed_over = Some(Instant::now());
        }
        state.context.managers.len() > 1
    }

    /// A manager sends the list only if it works, so it also becomes the first to try.
    fn learn_managers(&self, managers: Vec<SocketAddr>) {
        self.learn(|context, current| {
            context.managers = managers;
            if let Some(current) = current {
                context.last_used = Some(current.address.clone());
                context.uses_tcp = current.carrier == Carrier::Tcp;
            }
        });
    }

    fn learn_public_addresses(&self, addresses: Vec<String>) {
        let valid = addresses.iter().flat_map(|text| with_port(text));
        let valid = valid.map(|(_, address)| address).take(PUBLIC_ADDRESSES_MAX);
        self.learn(|context, _| context.public_addresses = valid.collect());
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Connection({:?})", self.0.name)
    }
}

async fn dial_any(
    dialer: Dialer,
    addresses: Vec<String>,
    tcp_delay: Duration,
) -> Result<Current, String> {
    let mut attempts = FuturesUnordered::new();
    for (position, address) in (0..).zip(&addresses) {
        let dialing = dial(&dialer, address, tcp_delay);
        attempts.push(sleep(NEXT_ADDRESS_DELAY * position).then(|()| dialing));
    }

    let mut worst = None;
    while let Some(attempt) = attempts.next().await {
        match attempt {
            Ok(current) => return Ok(current),
            Err(failure) => worst = worst.max(Some(failure)),
        }
    }
    Err(match worst {
        Some(Failure::Refused(reason) | Failure::Unresolved(reason)) => {
            format!("cannot connect to the cluster: {reason}")
        }
        _ => format!(
            "cannot connect to {}: no manager answers; check that one runs, and that the firewalls let UDP or TCP through to that port",
            addresses.join(", ")
        ),
    })
}

async fn dial(dialer: &Dialer, address: &str, tcp_delay: Duration) -> Result<Current, Failure> {
    let dialing = async {
        let resolved = tokio::net::lookup_host(address).await;
        let resolved = resolved.map_err(|_| {
            Failure::Unresolved(format!("{address} does not resolve; check the name"))
        })?;

        let mut attempts = FuturesUnordered::new();
        for socket in resolved {
            for (carrier, delay) in [(Carrier::Udp, Duration::ZERO), (Carrier::Tcp, tcp_delay)] {
                attempts.push(async move {
                    if !delay.is_zero() {
                        sleep(delay).await;
                    }
                    (carrier, dialer.connect(socket, carrier).await)
                });
            }
        }

        while let Some(attempt) = attempts.next().await {
            match attempt {
                (carrier, Ok(link)) => return Ok((carrier, link)),
                (_, Err(LinkError::Refused { reason, .. })) => {
                    return Err(Failure::Refused(reason));
                }
                (_, Err(_)) => {}
            }
        }
        Err(Failure::Silent)
    };

    let (carrier, link) = timeout(CONNECT_TIMEOUT, dialing)
        .await
        .unwrap_or(Err(Failure::Silent))?;
    Ok(Current {
        link,
        address: address.to_owned(),
        carrier,
    })
}
