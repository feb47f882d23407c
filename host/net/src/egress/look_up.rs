//! Resolves names outside the cluster. A query carries data too, so it needs a rule.
use std::net::IpAddr;
use std::time::Duration;

use minicloud_core::id::NetworkId;
use minicloud_core::limits::HOST_NAME_CHARS_MAX;
use minicloud_core::names::is_cluster_name;
use minicloud_core::spec::is_host_name;
use parking_lot::Mutex;

use crate::error::NetError;
use crate::limits::{LOOK_UP_ADDRESSES_MAX, LOOKED_UP_ADDRESSES_MAX, NAMES_PER_ADDRESS_MAX};
use crate::lru_cache::LruCache;
use crate::monitor::Cause;
use crate::route_entry::address_of;
use crate::switch::Switch;
use crate::task::Task;
use crate::task_net::TaskNet;

/// The names that the sockets of a task have looked up, by address. Programs keep an address as long as
/// they like, so the entries do not expire.
#[derive(Debug)]
pub(crate) struct LookedUp(Mutex<LruCache<IpAddr, Vec<String>>>);

impl TaskNet {
    /// Resolves a name for a socket: in the cluster, or else outside. From then on, the name rules of
    /// the task cover the addresses.
    pub async fn look_up(&self, name: &str) -> Result<Vec<IpAddr>, NetError> {
        if let Ok(addresses) = self.resolve(name) {
            return Ok(addresses);
        }
        let name = normal_form(name)?;
        let (switch, task) = self.parts();
        if switch.routes().http.has_host(&name) {
            let ip = address_of(&name);
            task.egress.looked_up.add(ip, &name);
            return Ok(vec![ip]);
        }

        let answer = switch.resolve_outside(task, &name, None).await?;

        // A socket would take these addresses for the task itself, or for one of its neighbours.
        let table = switch.routes();
        let (inside, outside): (Vec<IpAddr>, _) = answer.into_iter().partition(|ip| {
            let is_own = ip.is_loopback() || ip.is_unspecified();
            (is_own && !task.policy(&table).opens(*ip, None)) || task.is_on_own_network(&table, *ip)
        });
        if let ([ip, ..], []) = (&inside[..], &outside[..]) {
            task.egress.explain_answer(&name, *ip);
            return Err(NetError::Denied);
        }

        for ip in &outside {
            task.egress.looked_up.add(*ip, &name);
        }
        Ok(outside)
    }
}

impl Switch {
    /// `name` is in normal form. `port` is that of the connection, if it is known.
    pub(crate) async fn resolve_outside(
        &self,
        task: &Task,
        name: &str,
        port: Option<u16>,
    ) -> Result<Vec<IpAddr>, NetError> {
        let answer = self.ask_resolver(task, name, port).await;
        match answer {
            Err(NetError::NameNotFound) => task.refusals.count(Cause::UnknownName, name),
            Err(NetError::ResolverFailed) => task.refusals.count(Cause::Resolver, name),
            _ => {}
        }
        answer
    }

    async fn ask_resolver(
        &self,
        task: &Task,
        name: &str,
        port: Option<u16>,
    ) -> Result<Vec<IpAddr>, NetError> {
        let gateway = self.gateway().map_err(|_| NetError::NameNotFound)?;
        self.check_name(task, name, port)?;

        task.registry.traffic.count_connect();
        let mut addresses = Vec::new();
        for ip in gateway.resolve(task.service, name.to_owned()).await? {
            let ip = ip.to_canonical();
            if addresses.len() < LOOK_UP_ADDRESSES_MAX && !addresses.contains(&ip) {
                addresses.push(ip);
            }
        }

        if addresses.is_empty() {
            return Err(NetError::NameNotFound);
        }
        Ok(addresses)
    }

    fn check_name(&self, task: &Task, name: &str, port: Option<u16>) -> Result<(), NetError> {
        let table = self.routes();
        let policy = task.policy(&table);
        if policy.has_name(name, port) {
            return Ok(());
        }

        // Requests for a service that is missing for a moment must not reach a stranger.
        let networks: Vec<NetworkId> = task.addresses.keys().copied().collect();
        if is_cluster_name(&table, &networks, name) {
            return Err(NetError::NameNotFound);
        }

        if !policy.is_public() {
            task.egress.explain_name(name, port);
            return Err(NetError::Denied);
        }
        Ok(())
    }
}

/// Returns a name in ASCII and lower case, without a trailing dot.
pub(crate) fn normal_form(name: &str) -> Result<String, NetError> {
    let name = name.strip_suffix('.').unwrap_or(name);
    if name.chars().nth(HOST_NAME_CHARS_MAX).is_some() {
        return Err(NetError::InvalidArgument);
    }

    match idna::domain_to_ascii(name) {
        Ok(name) if is_host_name(&name) => Ok(name),
        _ => Err(NetError::InvalidArgument),
    }
}

impl LookedUp {
    /// Returns the names of an address, the latest one last.
    pub(crate) fn names(&self, ip: IpAddr) -> Vec<String> {
        self.0.lock().touch(&ip).cloned().unwrap_or_default()
    }

    fn add(&self, ip: IpAddr, name: &str) {
        let mut by_address = self.0.lock();
        let mut names = by_address
            .touch(&ip)
            .map(std::mem::take)
            .unwrap_or_default();

        names.retain(|known| known != name);
        if names.len() >= NAMES_PER_ADDRESS_MAX {
            names.remove(0);
        }
        names.push(name.to_owned());
        by_address.put(ip, names);
    }
}

impl Default for LookedUp {
    fn default() -> LookedUp {
        LookedUp(Mutex::new(LruCache::new(
            LOOKED_UP_ADDRESSES_MAX,
            Duration::MAX,
        )))
    }
}
