//! Counts the answers of single tasks, so that an update can compare new tasks with old ones. A task pays for this
//! only after the leader has asked for it.
use std::sync::Arc;
use std::time::Instant;

use http::StatusCode;
use minicloud_core::id::Index;

use super::{Counts, Meter};
use crate::task_net::TaskNet;

/// A request that counts when this is dropped. If its client has left, the time until then counts.
pub struct Answer {
    meter: Arc<(Index, Meter)>,
    began: Instant,
    has_failed: bool,
}

impl TaskNet {
    /// Returns the answers since the first call for this update, which its template version names.
    pub fn answers(&self, update: Index) -> Counts {
        let answers = &self.parts().1.answers;
        match answers.load().as_deref() {
            Some((own, meter)) if *own == update => meter.counts(),
            _ => {
                answers.store(Some(Arc::new((update, Meter::default()))));
                Counts::default()
            }
        }
    }

    pub fn begin_answer(&self) -> Option<Answer> {
        Some(Answer {
            meter: self.parts().1.answers.load_full()?,
            began: Instant::now(),
            has_failed: false,
        })
    }
}

impl Answer {
    pub fn finish(mut self, status: StatusCode) {
        self.has_failed = status.is_server_error();
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        match self.has_failed {
            true => self.meter.1.count_error(self.began.elapsed()),
            false => self.meter.1.count(self.began.elapsed()),
        }
    }
}
