//! Copies data between the connection of a task and its socket to a server outside the cluster.
//!
//! Unlike the overlay's pump, it delivers the data that came before a reset, because servers send their
//! error message that way. It also leaves no unsent data behind in the kernel.
use std::future::poll_fn;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::{BufMut, Bytes, BytesMut};
use minicloud_net::limits::WRITE_BYTES_MAX;
use minicloud_net::{Connection, PipeReader, PipeWriter};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::task::coop::consume_budget;
use tokio::time::sleep;

use crate::limits::{EGRESS_CLOSE_CHECK_INTERVAL, EGRESS_DISCARDED_BYTES_MAX};

/// Returns when the connection has ended. Resets it if `end` resolves first.
pub(super) async fn relay(
    mut socket: TcpStream,
    connection: Connection,
    end: impl Future<Output = ()>,
) {
    let (from_task, mut to_task) = connection.into_split();
    let is_complete = tokio::select! {
        biased;
        () = end => false,
        result = copy(&mut socket, from_task, &mut to_task) => result.is_ok(),
    };

    if !is_complete {
        let _ = socket.set_zero_linger();
        to_task.fail();
    }
}

async fn copy(
    socket: &mut TcpStream,
    from_task: PipeReader,
    to_task: &mut PipeWriter,
) -> io::Result<()> {
    // The kernel reports a reset only once. If a write gets it, the reads end as if nothing had happened.
    let was_reset = AtomicBool::new(false);
    let (from_server, to_server) = socket.split();
    tokio::try_join!(
        upload(from_task, to_server, &was_reset),
        download(from_server, to_task, &was_reset)
    )?;

    // The socket has a peer until that has acknowledged all data.
    while socket.peer_addr().is_ok() {
        sleep(EGRESS_CLOSE_CHECK_INTERVAL).await;
    }
    Ok(())
}

async fn upload(
    mut task: PipeReader,
    mut server: WriteHalf<'_>,
    was_reset: &AtomicBool,
) -> io::Result<()> {
    loop {
        let chunk = poll_fn(|cx| task.poll_read_bytes(cx, WRITE_BYTES_MAX)).await?;
        if chunk.is_empty() {
            let _ = server.shutdown().await;
            return Ok(());
        }

        if let Err(error) = server.write_all(&chunk).await {
            // A broken pipe means that the server had finished its own data first.
            was_reset.store(error.kind() != io::ErrorKind::BrokenPipe, Ordering::Relaxed);
            return Ok(());
        }
    }
}

async fn download(
    server: ReadHalf<'_>,
    task: &mut PipeWriter,
    was_reset: &AtomicBool,
) -> io::Result<()> {
    let mut discarded_bytes = 0;
    while discarded_bytes < EGRESS_DISCARDED_BYTES_MAX {
        let room = poll_fn(|cx| task.poll_writable(cx))
            .await
            .unwrap_or(WRITE_BYTES_MAX);
        let chunk = read(&server, task, room.min(WRITE_BYTES_MAX)).await?;

        let bytes = chunk.len();
        if bytes == 0 && was_reset.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        if bytes == 0 {
            task.finish();
            return Ok(());
        }

        if task.is_discarded() || task.push(chunk).is_err() {
            discarded_bytes += bytes;
        }
        consume_budget().await;
    }

    // Nobody pays for data that the task does not read, so the server has to wait from now on.
    poll_fn(|cx| task.poll_closed(cx)).await;
    Err(io::ErrorKind::ConnectionAborted.into())
}

/// Allocates only when data has arrived, and keeps only as much memory as the data needs.
async fn read(server: &ReadHalf<'_>, task: &PipeWriter, bytes_max: usize) -> io::Result<Bytes> {
    loop {
        server.readable().await?;

        let mut buffer = task.charge(|| BytesMut::with_capacity(bytes_max));
        match server.try_read_buf(&mut (&mut buffer).limit(bytes_max)) {
            Ok(bytes) if bytes == bytes_max => return Ok(buffer.freeze()),
            Ok(_) => return Ok(task.charge(|| Bytes::copy_from_slice(&buffer))),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;

    use super::*;

    /// Returns the ends of the task and of the server, and the relay between them.
    async fn connected() -> (Connection, TcpStream, JoinHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let socket = TcpStream::connect(address).await.unwrap();

        let (near, far) = Connection::pair(address, address);
        let running = tokio::spawn(relay(socket, far, pending()));
        (near, listener.accept().await.unwrap().0, running)
    }

    #[tokio::test]
    async fn an_answer_arrives_before_the_reset_that_follows_it() {
        let (mut task, mut server, running) = connected().await;
        server.write_all(b"wrong password").await.unwrap();
        server.set_zero_linger().unwrap();
        drop(server);
        running.await.unwrap();

        let mut answer = Vec::new();
        let error = task.read_to_end(&mut answer).await.unwrap_err();
        assert_eq!(answer, b"wrong password");
        assert_eq!(error.kind(), io::ErrorKind::ConnectionReset);
    }

    #[tokio::test]
    async fn the_last_data_of_a_task_arrives_although_it_has_not_read_a_greeting() {
        let (mut task, mut server, running) = connected().await;
        server.write_all(b"hello").await.unwrap();
        task.write_all(&[7; 200_000]).await.unwrap();
        drop(task);

        assert_eq!(server.read_to_end(&mut Vec::new()).await.unwrap(), 200_000);
        drop(server);
        running.await.unwrap();
    }

    #[tokio::test]
    async fn a_server_cannot_send_forever_to_a_closed_connection() {
        let (task, mut server, _) = connected().await;
        drop(task);

        let mut flood = tokio::io::repeat(0).take(1 << 30);
        tokio::io::copy(&mut flood, &mut server).await.unwrap_err();
    }
}
