//! The log messages of all nodes and the events of a simulation, with their virtual times.
use std::fmt;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};

use tokio::time::Instant;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

/// The log is cut off at this size.
const BYTES_MAX: usize = 64 << 20;

/// The log of one simulation. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// Runs a simulation and records its log.
    pub(crate) fn record<T>(&self, simulation: impl FnOnce() -> T) -> T {
        let subscriber = tracing_subscriber::fmt()
            .with_env_filter(EnvFilter::new("minicloud_node=debug,sim=info"))
            .with_ansi(false)
            .with_timer(VirtualTime::default())
            .with_writer(self.clone())
            .finish();
        tracing::subscriber::with_default(subscriber, simulation)
    }

    pub(crate) fn save(&self, path: &Path) {
        std::fs::write(path, &*self.0.lock().unwrap()).unwrap();
    }
}

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut log = self.0.lock().unwrap();
        if log.len() < BYTES_MAX {
            log.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Log {
    type Writer = Log;

    fn make_writer(&'a self) -> Log {
        self.clone()
    }
}

/// The virtual time since the first message, in seconds.
#[derive(Default)]
struct VirtualTime(OnceLock<Instant>);

impl FormatTime for VirtualTime {
    fn format_time(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let start = self.0.get_or_init(Instant::now);
        write!(writer, "{:>9.3}", start.elapsed().as_secs_f64())
    }
}
