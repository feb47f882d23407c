//! The timeouts of transfers, with a short read timeout and servers on loopback.
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::*;

const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between two steps of a slow server.
const STEP: Duration = Duration::from_millis(200);
const STEPS: usize = 15;

/// Returns a connection to a server that reads the head of one request, and then calls `serve`.
async fn connect<F>(serve: impl FnOnce(BufReader<TcpStream>) -> F + Send + 'static) -> Connection
where
    F: Future<Output = ()> + Send,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let mut line = String::new();
        while stream.read_line(&mut line).await.unwrap() > "\r\n".len() {}
        serve(stream).await;
    });

    let url = format!("http://{address}").parse().unwrap();
    Connection {
        read_timeout: READ_TIMEOUT,
        ..Connection::new(&address, url).unwrap()
    }
}

async fn upload(connection: &Connection, size_bytes: usize) -> Result<Response, Failure> {
    let mut request = Request::new(Method::PUT, connection.url.clone());
    request.body = vec![7; size_bytes].into();
    connection.send(&request, None).await
}

async fn download(connection: &Connection) -> Result<Bytes, Failure> {
    let request = Request::new(Method::GET, connection.url.clone());
    connection
        .document(connection.send(&request, None).await?)
        .await
}

#[track_caller]
fn assert_silent(failure: Failure) {
    let message = failure.error.to_string();
    assert!(message.ends_with("it does not answer"), "{message}");
    assert_eq!(failure.retry_after, None);
}

#[tokio::test]
async fn a_slow_upload_outlasts_the_read_timeout() {
    // The sockets take all of it at once, so the client observes no progress.
    const PIECE_BYTES: usize = 8 << 10;
    let connection = connect(|mut stream| async move {
        for _ in 0..STEPS {
            sleep(STEP).await;
            stream.read_exact(&mut [0; PIECE_BYTES]).await.unwrap();
        }
        stream
            .write_all(b"HTTP/1.1 201 Created\r\n\r\n")
            .await
            .unwrap();
    })
    .await;

    let response = upload(&connection, STEPS * PIECE_BYTES).await.unwrap();
    assert_eq!(response.status(), StatusCode::CREATED);
}

#[tokio::test]
async fn an_upload_without_an_answer_times_out() {
    let connection = connect(|stream| async move {
        let _open = stream;
        std::future::pending().await
    })
    .await;
    assert_silent(upload(&connection, 1_000).await.unwrap_err());
    assert_eq!(drain_time(u64::MAX), REGISTRY_DRAIN_TIMEOUT);
}

#[tokio::test]
async fn a_download_times_out_only_if_it_stalls() {
    let serve = |sent_bytes: usize| {
        move |mut stream: BufReader<TcpStream>| async move {
            let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {STEPS}\r\n\r\n");
            stream.write_all(head.as_bytes()).await.unwrap();
            for _ in 0..sent_bytes {
                sleep(STEP).await;
                stream.write_all(b"x").await.unwrap();
            }
            std::future::pending().await
        }
    };
    let (slow, stalled) = (connect(serve(STEPS)).await, connect(serve(1)).await);

    let (slow, stalled) = tokio::join!(download(&slow), download(&stalled));
    assert_eq!(slow.unwrap().len(), STEPS);
    assert_silent(stalled.unwrap_err());
}
