//! Writes to the state of a cluster through the API, and measures the time of writes.
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context;
use minicloud_client::Client;
use minicloud_client::types::CreateVolume;

/// Writes of one client, one after the other. They show how long one write takes.
const SINGLE_WRITES: usize = 300;

/// A client of the API of one node. Each write creates a volume.
pub struct Writer {
    runtime: tokio::runtime::Runtime,
    client: Client,
}

impl Writer {
    pub fn connect(data_dir: &Path) -> anyhow::Result<Writer> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let client = runtime.block_on(Client::connect_data_dir(data_dir))?;
        Ok(Writer { runtime, client })
    }

    pub fn put(&mut self, name: &str) -> anyhow::Result<()> {
        let volume = CreateVolume {
            name: name.to_owned(),
            driver: None,
            labels: [].into(),
            ..CreateVolume::default()
        };
        self.runtime.block_on(self.client.create_volume(&volume))?;
        Ok(())
    }
}

/// Measures writes, one after the other.
pub fn time_writes(
    run: usize,
    mut put: impl FnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<Vec<Duration>> {
    let mut times = Vec::with_capacity(SINGLE_WRITES);
    for number in 0..SINGLE_WRITES {
        let started = Instant::now();
        put(&format!("single-{run}-{number}"))?;
        times.push(started.elapsed());
    }
    Ok(times)
}

/// Measures writes of several threads, each with a client of its own.
pub fn writes_per_second<C>(
    run: usize,
    (writers, writes_per_writer): (usize, usize),
    connect: impl Fn() -> anyhow::Result<C> + Sync,
    put: impl Fn(&mut C, &str) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<f64> {
    let (connect, put) = (&connect, &put);
    let write = |writer: usize| -> anyhow::Result<()> {
        let mut client = connect()?;
        for number in 0..writes_per_writer {
            put(&mut client, &format!("many-{run}-{writer}-{number}"))?;
        }
        Ok(())
    };

    let started = Instant::now();
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..writers)
            .map(|writer| scope.spawn(move || write(writer)))
            .collect();
        for thread in threads {
            thread.join().ok().context("a writer panicked")??;
        }
        anyhow::Ok(())
    })?;
    Ok((writers * writes_per_writer) as f64 / started.elapsed().as_secs_f64())
}
