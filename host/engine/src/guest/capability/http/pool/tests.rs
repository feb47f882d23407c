//! A request races with the end of its pooled connection, on two threads.
use std::time::Duration;

use minicloud_net::Connection;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::*;
use crate::cpu::scheduler::tests::scheduler;

const ROUNDS: u32 = 10_000;
const HANG_TIMEOUT: Duration = Duration::from_secs(30);

async fn answer(mut connection: Connection) -> std::io::Result<()> {
    while connection.read(&mut [0; 1024]).await? > 0 {
        connection.write_all(b"HTTP/1.1 204 OK\r\n\r\n").await?;
    }
    Ok(())
}

/// Starts a server. Each message to the result closes its connections.
fn serve(net: &TaskNet) -> watch::Sender<()> {
    let listener = net.listen(([0, 0, 0, 0], 80).into(), 64).unwrap();
    let (close, closing) = watch::channel(());

    tokio::spawn(async move {
        while let Ok(connection) = listener.accept().await {
            let mut closing = closing.clone();
            closing.mark_unchanged();
            tokio::spawn(async move {
                tokio::select! {
                    _ = answer(connection) => {}
                    _ = closing.changed() => {}
                }
            });
        }
    });
    close
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_request_does_not_hang_if_its_connection_closes_at_the_same_moment() {
    let (scheduler, _) = scheduler(0);
    let (spawner, _running) = Spawner::new(Handle::current(), &scheduler);
    let tls = Arc::new(TlsClient::new(scheduler.net.clone(), spawner.clone()));
    let pool = HttpPool::new(scheduler.net.clone(), tls, spawner);
    let close = serve(pool.net());

    let mut answers = 0;
    for round in 0..ROUNDS {
        let request = Request::get("http://127.0.0.1/").body(WasiBody::default());

        close.send_replace(());
        let send_at = Instant::now() + Duration::from_nanos(97) * (round % 1_000);
        while Instant::now() < send_at {}

        let sending = pool.send(request.unwrap(), Timeouts::new(None));
        match timeout(HANG_TIMEOUT, sending).await {
            Ok(sent) => answers += u32::from(sent.is_ok()),
            Err(_) => panic!("the request of round {round} hangs"),
        }
    }

    // A repeated request can meet another connection that closes.
    assert!(answers > ROUNDS / 2, "{answers}");
}
