//! Keeps the host names of previews from using up the rate limits that other certificates need.
//!
//! The row of a certificate stays after its route is gone, so the rows say how many were ordered in the last week.
use crate::certificate::{Certificate, Source};
use crate::limits::{
    CERTIFICATES_PER_SOURCE_MAX, PREVIEW_CERTIFICATES_PER_WEEK_MAX, PREVIEW_CERTIFICATES_WEEK,
};
use crate::state::ClusterState;
use crate::time::Timestamp;

/// How many more certificates the previews may have from each source.
pub(super) struct PreviewBudget {
    /// Rows that can be created.
    pub(super) rows: usize,
    /// Orders that can begin now.
    pub(super) orders: usize,
    /// When an earlier order no longer counts.
    pub(super) grows_at: Option<Timestamp>,
}

impl PreviewBudget {
    pub(super) fn of(state: &ClusterState, source: Source, now: Timestamp) -> PreviewBudget {
        let settings = state.preview_settings();
        let rows = Vec::from_iter(
            state
                .certificates_from(source)
                .filter(|row| settings.covers(&row.name)),
        );
        let ends = Vec::from_iter(rows.iter().filter_map(|row| counts_until(row, now)));

        PreviewBudget {
            rows: (CERTIFICATES_PER_SOURCE_MAX / 2).saturating_sub(rows.len()),
            orders: PREVIEW_CERTIFICATES_PER_WEEK_MAX.saturating_sub(ends.len()),
            grows_at: ends.into_iter().min(),
        }
    }
}

/// Whether the host is one of a preview, and must wait for its certificate.
pub fn exceeds_preview_budget(state: &ClusterState, host: &str, now: Timestamp) -> bool {
    let row = state.certificate_named(Source::Acme, host);
    state.preview_at(host).is_some()
        && row.is_none_or(|row| counts_until(row, now).is_none())
        && PreviewBudget::of(state, Source::Acme, now).orders == 0
}

/// Returns `None` if the row has not asked the server for anything in the last week.
pub(super) fn counts_until(row: &Certificate, now: Timestamp) -> Option<Timestamp> {
    let last = match &row.issued {
        _ if row.order.is_some() || row.failure.is_some() => now,
        issued => issued.as_ref()?.obtained_at,
    };
    Some(last + PREVIEW_CERTIFICATES_WEEK).filter(|end| *end > now)
}
