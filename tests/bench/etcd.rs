//! Writes that three nodes acknowledge, compared with three nodes of etcd. These figures have no
//! aim, because the two programs store different things. Both write to the disks of a majority
//! before they answer.
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::ensure;

use crate::cluster::{Cluster, wait_for};
use crate::figure::{Figure, Unit};
use crate::peer::{ReferenceServer, free_address, program};
use crate::writer::{Writer, time_writes, writes_per_second};

const NODES: usize = 3;
const RUNS: usize = 3;
/// The clients that write at the same time, and the writes of each.
const LOAD: (usize, usize) = (16, 60);

pub fn run() -> anyhow::Result<Vec<Figure>> {
    let etcd_nodes = start_etcd()?;
    let etcd = etcd_nodes[0].address;
    wait_for("etcd accepts a write", || {
        Etcd::connect(etcd).ok()?.put("first").ok()
    })?;

    let cluster = Cluster::with_managers(NODES)?;
    let data_dir = &cluster.nodes[0].data_dir;

    let (mut times, mut etcd_times) = (Vec::new(), Vec::new());
    let (mut rates, mut etcd_rates) = (Vec::new(), Vec::new());
    for run in 0..RUNS {
        let mut client = Writer::connect(data_dir)?;
        times.extend(time_writes(run, |name| client.put(name))?);
        let mut client = Etcd::connect(etcd)?;
        etcd_times.extend(time_writes(run, |name| client.put(name))?);

        rates.push(writes_per_second(
            run,
            LOAD,
            || Writer::connect(data_dir),
            Writer::put,
        )?);
        etcd_rates.push(writes_per_second(
            run,
            LOAD,
            || Etcd::connect(etcd),
            Etcd::put,
        )?);
    }

    Ok(vec![
        Figure::of_durations(
            "writes",
            "a write that three nodes acknowledge, p50",
            Unit::Millis,
            &times,
        ),
        Figure::of_durations(
            "etcd-writes",
            "the same with etcd",
            Unit::Millis,
            &etcd_times,
        ),
        Figure::new(
            "writes-rate",
            "such writes by 16 clients at the same time",
            Unit::PerSecond,
            rates,
        ),
        Figure::new(
            "etcd-writes-rate",
            "the same with etcd",
            Unit::PerSecond,
            etcd_rates,
        ),
    ])
}

/// Starts the nodes of an etcd cluster.
fn start_etcd() -> anyhow::Result<Vec<ReferenceServer>> {
    let program = program("etcd", "etcd-server")?;
    let mut urls = Vec::new();
    let mut members = Vec::new();
    for number in 0..NODES {
        let url = format!("http://{}", free_address()?);
        members.push(format!("e{number}={url}"));
        urls.push(url);
    }

    let mut nodes = Vec::new();
    for (number, url) in urls.iter().enumerate() {
        nodes.push(ReferenceServer::start(&program, |folder, address| {
            let data_dir = folder.join("data").display().to_string();
            let client_url = format!("http://{address}");
            Ok(vec![
                format!("--name=e{number}"),
                format!("--data-dir={data_dir}"),
                format!("--listen-peer-urls={url}"),
                format!("--initial-advertise-peer-urls={url}"),
                format!("--listen-client-urls={client_url}"),
                format!("--advertise-client-urls={client_url}"),
                format!("--initial-cluster={}", members.join(",")),
            ])
        })?);
    }
    Ok(nodes)
}

/// A connection to the JSON API of etcd.
struct Etcd(BufReader<TcpStream>);

impl Etcd {
    fn connect(address: SocketAddr) -> anyhow::Result<Etcd> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(10)))?;
        Ok(Etcd(BufReader::new(stream)))
    }

    fn put(&mut self, key: &str) -> anyhow::Result<()> {
        // The API expects base64. Hexadecimal digits are valid base64 if the length is a multiple
        // of four.
        let mut encoded: String = key.bytes().map(|byte| format!("{byte:02x}")).collect();
        while !encoded.len().is_multiple_of(4) {
            encoded.push('A');
        }
        let body = format!(r#"{{"key":"{encoded}","value":"{encoded}"}}"#);
        let request = format!(
            "POST /v3/kv/put HTTP/1.1\r\n\
             host: etcd\r\n\
             content-type: application/json\r\n\
             content-length: {}\r\n\r\n\
             {body}",
            body.len()
        );
        self.0.get_mut().write_all(request.as_bytes())?;

        let mut line = String::new();
        self.0.read_line(&mut line)?;
        ensure!(line.contains(" 200 "), "etcd: {line}");
        let mut length = 0;
        loop {
            line.clear();
            self.0.read_line(&mut line)?;
            let Some((name, value)) = line.split_once(':') else {
                break;
            };
            if name.eq_ignore_ascii_case("content-length") {
                length = value.trim().parse()?;
            }
        }
        let mut answer = vec![0; length];
        self.0.read_exact(&mut answer)?;
        Ok(())
    }
}
