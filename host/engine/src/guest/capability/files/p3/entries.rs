//! The WASI 0.3 stream that carries the entries of a folder to a guest.
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::sync::oneshot;
use wasmtime::StoreContextMut;
use wasmtime::component::{Destination, FutureReader, StreamProducer, StreamReader, StreamResult};
use wasmtime_wasi::p3::bindings::filesystem::types::{DirectoryEntry, ErrorCode};

use super::convert;
use super::streams::{Outcome, OutcomeSender};
use crate::guest::capability::files::listing::Listing;
use crate::guest::store::GuestState;

pub(super) fn stream(
    mut store: StoreContextMut<'_, GuestState>,
    listing: Listing,
) -> wasmtime::Result<(StreamReader<DirectoryEntry>, Outcome)> {
    let (sender, outcome) = oneshot::channel();
    let producer = Producer {
        listing,
        outcome: Some(sender),
    };
    let reader = StreamReader::new(&mut store, producer)?;
    Ok((reader, FutureReader::new(&mut store, outcome)?))
}

struct Producer {
    listing: Listing,
    /// `None` once the stream has ended.
    outcome: Option<OutcomeSender>,
}

impl Producer {
    fn end(&mut self, result: Result<(), ErrorCode>) -> StreamResult {
        if let Some(outcome) = self.outcome.take() {
            // The guest may have dropped the future.
            outcome.send(result).ok();
        }
        StreamResult::Dropped
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.end(Ok(()));
    }
}

impl<D> StreamProducer<D> for Producer {
    type Item = DirectoryEntry;
    type Buffer = Option<DirectoryEntry>;

    fn poll_produce<'a>(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        store: StoreContextMut<'a, D>,
        mut destination: Destination<'a, Self::Item, Self::Buffer>,
        finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        if destination.remaining(store) == Some(0) {
            return Poll::Ready(Ok(StreamResult::Completed));
        }

        let result = match self.listing.poll_next(cx) {
            Poll::Ready(Ok(Some(listed))) => {
                destination.set_buffer(Some(DirectoryEntry {
                    type_: convert::descriptor_type(listed.type_),
                    name: listed.name,
                }));
                StreamResult::Completed
            }
            Poll::Ready(Ok(None)) => self.end(Ok(())),
            Poll::Ready(Err(error)) => self.end(Err(error.into())),
            Poll::Pending if finish => StreamResult::Cancelled,
            Poll::Pending => return Poll::Pending,
        };
        Poll::Ready(Ok(result))
    }
}
