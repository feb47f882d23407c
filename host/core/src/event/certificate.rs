//! The events of certificates.
use crate::id::CertificateId;

use super::{Recorder, Subject};

impl Recorder<'_> {
    pub(super) fn certificate(&mut self, id: CertificateId) {
        let (before, after) = (self.before, self.after);
        let (old, new) = (before.certificates.get(&id), after.certificates.get(&id));

        let (action, row) = match (old, new) {
            (None, Some(new)) => ("created", new),
            (Some(old), None) => ("removed", old),
            (Some(old), Some(new)) if old.issued != new.issued => match old.issued {
                Some(_) => ("renewed", new),
                None => ("issued", new),
            },
            (Some(old), Some(new)) if new.failure.is_some() && old.failure != new.failure => {
                ("failed", new)
            }
            (Some(old), Some(new)) if old.order.is_none() && new.order.is_some() => {
                ("ordered", new)
            }
            _ => return,
        };

        self.add(Subject::Certificate, action, id, &row.name).detail = match &row.failure {
            Some(failure) if action == "failed" => failure.reason.clone(),
            _ => format!("source {}", row.source),
        };
    }
}
