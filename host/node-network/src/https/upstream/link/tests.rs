//! Links whose client or task has left.
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::time::{Instant, sleep};

use super::*;
use crate::https::fairness::budget::Budget;

const BUDGET_BYTES: usize = 64 << 20;

fn address() -> SocketAddr {
    ([10, 0, 0, 1], 80).into()
}

fn client() -> Share {
    Share::new(Arc::new(Budget::new(BUDGET_BYTES)), address().ip(), None)
}

/// The paused clock advances only when no other work is left.
async fn settle() {
    sleep(Duration::from_millis(1)).await;
}

/// Returns a link and the task's end of it.
async fn open(version: HttpVersion, user: &Share) -> (Link, Connection) {
    let (node, task) = Connection::pair(address(), address());
    let link = Link::open(node, version, user).await.unwrap();
    settle().await;
    (link, task)
}

/// Leaves a link whose work never ends, as in an upload that the task does not read.
async fn abandon_upload(user: &Share) -> Connection {
    let (link, task) = open(HttpVersion::Http2, user).await;
    let Sender::Http2(sender) = &link.sender else {
        panic!("the link uses HTTP/2");
    };
    let sender = sender.clone();
    link.driver.execute(async move {
        std::future::pending::<()>().await;
        drop(sender);
    });

    link.close_after_upload();
    user.ended().cancel();
    settle().await;
    task
}

async fn time_until_closed(mut task: Connection) -> Duration {
    let (start, mut bytes) = (Instant::now(), Vec::new());
    let _ = timeout(limits::HTTPS_IDLE_TIMEOUT, task.read_to_end(&mut bytes)).await;
    start.elapsed()
}

#[tokio::test(start_paused = true)]
async fn only_an_http1_link_serves_other_clients_and_outlasts_its_own() {
    for (version, is_shared) in [(HttpVersion::Http1, true), (HttpVersion::Http2, false)] {
        let user = client();
        let (link, _task) = open(version, &user).await;
        assert!(link.can_serve(&user) && !link.is_useless());
        assert_eq!(link.can_serve(&client()), is_shared);

        user.ended().cancel();
        assert_eq!(link.is_useless(), !is_shared);
    }
}

#[tokio::test(start_paused = true)]
async fn an_upload_has_a_limited_time_after_its_client_has_left() {
    let time = time_until_closed(abandon_upload(&client()).await).await;
    assert!(
        !time.is_zero() && time <= limits::HTTPS_CLOSE_TIMEOUT,
        "{time:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_full_budget_ends_an_upload_at_once_if_its_client_has_left() {
    let user = client();
    let task = abandon_upload(&user).await;

    let other = user.budget().add(address().ip());
    let mut memory = other.account.reservation();
    memory.grow_to(2 * BUDGET_BYTES);
    user.budget().count_growth(&other);

    assert_eq!(time_until_closed(task).await, Duration::ZERO);
}

/// This test races two threads, so it uses the real clock.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_request_fails_if_its_link_closes_at_the_same_moment() {
    const ROUNDS: u32 = 20_000;
    let user = client();

    for round in 0..ROUNDS {
        let version = [HttpVersion::Http1, HttpVersion::Http2][round as usize % 2];
        let (node, task) = Connection::pair(address(), address());
        let mut link = Link::open(node, version, &user).await.unwrap();
        let request = Request::get("https://a.test/").body(Upload::default());

        drop(task);
        let send_at = Instant::now() + Duration::from_nanos(97) * (round % 2_000);
        while Instant::now() < send_at {}

        let sent = timeout(
            limits::HTTPS_IDLE_TIMEOUT,
            link.send(request.unwrap(), &user),
        )
        .await;
        assert!(
            matches!(sent, Ok(Some(Err(_)))),
            "{version:?}, round {round}"
        );
    }
}
