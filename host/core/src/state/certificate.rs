//! The commands that change certificates and the settings of ACME, and the lookup of certificates.
use std::sync::Arc;

use crate::certificate::{Acme, AcmeChange, Certificate, CertificateChange, SealedKey, Source};
use crate::command::Rejection;
use crate::id::CertificateId;
use crate::limits::{
    ACME_ORDER_INTERVAL, ACME_PAUSE_INTERVAL, ACME_PAUSE_MAX, CERTIFICATES_PER_SOURCE_MAX,
};
use crate::state::Rule;
use crate::time::Timestamp;

use super::cluster::no_cluster;
use super::{ClusterState, Row, RowKey, Writer};

impl Writer<'_> {
    pub(super) fn change_certificate(
        &mut self,
        change: &CertificateChange,
    ) -> Result<(), Rejection> {
        let mut acme = self.state.acme().ok_or_else(no_cluster)?.clone();

        match change {
            CertificateChange::Put(row) => {
                self.check_certificate(row)?;
                self.count_against_rate_limits(row, &mut acme);
                self.put_certificate(Certificate::clone(row));
            }
            CertificateChange::Remove(id) => {
                if !self.state.certificates.contains_key(id) {
                    return Err(no_such_certificate(&id.to_string()));
                }
                self.remove(RowKey::Certificate(*id));
            }
            CertificateChange::Configure(change) => self.configure_acme(change, &mut acme),
            CertificateChange::SetAccount {
                settings,
                replaces,
                account,
            } => {
                let current = acme.account.as_ref().map(|account| account.key.id);
                let is_readable = account
                    .iter()
                    .all(|account| self.state.can_open(&account.key));
                if *settings != acme.settings || *replaces != current || !is_readable {
                    return Err(changed("the ACME account"));
                }
                acme.account.clone_from(account);
            }
        }

        if let Some(mut row) = self.state.cluster.clone().filter(|row| row.acme != acme) {
            let cluster = Arc::make_mut(&mut row);
            cluster.acme = acme;
            cluster.version = self.index;
            self.put(Row::Cluster(row));
        }
        Ok(())
    }

    fn check_certificate(&self, row: &Certificate) -> Result<(), Rejection> {
        let old = self.state.certificates.get(&row.id);
        let named = self.state.certificate_named(row.source, &row.name);
        if old.map(|old| old.version).unwrap_or_default() != row.version
            || named.is_some_and(|named| named.id != row.id)
        {
            return Err(changed(&format!("certificate '{}'", row.name)));
        }
        if !row.keys().all(|key| self.state.can_open(key)) {
            return Err(changed("the key that encrypts secrets"));
        }

        if old.is_none()
            && self.state.certificates_from(row.source).count() >= CERTIFICATES_PER_SOURCE_MAX
        {
            return Err(Rejection::Conflict(format!(
                "the cluster has reached its limit of {CERTIFICATES_PER_SOURCE_MAX} certificates; remove some with 'minicloud cert rm'"
            )));
        }
        Ok(())
    }

    fn count_against_rate_limits(&self, row: &Certificate, acme: &mut Acme) {
        let old = self.state.certificates.get(&row.id);
        if row.order.is_some() && old.is_none_or(|old| old.order.is_none()) {
            acme.refilled_at = acme.refill_end(self.at).max(self.at) + ACME_ORDER_INTERVAL;
        }

        // The limit may be one of this host alone, so the other hosts wait only once, and for a while.
        let was_limited = old
            .and_then(|old| old.failure.as_ref())
            .is_some_and(|failure| failure.is_rate_limit);
        if let Some(failure) = row
            .failure
            .as_ref()
            .filter(|failure| failure.is_rate_limit && !was_limited && self.may_pause(acme))
            .filter(|_| self.state.preview_at(&row.name).is_none())
        {
            let until = failure.retry_at.min(self.at + ACME_PAUSE_MAX);
            acme.paused_until = acme.pause_end(self.at).max(until);
        }
    }

    /// One limit can hit many hosts, such as all names in a domain. Their pauses must not add up.
    fn may_pause(&self, acme: &Acme) -> bool {
        !self.state.follows(Rule::AcmePauses)
            || acme.paused_until == Timestamp::default()
            || acme.paused_until.distance(self.at) >= ACME_PAUSE_INTERVAL
    }

    /// Changes the settings. Failed orders are repeated at once, unless the server has asked for a delay.
    fn configure_acme(&mut self, change: &AcmeChange, acme: &mut Acme) {
        let settings = change.applied_to(acme.settings.clone());
        let is_same_server = settings.directory == acme.settings.directory;
        if !is_same_server {
            *acme = Acme::default();
        }
        if !is_same_server || settings.email != acme.settings.email {
            self.forget_acme_account(acme);
        }
        acme.settings = settings;

        for row in self.state.clone().certificates_from(Source::Acme) {
            if row
                .failure
                .as_ref()
                .is_some_and(|failure| !(failure.is_rate_limit && is_same_server))
            {
                self.put_certificate(Certificate {
                    failure: None,
                    ..row.clone()
                });
            }
        }
    }

    /// Removes the account and its orders. All rows get a new version, so that an attempt that is in
    /// progress cannot store its result.
    pub(super) fn forget_acme_account(&mut self, acme: &mut Acme) {
        acme.account = None;
        for row in self.state.clone().certificates_from(Source::Acme) {
            self.put_certificate(Certificate {
                order: None,
                ..row.clone()
            });
        }
    }

    fn put_certificate(&mut self, mut row: Certificate) {
        row.version = self.index;
        self.put(Row::Certificate(Arc::new(row)));
    }
}

impl ClusterState {
    pub fn acme(&self) -> Option<&Acme> {
        self.cluster.as_ref().map(|cluster| &cluster.acme)
    }

    pub fn certificates_from(&self, source: Source) -> impl Iterator<Item = &Certificate> {
        let rows = self.certificates.values().map(|row| &**row);
        rows.filter(move |row| row.source == source)
    }

    pub fn certificate_named(&self, source: Source, name: &str) -> Option<&Certificate> {
        self.certificates_from(source).find(|row| row.name == name)
    }

    pub fn local_authority(&self) -> Option<&Certificate> {
        self.certificates_from(Source::Authority).next()
    }

    /// Finds a certificate by name or id. If several have the name, this returns the user's own one.
    pub fn find_certificate(&self, text: &str) -> Result<&Arc<Certificate>, Rejection> {
        let named = self.certificates.values().filter(|row| row.name == text);
        named
            .min_by_key(|row| row.source)
            .or_else(|| self.certificates.get(&text.parse::<CertificateId>().ok()?))
            .ok_or_else(|| no_such_certificate(text))
    }

    /// Whether a certificate would be lost with the key that encrypts secrets.
    pub fn has_issued_certificates(&self) -> bool {
        self.certificates.values().any(|row| row.issued.is_some())
    }

    /// Whether the key is encrypted with the current key of the cluster.
    pub(crate) fn can_open(&self, key: &SealedKey) -> bool {
        self.cluster.as_ref().and_then(|cluster| cluster.seal_key) == Some(key.sealed_with)
    }

    pub(super) fn check_can_open(&self, key: &SealedKey) -> Result<(), Rejection> {
        if !self.can_open(key) {
            let text = "the key that encrypts secrets has changed; try again";
            return Err(Rejection::Stale(text.to_owned()));
        }
        Ok(())
    }
}

fn changed(subject: &str) -> Rejection {
    Rejection::Stale(format!("{subject} has changed; try again"))
}

fn no_such_certificate(text: &str) -> Rejection {
    Rejection::NotFound(format!(
        "no such certificate: {text}; see 'minicloud cert ls'"
    ))
}
