//! Three machines with a delay between them. Each is a network namespace, so this needs root.
//!
//! Clients run in a fourth namespace, from which they reach each machine without a delay.
use std::fs::File;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::AsFd;
use std::process::Command;

use anyhow::{Context, ensure};
use rustix::thread::move_into_link_name_space;

use crate::distance::{Cables, Distance, WIREFILTER, ip};
use crate::peer::{Missing, program};

pub(crate) const MACHINES: usize = 3;

pub(crate) struct Distant {
    cables: Option<Cables>,
    /// That of the clients comes first.
    namespaces: Vec<String>,
}

impl Distant {
    /// A packet takes `delay_ms` from one machine to another, so a round trip takes twice that.
    pub(crate) fn new(delay_ms: u32) -> anyhow::Result<Distant> {
        program(WIREFILTER, "vde-wirefilter")?;
        let mut distant = Distant {
            cables: None,
            namespaces: Vec::new(),
        };
        let hub = distant.add_namespace().map_err(|error| {
            Missing::because(format!("network namespaces need root: {error:#}"))
        })?;
        ip(&hub, "link add switch up type bridge")?;
        ip(&hub, "address add 10.77.0.100/24 dev switch")?;

        for number in 1..=MACHINES {
            let own = distant.add_namespace()?;
            let port = format!("port{number} up master switch");
            ip(
                &hub,
                &format!("link add {port} type veth peer name eth0 netns {own}"),
            )?;
            ip(&own, &format!("address add 10.77.0.{number}/24 dev eth0"))?;
            ip(&own, "link set eth0 up")?;
        }

        let distance = Distance {
            delay_ms,
            ..Distance::default()
        };
        let machines = Vec::from_iter(distant.namespaces[1..].iter().map(String::as_str));
        distant.cables = Some(distance.between(&machines)?);
        Ok(distant)
    }

    /// The first machine has the index 0.
    pub(crate) fn address(index: usize) -> IpAddr {
        Ipv4Addr::new(10, 77, 0, index as u8 + 1).into()
    }

    /// Calls a function on a machine. The processes that it starts stay there.
    pub(crate) fn on<T: Send>(
        &self,
        index: usize,
        call: impl FnOnce() -> anyhow::Result<T> + Send,
    ) -> anyhow::Result<T> {
        enter(&self.namespaces[index + 1], call)
    }

    pub(crate) fn as_client<T: Send>(
        &self,
        call: impl FnOnce() -> anyhow::Result<T> + Send,
    ) -> anyhow::Result<T> {
        enter(&self.namespaces[0], call)
    }

    fn add_namespace(&mut self) -> anyhow::Result<String> {
        let (process, number) = (std::process::id(), self.namespaces.len());
        let name = format!("minicloud-bench-{process}-distant{number}");
        let added = Command::new("ip").args(["netns", "add", &name]).output()?;
        ensure!(added.status.success(), "{added:?}");

        self.namespaces.push(name.clone());
        ip(&name, "link set lo up")?;
        Ok(name)
    }
}

impl Drop for Distant {
    fn drop(&mut self) {
        self.cables = None;
        for name in &self.namespaces {
            let _ = Command::new("ip").args(["netns", "del", name]).status();
        }
    }
}

fn enter<T: Send>(
    namespace: &str,
    call: impl FnOnce() -> anyhow::Result<T> + Send,
) -> anyhow::Result<T> {
    let namespace = File::open(format!("/run/netns/{namespace}"))?;
    let inside = || {
        move_into_link_name_space(namespace.as_fd(), None)?;
        call()
    };
    let ended = std::thread::scope(|scope| scope.spawn(inside).join());
    ended.ok().context("a thread has panicked")?
}
