//! Keeps a node at the addresses that its machine has. `addresses::follow` chooses them.
//!
//! `enter` calls [`at_start`]. While the node runs, [`AddressKeeper`] moves its socket, and publishes
//! the new addresses to the session, the published ports, the DNS server and the API.
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{debug, info, warn};

use super::data_dir::DataDir;
use super::member::{self, Member};
use super::options::Reopen;
use super::settings::Settings;
use crate::addresses::follow::{Followed, Moment, follow};
use crate::addresses::{Addresses, CurrentAddresses, InterfaceAddress};
use crate::limits::ADDRESS_CHECK_INTERVAL;
use crate::migrate::addresses::presumably_seen;
use crate::worker::session::SessionHandle;

pub(super) struct AddressKeeper {
    pub member: Arc<Member>,
    pub session: SessionHandle,
    pub current: watch::Sender<CurrentAddresses>,
    /// The address of the published ports.
    pub ingress: watch::Sender<IpAddr>,
    /// See [`Followed::seen`].
    pub seen: Vec<InterfaceAddress>,
}

/// Returns the addresses with which an existing node starts. `now` contains those of the machine.
pub(super) fn at_start(settings: &Settings, reopen: &Reopen, now: &[InterfaceAddress]) -> Followed {
    let addresses = reopen.addresses.unwrap_or(settings.addresses);
    let addresses = addresses.listening_in_advertised_family();
    let mut seen = match &settings.seen {
        Some(seen) => seen.clone(),
        None => presumably_seen(addresses, now),
    };

    // If the machine lacks the address that the user has just named, it is that of a router.
    if reopen.is_advertise_chosen && addresses.advertise.ip() != addresses.listen.ip() {
        seen.retain(|address| address.ip() != addresses.advertise.ip());
    }
    follow(addresses, &seen, now, Moment::Starting)
}

/// Stores the addresses of a node whose file already has them. After a crash between the two files,
/// the next start finds the same replacements again.
pub(super) fn store(dir: &DataDir, followed: &Followed) -> anyhow::Result<()> {
    Settings::change(dir.path(), |settings| {
        settings.addresses = followed.addresses;
        settings.seen = Some(followed.seen.clone());
    })
}

/// Returns a line for the user about each lost address.
pub(super) fn explain_lost(followed: &Followed) -> Vec<String> {
    let addresses = followed.addresses;
    let explain = |ip: &IpAddr| {
        let flag = if *ip == addresses.advertise.ip() {
            "--advertise-addr"
        } else if *ip == addresses.listen.ip() {
            "--listen-addr"
        } else if *ip == addresses.ingress {
            "--ingress-addr"
        } else {
            "--dns-addr"
        };
        format!(
            "this machine no longer has the address {ip}, and no other one clearly replaces it; restore it, or stop the node and run 'minicloud start {flag} ADDR'"
        )
    };
    followed.lost.iter().map(explain).collect()
}

impl AddressKeeper {
    /// Follows the addresses of the machine. Never returns.
    pub(super) async fn run(mut self) {
        if self.addresses().changeable_ips().is_empty() {
            return std::future::pending().await;
        }

        loop {
            sleep(ADDRESS_CHECK_INTERVAL).await;
            match InterfaceAddress::list() {
                Ok(now) => self.compare(&now),
                Err(error) => debug!(%error, "cannot list the addresses of this machine"),
            }
        }
    }

    fn addresses(&self) -> Addresses {
        self.current.borrow().addresses
    }

    fn compare(&mut self, now: &[InterfaceAddress]) {
        let old = self.addresses();
        let followed = follow(old, &self.seen, now, Moment::Running);
        let mut problems = explain_lost(&followed);

        // A new IPv6 address cannot be bound for a second. The next check tries again.
        if followed.addresses != old
            && let Err(error) = self.move_node(old, followed)
        {
            problems.push(format!("{error:#}"));
        }

        self.current.send_if_modified(|current| {
            for problem in &problems {
                if !current.problems.contains(problem) {
                    warn!("{problem}");
                }
            }
            std::mem::replace(&mut current.problems, problems) != current.problems
        });
    }

    fn move_node(&mut self, old: Addresses, followed: Followed) -> anyhow::Result<()> {
        let new = followed.addresses;
        if new.listen != old.listen {
            let socket = member::listen(new.listen)?;
            self.member.transport.replace_socket(socket)?;
        }
        info!(
            advertise = %new.advertise,
            listen = %new.listen,
            was = %old.advertise,
            "the machine has a new address"
        );

        self.member.peers.move_to(new.advertise);
        self.session.move_to(new.advertise, new.ingress);
        self.ingress.send_replace(new.ingress);
        self.current.send_modify(|current| {
            current.addresses = new;
            current.former = former(old, new).or(current.former);
        });

        let stored = match self.member.store_addresses(new.listen, new.advertise) {
            Ok(()) => store(&self.member.dir, &followed),
            Err(error) => Err(error.into()),
        };
        if let Err(error) = stored {
            warn!(error = %format_args!("{error:#}"), "cannot store the new address; the next start looks for it again");
        }
        self.seen = followed.seen;
        Ok(())
    }
}

/// Returns the address at which other nodes reached this one, if that has changed.
pub(super) fn former(old: Addresses, new: Addresses) -> Option<SocketAddr> {
    (old.advertise != new.advertise).then_some(old.advertise)
}
