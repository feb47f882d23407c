//! The body of a response, on its way from a task.
use std::sync::Arc;

use minicloud_core::id::TaskId;

use super::link::Link;
use super::pool::Exchange;
use crate::https::bodies::source::Source;

/// Dropping it before its end closes the link.
pub(crate) struct Download {
    pub source: Source,
    link: Option<Link>,
    exchange: Arc<Exchange>,
}

impl Download {
    pub(crate) fn new(source: Source, link: Link, exchange: Arc<Exchange>) -> Download {
        Download {
            source,
            link: Some(link),
            exchange,
        }
    }

    pub(crate) fn task(&self) -> TaskId {
        self.exchange.task()
    }
}

impl Drop for Download {
    fn drop(&mut self) {
        if let Some(link) = self.link.take()
            && self.source.is_complete()
        {
            self.exchange.release(link);
        }
    }
}
