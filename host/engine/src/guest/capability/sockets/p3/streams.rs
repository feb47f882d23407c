//! Streams of the component model for the two halves of a connection, and for the connections that
//! a listener accepts.
//!
//! Bytes are copied directly between a pipe and the memory of the guest.
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::BytesMut;
use minicloud_net::{Listener, NetError, PipeReader, PipeWriter, TcpSocket};
use tokio::sync::oneshot;
use wasmtime::component::{
    Destination, Resource, Source, StreamConsumer, StreamProducer, StreamResult,
};
use wasmtime::{AsContextMut, StoreContextMut};
use wasmtime_wasi::p3::bindings::sockets::types::{self, ErrorCode};

use super::super::{SocketsView, cast_handle, error_code};

/// Size of a read if the reader is the host itself. A guest provides a buffer of its own.
const READ_BYTES: usize = 16 << 10;

/// Reports how a stream ended. It resolves the future that the guest gets beside the stream.
pub(super) type OutcomeSender = oneshot::Sender<Result<(), ErrorCode>>;

/// The bytes that a guest receives on a connection. `None` once the stream has ended.
pub(super) struct Receiving(Option<(PipeReader, OutcomeSender)>);

impl Receiving {
    pub(super) fn new(reader: PipeReader, outcome: OutcomeSender) -> Receiving {
        Receiving(Some((reader, outcome)))
    }

    fn end(&mut self, result: Result<(), NetError>) {
        end(&mut self.0, result);
    }
}

impl Drop for Receiving {
    fn drop(&mut self) {
        self.end(Ok(()));
    }
}

impl<D> StreamProducer<D> for Receiving {
    type Item = u8;
    type Buffer = BytesMut;

    fn poll_produce<'a>(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut store: StoreContextMut<'a, D>,
        destination: Destination<'a, u8, BytesMut>,
        finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        let Some((reader, _)) = &mut self.0 else {
            return Poll::Ready(Ok(StreamResult::Dropped));
        };
        if destination.remaining(store.as_context_mut()) == Some(0) {
            return stream_result(reader.poll_readable(cx), finish);
        }

        let mut buffer = destination.as_direct(store, READ_BYTES);
        match reader.poll_read(cx, buffer.remaining()) {
            Poll::Ready(Ok(0)) => {
                self.end(Ok(()));
                Poll::Ready(Ok(StreamResult::Dropped))
            }
            Poll::Ready(Ok(count)) => {
                buffer.mark_written(count);
                Poll::Ready(Ok(StreamResult::Completed))
            }
            Poll::Ready(Err(error)) => {
                self.end(Err(error));
                Poll::Ready(Ok(StreamResult::Dropped))
            }
            Poll::Pending => stream_result(Poll::Pending, finish),
        }
    }
}

/// The bytes that a guest sends on a connection. `None` once the stream has ended.
pub(super) struct Sending(Option<(PipeWriter, OutcomeSender)>);

impl Sending {
    pub(super) fn new(writer: PipeWriter, outcome: OutcomeSender) -> Sending {
        Sending(Some((writer, outcome)))
    }

    fn end(&mut self, result: Result<(), NetError>) {
        end(&mut self.0, result);
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        self.end(Ok(()));
    }
}

impl<D> StreamConsumer<D> for Sending {
    type Item = u8;

    fn poll_consume(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        store: StoreContextMut<D>,
        source: Source<u8>,
        finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        let Some((writer, _)) = &mut self.0 else {
            return Poll::Ready(Ok(StreamResult::Dropped));
        };

        let mut source = source.as_direct(store);
        if source.remaining().is_empty() {
            return stream_result(writer.poll_writable(cx).map(|_| ()), finish);
        }

        match writer.poll_write(cx, source.remaining()) {
            Poll::Ready(Ok(count)) => {
                source.mark_read(count);
                Poll::Ready(Ok(StreamResult::Completed))
            }
            Poll::Ready(Err(error)) => {
                self.end(Err(error));
                Poll::Ready(Ok(StreamResult::Dropped))
            }
            Poll::Pending => stream_result(Poll::Pending, finish),
        }
    }
}

/// Drops one half of a connection, and reports the result to the guest.
fn end<Half>(half: &mut Option<(Half, OutcomeSender)>, result: Result<(), NetError>) {
    if let Some((half, outcome)) = half.take() {
        drop(half);
        let result = result.map_err(|error| error_code(error).into());
        // The guest may have dropped the future.
        outcome.send(result).ok();
    }
}

/// Converts the result of a poll into that of a stream. If `finish` is set, the stream must not
/// wait any longer.
fn stream_result(poll: Poll<()>, finish: bool) -> Poll<wasmtime::Result<StreamResult>> {
    match poll {
        Poll::Ready(()) => Poll::Ready(Ok(StreamResult::Completed)),
        Poll::Pending if finish => Poll::Ready(Ok(StreamResult::Cancelled)),
        Poll::Pending => Poll::Pending,
    }
}

/// The connections that a listening socket accepts.
pub(super) struct Accepting<T> {
    pub listener: Arc<Listener>,
    /// Accepted sockets inherit the options that this socket has at that time.
    pub socket: TcpSocket,
    /// Gives access to the resource table, to which accepted sockets are added.
    pub view: for<'a> fn(&'a mut T) -> SocketsView<'a>,
}

impl<T: 'static> StreamProducer<T> for Accepting<T> {
    type Item = Resource<types::TcpSocket>;
    type Buffer = Option<Self::Item>;

    fn poll_produce<'a>(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut store: StoreContextMut<'a, T>,
        mut destination: Destination<'a, Self::Item, Self::Buffer>,
        finish: bool,
    ) -> Poll<wasmtime::Result<StreamResult>> {
        if destination.remaining(&mut store) == Some(0) {
            return stream_result(self.listener.poll_acceptable(cx), finish);
        }

        match self.socket.poll_accept(cx) {
            Poll::Ready(Ok(socket)) => {
                let socket = (self.view)(store.data_mut()).table.push(socket)?;
                destination.set_buffer(Some(cast_handle(&socket)));
                Poll::Ready(Ok(StreamResult::Completed))
            }
            // The task was detached from the network, so no more connections arrive.
            Poll::Ready(Err(_)) => Poll::Ready(Ok(StreamResult::Dropped)),
            Poll::Pending => stream_result(Poll::Pending, finish),
        }
    }
}
