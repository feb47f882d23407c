//! Sends requests at a fixed rate, and measures their latency without coordinated omission.
//!
//! Each request has a time in a schedule, and its latency counts from then. A server that stalls is therefore also
//! charged for the requests that could not be sent meanwhile.
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

const CONNECTIONS: u32 = 8;
const SECONDS: u32 = 2;
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the latencies of `GET /` in milliseconds, the shortest first. The body must be one line of text.
pub(crate) fn latencies_ms(address: SocketAddr, per_second: u32) -> anyhow::Result<Vec<f64>> {
    let start = Instant::now() + Duration::from_millis(50);
    let client = |first: u32| -> anyhow::Result<Vec<f64>> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;

        let mut latencies = Vec::new();
        for number in (first..per_second * SECONDS).step_by(CONNECTIONS as usize) {
            let due = start + Duration::from_secs(number.into()) / per_second;
            sleep(due.saturating_duration_since(Instant::now()));
            get(&mut stream)?;
            latencies.push(due.elapsed().as_secs_f64() * 1e3);
        }
        Ok(latencies)
    };

    let mut latencies = Vec::new();
    scope(|scope| {
        let clients =
            Vec::from_iter((0..CONNECTIONS).map(|first| scope.spawn(move || client(first))));
        for client in clients {
            latencies.extend(client.join().ok().context("a client panicked")??);
        }
        anyhow::Ok(())
    })?;
    latencies.sort_by(f64::total_cmp);
    Ok(latencies)
}

fn get(stream: &mut TcpStream) -> anyhow::Result<()> {
    stream.write_all(b"GET / HTTP/1.1\r\nhost: bench\r\n\r\n")?;

    // The head ends with CRLF, so a bare line feed is the end of a body with a length.
    let (mut response, mut buffer) = (Vec::new(), [0; 1_024]);
    let is_complete = |response: &[u8]| {
        response.ends_with(b"\r\n0\r\n\r\n")
            || (response.ends_with(b"\n") && !response.ends_with(b"\r\n"))
    };
    while !is_complete(&response) {
        let count = stream.read(&mut buffer)?;
        ensure!(count > 0, "the server has closed the connection");
        response.extend_from_slice(&buffer[..count]);
    }
    ensure!(
        response.starts_with(b"HTTP/1.1 200 "),
        "a request has failed"
    );
    Ok(())
}
