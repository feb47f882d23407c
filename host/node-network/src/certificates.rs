//! The certificates and keys with which this node answers for routes. They exist only in memory.
//!
//! `worker::certificates` gets them from a manager, and the proxy chooses one for each TLS handshake.
mod challenge;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use minicloud_core::certificate::{Challenge, Source};
use minicloud_core::time::Timestamp;
use minicloud_core::view::NodeView;
use rustls::pki_types::UnixTime;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::sync::watch;

/// The certificates of this node. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Certificates(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    table: ArcSwap<Table>,
    view: OnceLock<watch::Receiver<Arc<NodeView>>>,
}

/// A certificate with its decrypted key.
#[derive(Debug)]
pub struct Loaded {
    pub key: Arc<CertifiedKey>,
    pub hosts: Vec<String>,
    pub source: Source,
    pub obtained_at: Timestamp,
    pub not_after: Timestamp,
}

#[derive(Debug, Default)]
struct Table {
    names: HashMap<String, Vec<Arc<Loaded>>>,
    /// By the domain after `*.`.
    wildcards: HashMap<String, Vec<Arc<Loaded>>>,
}

impl Certificates {
    /// Returns the answer to an HTTP-01 challenge.
    pub fn http_challenge(&self, host: &str, token: &str) -> Option<String> {
        let challenge = self.challenge(&host.to_ascii_lowercase())?;
        (challenge.token == token).then_some(challenge.key_authorization)
    }

    /// Whether this node has a certificate for the host, which can be a wildcard.
    pub fn covers(&self, route_host: &str) -> bool {
        self.0.table.load().choose(route_host, now()).is_some()
    }

    /// Replaces all certificates in one step.
    pub fn replace(&self, certificates: Vec<Arc<Loaded>>) {
        let mut table = Table::default();
        for certificate in &certificates {
            for host in &certificate.hosts {
                let entry = match host.strip_prefix("*.") {
                    Some(domain) => table.wildcards.entry(domain.to_owned()),
                    None => table.names.entry(host.clone()),
                };
                entry.or_default().push(Arc::clone(certificate));
            }
        }
        self.0.table.store(Arc::new(table));
    }

    /// Answers the challenges in this view. They are not copied, so a node that has acknowledged a
    /// view already answers them.
    pub fn answer_challenges_of(&self, view: watch::Receiver<Arc<NodeView>>) {
        self.0.view.get_or_init(|| view);
    }

    fn challenge(&self, host: &str) -> Option<Challenge> {
        let view = self.0.view.get()?.borrow();
        view.routes.https.challenges.get(host).cloned()
    }
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        // rustls has converted the name to lower case.
        let host = hello.server_name()?.trim_end_matches('.');
        if hello
            .alpn()
            .is_some_and(|offered| offered.eq([challenge::PROTOCOL]))
        {
            return challenge::certificate(host, &self.challenge(host)?).map(Arc::new);
        }

        let table = self.0.table.load();
        match table.choose(host, now()) {
            Some(chosen) => Some(Arc::clone(&chosen.key)),
            None if self.challenge(host).is_some() => challenge::placeholder(host).map(Arc::new),
            None => None,
        }
    }
}

impl Table {
    /// Prefers a valid certificate, then the user's own, then one with the exact name, then the
    /// newest. An expired one is the last choice: with it, the client can report what is wrong.
    fn choose(&self, host: &str, now: Timestamp) -> Option<&Loaded> {
        let exact = self.names.get(host);
        let wildcards = host
            .split_once('.')
            .and_then(|(_, domain)| self.wildcards.get(domain));

        let mut best = None;
        for (candidates, is_exact) in [(exact, true), (wildcards, false)] {
            for candidate in candidates.into_iter().flatten() {
                let is_own = candidate.source == Source::Own;
                let rank = (
                    now < candidate.not_after,
                    is_own,
                    is_exact,
                    candidate.obtained_at,
                );
                if best.is_none_or(|(best_rank, _)| rank > best_rank) {
                    best = Some((rank, &**candidate));
                }
            }
        }
        best.map(|(_, certificate)| certificate)
    }
}

fn now() -> Timestamp {
    Timestamp(UnixTime::now().as_secs().saturating_mul(1_000))
}
