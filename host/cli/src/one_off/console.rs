//! Connects the standard streams of this program to those of a task.
//!
//! Threads of their own read and write the streams of this program, because these calls can block
//! for a long time. The command then still reacts to signals.
use std::io::{self, Read};
use std::thread;

use anyhow::Context;
use bytes::Bytes;
use minicloud_client::NetworkStream;
use minicloud_client::console::Message;
use minicloud_core::task::LogStream;
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::sync::{mpsc, oneshot};

use super::password::Prompts;
use crate::terminal::output::{Escaping, LogWriter};

/// The maximum number of bytes that are read at a time.
const CHUNK_BYTES: usize = 64 << 10;
/// The maximum number of messages that wait for one of the threads.
const QUEUE_MESSAGES: usize = 64;

/// What the task reads.
#[derive(Clone, Copy)]
pub(crate) enum Input {
    Empty,
    /// The standard input of this program.
    Standard,
    /// The same, for a task that may ask for passwords.
    Terminal,
}

/// Whether the task's output has arrived completely.
pub(super) enum Ending {
    Complete,
    /// Some of it is missing for this reason.
    Lost(String),
}

/// Passes on the input and the output until the task has ended.
pub(super) async fn copy(
    stream: NetworkStream,
    input: Input,
    escaping: Escaping,
) -> anyhow::Result<Ending> {
    let (from_node, to_node) = tokio::io::split(stream);
    let sending = async {
        send_input(input, to_node).await?;
        std::future::pending().await
    };

    tokio::select! {
        ending = print_output(from_node, input, escaping) => ending,
        failed = sending => failed,
    }
}

/// Fails only if standard input cannot be read. `print_output` reports problems of the connection.
async fn send_input(input: Input, mut to_node: impl AsyncWrite + Unpin) -> anyhow::Result<()> {
    if let Input::Standard | Input::Terminal = input {
        let (sender, mut chunks) = mpsc::channel(QUEUE_MESSAGES);
        thread::spawn(move || read_standard_input(&sender));

        while let Some(chunk) = chunks.recv().await {
            let message = Message::Input(chunk.context("cannot read standard input")?);
            if message.write(&mut to_node).await.is_err() {
                return Ok(());
            }
        }
    }

    Message::End.write(&mut to_node).await.ok();
    Ok(())
}

fn read_standard_input(chunks: &mpsc::Sender<io::Result<Bytes>>) {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let chunk = match io::stdin().read(&mut buffer) {
            Ok(0) => return,
            Ok(count) => Ok(Bytes::copy_from_slice(&buffer[..count])),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => Err(error),
        };
        if chunks.blocking_send(chunk).is_err() {
            return;
        }
    }
}

async fn print_output(
    from_node: impl AsyncRead + Unpin,
    input: Input,
    escaping: Escaping,
) -> anyhow::Result<Ending> {
    let (sender, chunks) = mpsc::channel(QUEUE_MESSAGES);
    let (result, written) = oneshot::channel();
    thread::spawn(move || result.send(write_standard_streams(chunks, escaping)));

    let mut from_node = BufReader::with_capacity(CHUNK_BYTES, from_node);
    let mut prompts = matches!(input, Input::Terminal).then(Prompts::default);
    let receiving = async move {
        loop {
            match Message::read(&mut from_node).await {
                Ok(Message::Output(stream, mut bytes)) => {
                    if let Some(prompts) = &mut prompts {
                        bytes = prompts.follow(bytes);
                    }
                    drop(sender.send((stream, bytes)).await);
                }
                Ok(Message::Lost(reason)) => return anyhow::Ok(Ending::Lost(reason)),
                Ok(Message::End | Message::Input(_)) => return Ok(Ending::Complete),
                Err(error) => {
                    let reason = format!("lost the connection to this node: {error}");
                    return Ok(Ending::Lost(reason));
                }
            }
        }
    };

    let (ending, ()) = tokio::try_join!(receiving, async { written.await? })?;
    Ok(ending)
}

fn write_standard_streams(
    mut chunks: mpsc::Receiver<(LogStream, Bytes)>,
    escaping: Escaping,
) -> anyhow::Result<()> {
    let mut stdout = LogWriter::new(LogStream::Stdout, escaping);
    let mut stderr = LogWriter::new(LogStream::Stderr, escaping);

    while let Some((stream, bytes)) = chunks.blocking_recv() {
        match stream {
            LogStream::Stdout => stdout.print(&bytes)?,
            LogStream::Stderr => stderr.print(&bytes)?,
        }
    }
    Ok(())
}
