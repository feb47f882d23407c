//! Measures a connection that a guest reads and writes itself, such as that of Redis or of a Node.js server.
//!
//! A request lasts from its first byte until the first byte in the other direction. Requests that a client sends
//! without waiting for their answers therefore count as one.
//!
//! If the connection carries HTTP/1, a request lasts until its final status, which can make it an error. Its method
//! and path are kept only while someone watches. After an upgrade, the connection is like any other.
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use http::StatusCode;
use parking_lot::Mutex;

use super::http1::{Http1, METHOD_BYTES_MAX, Step, method_and_path};
use super::meter::micros;
use super::observation::shortened;
use super::{Flow, Meter, Monitor, Point, RequestRecord, Side};
use crate::limits::RECORD_TEXT_BYTES_MAX;

/// The value of `began_us` between two requests.
const IDLE: u64 = u64::MAX;
/// A method, a space and a path.
const LINE_BYTES_MAX: usize = METHOD_BYTES_MAX + 1 + RECORD_TEXT_BYTES_MAX;

#[derive(Debug)]
pub(crate) struct Exchanges {
    monitor: Monitor,
    meter: Arc<Meter>,
    point: Point,
    opened: Instant,
    /// The start of the current request, since `opened`.
    began_us: AtomicU64,
    /// Other protocols need no lock.
    may_be_http: AtomicBool,
    http: Mutex<Http>,
}

#[derive(Debug, Default)]
struct Http {
    reader: Http1,
    /// The first bytes of the current request, if a watcher wants it.
    line: Option<Vec<u8>>,
}

impl Exchanges {
    pub(crate) fn new(monitor: &Monitor, flow: Flow, point: Point) -> Box<Exchanges> {
        Box::new(Exchanges {
            monitor: monitor.clone(),
            meter: monitor.meter(flow),
            point,
            opened: Instant::now(),
            began_us: AtomicU64::new(IDLE),
            may_be_http: AtomicBool::new(true),
            http: Mutex::default(),
        })
    }

    pub(crate) fn sent(&self, bytes: &[u8]) {
        match self.point.side {
            Side::Caller => self.request(bytes),
            _ => self.answer(bytes),
        }
    }

    pub(crate) fn received(&self, bytes: &[u8]) {
        match self.point.side {
            Side::Caller => self.answer(bytes),
            _ => self.request(bytes),
        }
    }

    fn request(&self, bytes: &[u8]) {
        if !self.may_be_http.load(Ordering::Relaxed) {
            return self.begin();
        }

        let mut http = self.http.lock();
        match http.reader.read_client(bytes) {
            Step::Request => {
                self.begin();
                let is_wanted = self.monitor.is_wanted(self.point);
                let buffer = || Vec::with_capacity(LINE_BYTES_MAX);
                http.line = is_wanted.then(buffer);
            }
            Step::OtherProtocol => {
                self.may_be_http.store(false, Ordering::Relaxed);
                self.begin();
            }
            _ => {}
        }

        if let Some(line) = &mut http.line {
            let room = LINE_BYTES_MAX - line.len();
            line.extend_from_slice(&bytes[..bytes.len().min(room)]);
        }
    }

    fn answer(&self, bytes: &[u8]) {
        if !self.may_be_http.load(Ordering::Relaxed) {
            return self.end_unknown();
        }

        let mut http = self.http.lock();
        match http.reader.read_server(bytes) {
            Step::Response(status) => {
                let is_upgrade = status == StatusCode::SWITCHING_PROTOCOLS;
                self.may_be_http.store(!is_upgrade, Ordering::Relaxed);
                self.end_http(http.line.take(), Some(status));
            }
            Step::OtherProtocol => {
                self.may_be_http.store(false, Ordering::Relaxed);
                *http = Http::default();
                self.end_unknown();
            }
            _ => {}
        }
    }

    fn begin(&self) {
        if self.began_us.load(Ordering::Relaxed) == IDLE {
            self.began_us
                .store(micros(self.opened.elapsed()), Ordering::Relaxed);
        }
    }

    /// Returns the duration of the current request, if there is one.
    fn end(&self) -> Option<Duration> {
        let began_us = self.began_us.load(Ordering::Relaxed);
        if began_us == IDLE {
            return None;
        }
        self.began_us.store(IDLE, Ordering::Relaxed);

        let began = Duration::from_micros(began_us);
        Some(self.opened.elapsed().saturating_sub(began))
    }

    fn end_unknown(&self) {
        let Some(duration) = self.end() else { return };
        self.meter.count(duration);
        if self.monitor.is_wanted(self.point) {
            self.monitor
                .publish(RequestRecord::at(self.point).ended_after(duration));
        }
    }

    /// `status` is `None` if there was no response.
    fn end_http(&self, line: Option<Vec<u8>>, status: Option<StatusCode>) {
        let Some(duration) = self.end() else { return };
        match status {
            Some(status) if !status.is_server_error() => self.meter.count(duration),
            _ => self.meter.count_error(duration),
        }

        let Some(line) = line else { return };
        let (method, path) = method_and_path(&line);
        let record = self.monitor.0.account.charge(|| RequestRecord {
            method: shortened(method),
            path: shortened(path),
            status: status.map(|status| status.as_u16()),
            ..RequestRecord::at(self.point)
        });
        self.monitor.publish(record.ended_after(duration));
    }
}

impl Drop for Exchanges {
    fn drop(&mut self) {
        let Http { reader, line } = std::mem::take(self.http.get_mut());
        if reader.is_unanswered() {
            self.end_http(line, None);
        }
    }
}
