//! Says why the server refuses its clients, in lines that `minicloud why` shows.

/// The same reason is reported only once in this time.
const PAUSE_MS: u64 = 10_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    MaxMemory,
    TaskMemory,
    Clients,
}

#[derive(Debug, Default)]
pub struct Refusals {
    /// When each reason was last reported.
    reported_at_ms: [Option<u64>; 3],
    lines: Vec<&'static str>,
}

impl Refusals {
    pub fn note(&mut self, reason: Reason, now_ms: u64) {
        let reported_at_ms = &mut self.reported_at_ms[reason as usize];
        if reported_at_ms.is_some_and(|at| now_ms.abs_diff(at) < PAUSE_MS) {
            return;
        }
        *reported_at_ms = Some(now_ms);

        self.lines.push(match reason {
            Reason::MaxMemory => "[refused] writes, because its data has reached maxmemory; raise its argument --maxmemory, or let it evict keys with --maxmemory-policy allkeys-lru",
            Reason::TaskMemory => "[refused] commands, because its task has no memory left; raise the limit with 'minicloud service update --limit-memory SIZE SERVICE'",
            Reason::Clients => "[refused] a connection, because it has the maximum number of clients; let the clients close or share their connections",
        });
    }

    /// Returns the lines for the log.
    pub fn take_lines(&mut self) -> Vec<&'static str> {
        std::mem::take(&mut self.lines)
    }
}
