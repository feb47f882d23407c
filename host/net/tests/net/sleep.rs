//! The ports of a task that sleeps.
use std::time::Duration;

use futures::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use crate::support::{BLUE, any, at, two_tasks};

#[tokio::test(start_paused = true)]
async fn a_connection_keeps_a_task_awake_or_waits_for_its_next_listener() {
    let (_switch, client, server) = two_tasks();
    let (sleep, timeout) = (server.sleep(), Duration::from_secs(5));
    assert!(!server.fall_asleep(), "nothing could wake it");
    let old = server.listen(any(80), 1).unwrap();

    let first = client.connect(None, at(BLUE, 2, 80)).await.unwrap();
    assert!(!server.fall_asleep());
    tokio::time::sleep(2 * timeout).await;
    drop((first, old.accept().await));
    let left = Instant::now();
    sleep.idle_for(timeout).await;
    assert_eq!((left.elapsed(), server.fall_asleep()), (timeout, true));
    assert!(sleep.called().now_or_never().is_none() && sleep.try_hold().is_none());

    // The old instance is still stopping.
    let mut waiting = Vec::new();
    for number in 0..3 {
        let mut connection = client.connect(None, at(BLUE, 2, 80)).await.unwrap();
        connection.write_u8(number).await.unwrap();
        waiting.push(connection);
    }
    assert!(old.try_accept().unwrap().is_none() && sleep.called().now_or_never().is_some());
    drop(old);

    sleep.begin_waking();
    let new = server.listen(any(80), 1).unwrap();
    for number in 0..3 {
        assert_eq!(new.accept().await.unwrap().read_u8().await.unwrap(), number);
    }
    assert!(!sleep.has_parked_ports());
}

#[tokio::test]
async fn a_task_with_a_udp_socket_stays_awake() {
    let (_switch, _client, server) = two_tasks();
    let _listener = (server.sleep(), server.listen(any(80), 1).unwrap());
    let socket = server.bind_udp(any(53)).unwrap();
    assert!(!server.fall_asleep());

    drop(socket);
    assert!(server.fall_asleep());
}

#[tokio::test]
async fn the_end_of_a_sleeping_task_resets_the_connections_that_wait() {
    let (_switch, client, server) = two_tasks();
    let listener = (server.sleep(), server.listen(any(80), 1).unwrap());
    assert!(server.fall_asleep());
    drop(listener);

    let mut connection = client.connect(None, at(BLUE, 2, 80)).await.unwrap();
    server.close();
    assert!(connection.read_u8().await.is_err());
}
