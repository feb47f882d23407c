//! Leases, which stop a task on a node that is cut off before its successor starts.
//!
//! A task can answer from memory, so the fence of `protocol` is not enough. The task runs only while its
//! node has a lease from every copy in sync, counted from when it asked. The successor is one of them, and
//! waits until the last lease that it has granted is over. A process that starts assumes that it has just
//! granted one.
//!
//! One lease covers all volumes between two nodes, so idle volumes cause no traffic. It excludes those
//! whose epoch has risen: each grant names them until the leader confirms that it has stopped them.
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::time::Timestamp;
use minicloud_node_transport::{BoxStream, StreamKind, frame};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use crate::host::{Context, Host};
use crate::lead::Lead;
use crate::limits::{COPY_LEASE, COPY_LEASE_INTERVAL, COPY_LEASE_MARGIN, COPY_REQUEST_TIMEOUT};
use crate::message;

/// The epoch that each volume has reached.
type Revoked = BTreeMap<VolumeId, u64>;

#[derive(Serialize, Deserialize)]
struct Renewal {
    /// What the last grant has revoked.
    stopped: Revoked,
}

#[derive(Serialize, Deserialize)]
struct Grant {
    process: u64,
    revoked: Revoked,
}

/// The leases that this node grants.
pub(crate) struct Grants {
    /// A lease covers only the volumes that this process follows.
    pub process: u64,
    /// When the leases of earlier processes are over.
    pub earlier_end: Duration,
    by_leader: Mutex<BTreeMap<NodeId, Granted>>,
}

#[derive(Default)]
struct Granted {
    end: Duration,
    revoked: Revoked,
}

impl Grants {
    pub(crate) fn new(process: u64, now: Duration) -> Grants {
        Grants {
            process,
            earlier_end: now + COPY_LEASE + COPY_LEASE_MARGIN,
            by_leader: Mutex::default(),
        }
    }

    /// Excludes a volume from all further leases of a node. Returns when its earlier ones are over.
    pub(crate) fn revoke(&self, leader: NodeId, volume: VolumeId, epoch: u64) -> Duration {
        let mut by_leader = self.by_leader.lock();
        let granted = by_leader.entry(leader).or_default();
        granted.revoked.insert(volume, epoch);
        granted.end
    }

    pub(crate) async fn serve(
        &self,
        host: &dyn Host,
        leader: NodeId,
        mut stream: BoxStream,
    ) -> io::Result<()> {
        loop {
            let reading = timeout(COPY_REQUEST_TIMEOUT, message::read(&mut stream));
            let grant = self.grant(leader, reading.await??, host);
            timeout(COPY_REQUEST_TIMEOUT, frame::write(&mut stream, &grant)).await??;
        }
    }

    fn grant(&self, leader: NodeId, Renewal { stopped }: Renewal, host: &dyn Host) -> Grant {
        let mut by_leader = self.by_leader.lock();
        let granted = by_leader.entry(leader).or_default();
        granted.end = host.now() + COPY_LEASE + COPY_LEASE_MARGIN;
        granted
            .revoked
            .retain(|volume, epoch| stopped.get(volume) != Some(epoch));
        Grant {
            process: self.process,
            revoked: granted.revoked.clone(),
        }
    }
}

/// The leases that this node holds.
#[derive(Default)]
pub(crate) struct Leases(Mutex<BTreeMap<NodeId, Weak<Lease>>>);

/// The lease from one node. It is renewed until the last user drops it.
pub(crate) struct Lease {
    shared: Arc<Shared>,
    _renewing: AbortOnDropHandle<()>,
}

/// When the lease from one process ends. All volumes share it, so that a renewal need not visit them.
#[derive(Clone, Default)]
pub(crate) struct LeaseEnd(Arc<AtomicU64>);

struct Shared {
    node: NodeId,
    host: Arc<dyn Host>,
    /// The process that has granted the lease, while it is valid.
    process: watch::Sender<Option<u64>>,
    covered: Mutex<Covered>,
    renewed: Notify,
}

#[derive(Default)]
struct Covered {
    /// The process and the end of the last grant.
    last: Option<(u64, LeaseEnd)>,
    leads: BTreeMap<VolumeId, Weak<Lead>>,
}

impl LeaseEnd {
    /// A time of the host.
    pub(crate) fn nanos(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

impl Leases {
    /// Returns the lease from a node, which stops and wakes `lead`.
    pub(crate) fn join(&self, context: &Context, node: NodeId, lead: &Arc<Lead>) -> Arc<Lease> {
        let mut leases = self.0.lock();
        leases.retain(|_, lease| lease.strong_count() > 0);
        let known = leases.get(&node).and_then(Weak::upgrade);
        let lease = known.unwrap_or_else(|| Lease::start(context, node));
        leases.insert(node, Arc::downgrade(&lease));

        let mut covered = lease.shared.covered.lock();
        if covered.leads.len().is_power_of_two() {
            covered.leads.retain(|_, lead| lead.strong_count() > 0);
        }
        covered.leads.insert(lead.volume(), Arc::downgrade(lead));
        drop(covered);
        lease
    }
}

impl Lease {
    fn start(context: &Context, node: NodeId) -> Arc<Lease> {
        let shared = Arc::new(Shared {
            node,
            host: Arc::clone(&context.host),
            process: watch::Sender::new(None),
            covered: Mutex::default(),
            renewed: Notify::new(),
        });
        let own = Arc::clone(&shared);
        let renewing = async move {
            tokio::select! {
                biased;
                () = own.keep_renewing() => {}
                () = own.notice_lapses() => {}
            }
        };
        Arc::new(Lease {
            shared,
            _renewing: context.spawn(renewing),
        })
    }

    /// Waits until the lease is valid, and returns the process that has granted it.
    pub(crate) async fn granted(&self) -> u64 {
        let mut changes = self.shared.process.subscribe();
        let process = changes.wait_for(Option::is_some).await;
        process
            .ok()
            .and_then(|process| *process)
            .unwrap_or_default()
    }

    /// Waits until there is no valid lease from this process.
    pub(crate) async fn lapsed(&self, process: u64) {
        let mut changes = self.shared.process.subscribe();
        changes.wait_for(|now| *now != Some(process)).await.ok();
    }

    /// Whether another process of the node has granted a lease since.
    pub(crate) fn is_replaced(&self, process: u64) -> bool {
        self.shared
            .process
            .borrow()
            .is_some_and(|now| now != process)
    }

    /// Lets the lease count for `lead`, which this process of the node has agreed to follow.
    pub(crate) fn cover(&self, lead: &Lead, process: u64) {
        let covered = self.shared.covered.lock();
        let last = covered.last.as_ref().filter(|(own, _)| *own == process);
        let end = last.map(|(_, end)| end.clone());
        lead.accept_lease(self.shared.node, end.unwrap_or_default());
    }
}

impl Shared {
    async fn keep_renewing(&self) {
        loop {
            let Err(error) = self.renew_on_one_stream().await;
            debug!(node = %self.node, %error, "cannot renew the lease for volumes");
            sleep(COPY_LEASE_INTERVAL).await;
        }
    }

    async fn renew_on_one_stream(&self) -> io::Result<std::convert::Infallible> {
        let mut stream = self.host.open(self.node, StreamKind::Leases).await?;
        let mut stopped = Revoked::new();
        loop {
            let asked = self.host.now();
            let next = asked + until_renewal(self.host.wall_time());
            let exchange = async {
                frame::write(&mut stream, &Renewal { stopped }).await?;
                message::read(&mut stream).await
            };
            let grant: Grant = timeout(COPY_REQUEST_TIMEOUT, exchange).await??;

            self.use_grant(&grant, asked + COPY_LEASE);
            stopped = grant.revoked;
            sleep(next.saturating_sub(self.host.now())).await;
        }
    }

    fn use_grant(&self, grant: &Grant, end: Duration) {
        let mut covered = self.covered.lock();
        for (volume, epoch) in &grant.revoked {
            let lead = covered.leads.get(volume).and_then(Weak::upgrade);
            lead.filter(|lead| *epoch > lead.epoch())
                .inspect(|lead| lead.fence());
        }

        covered.last.take_if(|(old, _)| *old != grant.process);
        let new = || (grant.process, LeaseEnd::default());
        let (_, LeaseEnd(shared)) = covered.last.get_or_insert_with(new);
        let old_end = shared.swap(end.as_nanos() as u64, Ordering::SeqCst);

        // Only then can a task have seen the end of the lease.
        if self.host.now() >= Duration::from_nanos(old_end) {
            let wake = |lead: &mut Weak<Lead>| lead.upgrade().inspect(|lead| lead.wake());
            covered.leads.retain(|_, lead| wake(lead).is_some());
        }
        drop(covered);

        if end > self.host.now() {
            self.set_process(Some(grant.process));
            self.renewed.notify_one();
        }
    }

    async fn notice_lapses(&self) {
        loop {
            let end = self
                .covered
                .lock()
                .last
                .as_ref()
                .map(|(_, end)| end.nanos());
            let end = Duration::from_nanos(end.unwrap_or(0));
            let remaining = end.saturating_sub(self.host.now());
            if remaining.is_zero() {
                self.set_process(None);
                self.renewed.notified().await;
            } else {
                sleep(remaining).await;
            }
        }
    }

    fn set_process(&self, new: Option<u64>) {
        let replace = |process: &mut Option<u64>| std::mem::replace(process, new) != new;
        self.process.send_if_modified(replace);
    }
}

/// All nodes renew at the same instants, so an idle node wakes less often. A wrong clock only loses this saving.
fn until_renewal(now: Timestamp) -> Duration {
    let interval_ms = COPY_LEASE_INTERVAL.as_millis() as u64;
    Duration::from_millis(interval_ms - now.0 % interval_ms)
}
