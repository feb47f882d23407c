//! Handles one client: reads its requests and sends its replies.
//!
//! If a client does not read its replies, the server stops reading its requests. Other clients are
//! not affected.

use crate::engine::Output;
use crate::limits::{
    BLOCKED_INPUT_BYTES_MAX, BLOCKED_SLEEP_MAX, CLIENT_LINGER, OUTPUT_BYTES_HIGH, READ_BYTES_MAX,
    READ_BYTES_MIN, READS_PER_TURN, UNAUTHENTICATED_READ_BYTES,
};
use crate::notify::Notify;
use crate::reply::Reply;
use crate::request::Parser;
use crate::resources;
use crate::run::now_ms;
use crate::server::Server;
use crate::session::{ClientId, End};
use futures::future::{Either, join, select};
use guest_common::clock;
use std::ops::ControlFlow;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;
use wasip3::sockets::types::{IpSocketAddress, TcpSocket};
use wasip3::wit_bindgen::rt::async_support::yield_async;
use wasip3::wit_bindgen::{StreamReader, StreamResult, StreamWriter};
use wasip3::wit_stream;

/// Serves a connection until the client or the server closes it.
pub async fn serve(server: Rc<Server>, socket: TcpSocket) {
    let (mut writer, outgoing) = wit_stream::new();
    let sent = socket.send(outgoing);
    let peer = socket
        .get_remote_address()
        .map_or_else(|_| "?:0".to_owned(), address);
    let local = socket
        .get_local_address()
        .map_or_else(|_| "?:0".to_owned(), address);

    let connected = server.engine().connect(peer, local, now_ms());
    let id = match connected {
        Ok(id) => id,
        Err(error) => {
            server.after_commands();
            let mut bytes = Vec::new();
            Reply::Error(error).encode(&mut bytes, Default::default());
            let _ = clock::timeout(CLIENT_LINGER, writer.write_all(bytes)).await;
            return;
        }
    };

    // The new client may have replaced another one.
    server.after_commands();

    let (reader, _received) = socket.receive();
    let client = Client {
        id,
        notify: server.add_client(id),
        server,
    };

    let conversation = pin!(join(client.read(reader), client.write(writer)));
    select(conversation, pin!(client.until_dropped())).await;

    // The last bytes are sent by the socket, so it must stay open until they are sent.
    let linger = pin!(clock::timeout(CLIENT_LINGER, async { sent.await }));
    if client.server.engine().needs_password(id) {
        // Such a client counts against a limit for as long as it uses memory.
        select(pin!(client.until_dropped()), linger).await;
        client.server.remove_client(id);
    } else {
        client.server.remove_client(id);
        let _ = linger.await;
    }
}

struct Client {
    id: ClientId,
    server: Rc<Server>,
    /// Notified when the session of this client has changed.
    notify: Rc<Notify>,
}

impl Client {
    /// Runs requests until the client or the server closes the connection.
    async fn read(&self, mut reader: StreamReader<u8>) {
        let mut parser = Parser::default();
        let mut space = READ_BYTES_MIN;

        for turn in 1_u32.. {
            if self.run_requests(&mut parser).await.is_break() {
                return;
            }

            let result = if self.is_blocked() {
                match self.read_while_blocked(&mut reader, &mut parser).await {
                    ControlFlow::Continue(result) => result,
                    ControlFlow::Break(()) => return,
                }
            } else {
                space = if parser.unauthenticated {
                    UNAUTHENTICATED_READ_BYTES
                } else {
                    space.max(READ_BYTES_MIN)
                };

                let (result, buffer) = reader.read(parser.take_buffer(space)).await;
                if buffer.len() == buffer.capacity() {
                    space = (space * 2).min(READ_BYTES_MAX);
                }
                parser.put_buffer(buffer);
                result
            };

            if result == StreamResult::Dropped {
                self.finish(End::Flush);
                return;
            }

            // A client whose data is always available must not block the others.
            if turn.is_multiple_of(READS_PER_TURN) {
                yield_async().await;
            }
        }
    }

    /// Reads once from a blocked client, because only a read shows that the client has left.
    ///
    /// Cancelling the read could lose data. It therefore has its own buffer, and continues while
    /// the requests after the blocking command run.
    async fn read_while_blocked(
        &self,
        reader: &mut StreamReader<u8>,
        parser: &mut Parser,
    ) -> ControlFlow<(), StreamResult> {
        let unread = parser.unread();
        if unread > BLOCKED_INPUT_BYTES_MAX || resources::check_reply(unread).is_err() {
            self.finish(End::Flush);
            return ControlFlow::Break(());
        }

        let mut reading = pin!(reader.read(Vec::with_capacity(READ_BYTES_MIN)));
        let (result, received) = loop {
            if !self.is_blocked() {
                break reading.await;
            }
            if let Either::Left((read, _)) = select(reading.as_mut(), pin!(self.wait())).await {
                break read;
            }
            self.run_requests(parser).await?;
        };
        // A client that sends all the time must not postpone its timeout.
        self.server.engine().time_out(self.id, now_ms());

        let mut buffer = parser.take_buffer(READ_BYTES_MIN);
        buffer.extend_from_slice(&received);
        parser.put_buffer(buffer);
        ControlFlow::Continue(result)
    }

    /// Waits until the client is no longer blocked, or until its deadline must be checked again.
    async fn wait(&self) {
        let served = self.notify.until(|| (!self.is_blocked()).then_some(()));
        let deadline_ms = self
            .server
            .engine()
            .wait_of(self.id)
            .and_then(|wait| wait.deadline_ms);
        let Some(deadline_ms) = deadline_ms else {
            return served.await;
        };

        let left = Duration::from_millis(deadline_ms.saturating_sub(now_ms()) + 1);
        if clock::timeout(left.min(BLOCKED_SLEEP_MAX), served)
            .await
            .is_err()
        {
            self.server.engine().time_out(self.id, now_ms());
        }
    }

    fn is_blocked(&self) -> bool {
        self.server.engine().wait_of(self.id).is_some()
    }

    /// Runs all complete requests until one blocks. Waits while too much output is pending.
    ///
    /// Returns `Break` when the connection must be closed.
    async fn run_requests(&self, parser: &mut Parser) -> ControlFlow<()> {
        let flow = loop {
            if self.must_wait() {
                self.server.after_commands();
                self.notify.notify();
                self.notify
                    .until(|| (!self.must_wait() || self.end().is_some()).then_some(()))
                    .await;
                if self.end().is_some() {
                    break ControlFlow::Break(());
                }
            }

            if self.is_blocked() {
                break ControlFlow::Continue(());
            }

            let mut engine = self.server.engine();
            parser.unauthenticated = engine.needs_password(self.id);
            match parser.next_request() {
                Ok(Some(request)) => engine.execute(self.id, &request, now_ms()),
                Ok(None) => break ControlFlow::Continue(()),
                Err(error) => {
                    engine.reject(self.id, error);
                    break ControlFlow::Break(());
                }
            }
        };

        self.server.after_commands();
        self.notify.notify();
        flow
    }

    /// Returns whether the next request must wait. This is also the case when the session has
    /// ended.
    fn must_wait(&self) -> bool {
        if self.server.is_paused() {
            return true;
        }

        let engine = self.server.engine();
        let session = engine.sessions.get(&self.id);
        session.is_none_or(|session| {
            session.end.is_some() || session.output.len() >= OUTPUT_BYTES_HIGH
        })
    }

    /// Sends replies and messages until the session has ended.
    async fn write(&self, mut writer: StreamWriter<u8>) {
        while let Some(mut output) = self.notify.until(|| self.next_output()).await {
            self.server.until_durable(self.id, &mut output).await;
            if !writer.write_all(output.bytes).await.is_empty() {
                self.finish(End::Drop);
                return;
            }
            self.notify.notify();
        }
    }

    /// Returns the next output to send, `Some(None)` if the session has ended, or `None` if there
    /// is no output yet.
    fn next_output(&self) -> Option<Option<Output>> {
        let mut engine = self.server.engine();
        let Some(session) = engine.sessions.get(&self.id) else {
            return Some(None);
        };

        let end = session.end;
        if !session.output.is_empty() {
            return Some(Some(engine.take_output(self.id)));
        }
        end.map(|_| None)
    }

    async fn until_dropped(&self) {
        self.notify
            .until(|| (self.end() == Some(End::Drop)).then_some(()))
            .await;
    }

    fn end(&self) -> Option<End> {
        self.server
            .engine()
            .sessions
            .get(&self.id)
            .map_or(Some(End::Drop), |session| session.end)
    }

    fn finish(&self, end: End) {
        if let Some(session) = self.server.engine().sessions.get_mut(&self.id)
            && session.end != Some(End::Drop)
        {
            session.end = Some(end);
        }
        self.notify.notify();
    }
}

fn address(address: IpSocketAddress) -> String {
    match address {
        IpSocketAddress::Ipv4(address) => {
            let (a, b, c, d) = address.address;
            format!("{a}.{b}.{c}.{d}:{}", address.port)
        }
        IpSocketAddress::Ipv6(address) => {
            let (a, b, c, d, e, f, g, h) = address.address;
            format!(
                "[{}]:{}",
                std::net::Ipv6Addr::new(a, b, c, d, e, f, g, h),
                address.port
            )
        }
    }
}
