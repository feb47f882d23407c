//! The leader's loop for certificates. It does the steps that `certificate::schedule` returns.
//!
//! ACME orders run in tasks of their own, so that a slow server delays nothing else.
use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;

use anyhow::anyhow;
use minicloud_core::certificate::{AcmeSettings, Certificate, CertificateChange, Issued, Source};
use minicloud_core::id::{CertificateId, Index};
use minicloud_core::limits::ACME_RENEWAL_CHECK_DELAY_MIN;
use minicloud_core::plan::certificates::{Step, renewal_checks, schedule_replacing};
use minicloud_core::state::ClusterState;
use minicloud_core::time::Timestamp;
use minicloud_node_consensus::cluster::ProposeError;
use tokio::sync::{Mutex, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::failed::Failed;
use super::keys::SlowKeys;
use super::{CertificateStore, renewal};
use crate::limits::{
    ACME_ATTEMPT_TIMEOUT, ACME_ORDERS_AT_ONCE_MAX, CERTIFICATE_SLEEP_MAX,
    CERTIFICATE_WRITE_RETRY_DELAY,
};
use crate::manager::pacing::pause_between_rounds;

/// Obtains and renews certificates while this manager is the leader.
pub struct Issuer {
    pub(super) store: CertificateStore,
    /// The index of the view that all live nodes have.
    pub(super) acknowledged: watch::Receiver<Index>,
    pub(super) account_creation: Mutex<()>,
}

/// The ACME orders in progress. They stop when this is dropped.
#[derive(Default)]
struct Orders {
    settings: AcmeSettings,
    tasks: JoinSet<()>,
    running: BTreeMap<CertificateId, AbortHandle>,
    /// The request for renewal information. There is one at a time, so that they put no load on the server.
    checking: Option<(CertificateId, AbortHandle)>,
}

impl Issuer {
    pub fn new(store: CertificateStore, acknowledged: watch::Receiver<Index>) -> Arc<Issuer> {
        Arc::new(Issuer {
            store,
            acknowledged,
            account_creation: Mutex::new(()),
        })
    }

    pub async fn run(self: Arc<Self>) {
        let mut leadership = self.store.cluster.leadership();
        while leadership.wait_for(|now| now.leading).await.is_ok() {
            tokio::select! {
                biased;
                over = leadership.wait_for(|now| !now.leading) => if over.is_err() { return },
                () = Box::pin(self.lead()) => return,
            }
        }
    }

    async fn lead(self: &Arc<Self>) {
        let mut changes = self.store.cluster.changes();
        let (mut orders, mut slow_keys) = (Orders::default(), SlowKeys::default());
        loop {
            changes.borrow_and_update();
            let wake_at = match self.round(&mut orders, &mut slow_keys).await {
                Ok(wake_at) => wake_at,
                Err(error) => {
                    pause_after(error).await;
                    continue;
                }
            };

            tokio::select! {
                biased;
                Some(_) = orders.tasks.join_next() => {}
                changed = changes.changed() => if changed.is_err() { return },
                () = self.sleep_until(wake_at) => {}
            }
        }
    }

    /// Does the steps that are due, and returns the time of the next one.
    async fn round(
        self: &Arc<Self>,
        orders: &mut Orders,
        slow_keys: &mut SlowKeys,
    ) -> Result<Option<Timestamp>, ProposeError> {
        orders.running.retain(|_, task| !task.is_finished());
        orders.checking.take_if(|(_, task)| task.is_finished());
        let state = self.store.cluster.state();
        if let Some(acme) = state.acme().filter(|acme| acme.settings != orders.settings) {
            *orders = Orders {
                settings: acme.settings.clone(),
                ..Orders::default()
            };
        }

        let started = Instant::now();
        let outdated = slow_keys.find(&state);
        let schedule = schedule_replacing(&state, &outdated, self.store.clock.now());
        let checks = renewal_checks(&state, self.store.clock.now());
        pause_between_rounds(started).await;

        for step in schedule.steps {
            self.step(step, &state, orders).await?;
        }

        if let Some(id) = checks.due
            && orders.checking.is_none()
            && !orders.running.contains_key(&id)
        {
            let row = Certificate::clone(&state.certificates[&id]);
            let check = Arc::clone(self).check(row, orders.settings.clone());
            orders.checking = Some((id, orders.tasks.spawn(check)));
        }
        Ok(schedule.wake_at.into_iter().chain(checks.wake_at).min())
    }

    async fn step(
        self: &Arc<Self>,
        step: Step,
        state: &ClusterState,
        orders: &mut Orders,
    ) -> Result<(), ProposeError> {
        let row = |id: CertificateId| Certificate::clone(&state.certificates[&id]);
        match step {
            Step::Create(host) => {
                let mut row = self.store.new_row(Source::of_host(&host), &host);
                self.store.save(&mut row).await?;
            }

            Step::Sign(id) => {
                let row = row(id);
                let outcome = self.store.sign(&row.name).await;
                self.record(row, outcome).await?;
            }

            Step::Order(id) | Step::Remove(id) if orders.is_working_on(id) => {}
            Step::Order(_) if orders.running.len() >= ACME_ORDERS_AT_ONCE_MAX => {}
            Step::Order(id) => {
                let attempt = Arc::clone(self).attempt(row(id), orders.settings.clone());
                orders.running.insert(id, orders.tasks.spawn(attempt));
            }

            Step::Remove(id) => {
                self.store.change(CertificateChange::Remove(id)).await?;
            }
        }
        Ok(())
    }

    async fn attempt(self: Arc<Self>, mut row: Certificate, settings: AcmeSettings) {
        let order = Box::pin(self.order(&mut row, &settings));
        let outcome = timeout(ACME_ATTEMPT_TIMEOUT, order)
            .await
            .unwrap_or_else(|_| {
                let seconds = ACME_ATTEMPT_TIMEOUT.as_secs();
                Err(anyhow!(
                    "the ACME server did not complete the order within {seconds} s"
                ))
            });

        if let Err(error) = self.record(row, outcome).await {
            pause_after(error).await;
        }
    }

    async fn check(self: Arc<Self>, mut row: Certificate, settings: AcmeSettings) {
        let answer = Box::pin(renewal::ask(&row, &settings)).await;
        let store = &self.store;
        row.record_renewal(answer, store.clock.now(), store.random.next_u64());

        let Err(error) = store.save(&mut row).await else {
            return;
        };

        // If the row has changed, the next round decides again. Otherwise it would repeat the request at once.
        let state = store.cluster.state();
        let current = state.certificates.get(&row.id).map(|row| row.version);
        drop(state);
        if current == Some(row.version) {
            warn!(host = row.name, %error, "cannot store the renewal information of a certificate");
            sleep(ACME_RENEWAL_CHECK_DELAY_MIN).await;
        }
    }

    async fn record(
        &self,
        mut row: Certificate,
        outcome: anyhow::Result<Issued>,
    ) -> Result<(), ProposeError> {
        match outcome {
            Ok(issued) => {
                info!(host = row.name, "obtained a certificate");
                row.succeed(issued);
            }
            Err(error) => {
                let Failed { cause, reason } = Failed::of(&error);
                warn!(host = row.name, reason, "cannot obtain a certificate");
                row.fail(cause, &reason, self.store.clock.now());
            }
        }
        self.store.save(&mut row).await
    }

    /// Returns early if the clock goes back. A round visits all routes, so nothing else ends the sleep.
    async fn sleep_until(&self, at: Option<Timestamp>) {
        let Some(at) = at else {
            return pending().await;
        };

        let mut before = self.store.clock.now();
        loop {
            sleep(at.since(before).min(CERTIFICATE_SLEEP_MAX)).await;
            let now = self.store.clock.now();
            if now >= at || now <= before {
                return;
            }
            before = now;
        }
    }
}

impl Orders {
    /// Two tasks for one row would make each other's writes stale.
    fn is_working_on(&self, id: CertificateId) -> bool {
        let is_checking = self.checking.as_ref().is_some_and(|(row, _)| *row == id);
        is_checking || self.running.contains_key(&id)
    }
}

async fn pause_after(error: ProposeError) {
    warn!(%error, "cannot store a certificate");
    sleep(CERTIFICATE_WRITE_RETRY_DELAY).await;
}
