//! The consoles of the tasks of this node: their standard streams, for the client of `minicloud run`.
//!
//! `agent` opens a console when it gets a task that has one. The manager to which the client is
//! connected then opens a stream of the kind `Console`, and sends the id of the task in a frame. The
//! messages of [`minicloud_client::console`] follow in both directions.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_client::console::Message;
use minicloud_core::id::TaskId;
use minicloud_core::task::LogStream;
use minicloud_net::{PipeWriter, pipe};
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::STREAM_KIND_TIMEOUT;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufWriter};
use tokio::sync::{Notify, mpsc};
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::executor::Console;
use crate::limits::{CONSOLE_BUFFER_BYTES, CONSOLE_CLIENT_WAIT};

/// The consoles that wait for their clients. Cheap to clone.
#[derive(Clone, Default)]
pub struct Consoles(Arc<Shared>);

#[derive(Default)]
struct Shared {
    waiting: Mutex<BTreeMap<TaskId, ClientEnd>>,
    opened: Notify,
}

/// Once this is dropped, the output of the task goes only to its log.
struct ClientEnd {
    input: Input,
    output: mpsc::UnboundedReceiver<(LogStream, Bytes)>,
}

/// The standard input of a task. If it is dropped before its end, the task gets an error, so that it
/// does not take a part of its input for the whole.
struct Input(PipeWriter);

impl Drop for Input {
    fn drop(&mut self) {
        self.0.reset();
    }
}

impl Consoles {
    /// Returns the task's end of a new console. The client must attach within
    /// [`CONSOLE_CLIENT_WAIT`].
    pub fn open(&self, task: TaskId) -> Console {
        let (input_writer, input) = pipe(CONSOLE_BUFFER_BYTES);
        let (output, output_receiver) = mpsc::unbounded_channel();
        let client_end = ClientEnd {
            input: Input(input_writer),
            output: output_receiver,
        };
        self.0.waiting.lock().insert(task, client_end);
        self.0.opened.notify_waiters();

        let shared = self.0.clone();
        crate::spawn(async move {
            sleep(CONSOLE_CLIENT_WAIT).await;
            shared.waiting.lock().remove(&task);
        });
        Console { input, output }
    }

    /// Waits for the console, because the client can be quicker than the view of this node.
    async fn take(&self, task: TaskId) -> ClientEnd {
        loop {
            let opened = self.0.opened.notified();
            if let Some(client_end) = self.0.waiting.lock().remove(&task) {
                return client_end;
            }
            opened.await;
        }
    }

    async fn attach(&self, mut stream: BoxStream) -> io::Result<()> {
        let task: TaskId = timeout(STREAM_KIND_TIMEOUT, frame::expect(&mut stream)).await??;
        let Ok(client_end) = timeout(CONSOLE_CLIENT_WAIT, self.take(task)).await else {
            let reason = "another client was attached to the task, or this one came too late";
            Message::Lost(reason.to_owned()).write(&mut stream).await?;
            return stream.shutdown().await;
        };

        let (from_client, to_client) = tokio::io::split(stream);
        tokio::select! {
            sent = send_output(client_end.output, to_client) => sent,
            disconnected = receive_input(from_client, client_end.input) => disconnected,
        }
    }
}

#[async_trait]
impl StreamService for Consoles {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        if let Err(error) = self.attach(stream).await {
            debug!(node = %peer.node, %error, "the client of a console has disconnected");
        }
    }
}

/// Returns when the task has ended and all of its output is sent.
async fn send_output(
    mut output: mpsc::UnboundedReceiver<(LogStream, Bytes)>,
    stream: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let mut stream = BufWriter::with_capacity(CONSOLE_BUFFER_BYTES, stream);
    while let Some((kind, bytes)) = output.recv().await {
        Message::Output(kind, bytes).write(&mut stream).await?;
        if output.is_empty() {
            stream.flush().await?;
        }
    }

    Message::End.write(&mut stream).await?;
    stream.shutdown().await
}

/// Returns only when the client has disconnected.
async fn receive_input(mut stream: impl AsyncRead + Unpin, mut input: Input) -> io::Result<()> {
    loop {
        match Message::read(&mut stream).await? {
            // A task that has ended needs no more input.
            Message::Input(bytes) => drop(input.0.write_all(&bytes).await),
            _ => input.0.finish(),
        }
    }
}
