//! The visitors of one server. Each gets the page nine times on one connection, and then adds a note.
use std::sync::atomic::{AtomicBool, Ordering};

use crate::support::laptop::Laptop;

#[derive(Default)]
pub(super) struct Visits {
    /// The notes that were acknowledged.
    pub added: usize,
    server: usize,
    seconds: Vec<f64>,
    failures: Vec<String>,
}

impl Visits {
    pub(super) fn until(has_ended: &AtomicBool, laptop: &Laptop, server: usize) -> Visits {
        let options = format!(
            "-sk --noproxy '*' --max-time 30 --connect-to ::10.77.0.{server}: -o /dev/null \
             -w '%{{http_code}} %{{time_total}} %{{errormsg}}\\n'"
        );
        let line = format!(
            "curl --rate 5/s {options} 'https://app.localhost/?[1-9]' \
             --next {options} --json '{{\"text\": \"tea\"}}' https://app.localhost/api/notes"
        );

        let mut visits = Visits {
            server,
            ..Visits::default()
        };
        while !has_ended.load(Ordering::Relaxed) {
            let outcome = laptop.run(&line);
            assert_eq!(outcome.out.lines().count(), 10, "{outcome:?}");
            outcome.out.lines().for_each(|line| visits.count(line));
        }
        visits
    }

    fn count(&mut self, line: &str) {
        match Vec::from_iter(line.split_whitespace())[..] {
            [status @ ("200" | "201"), seconds] => {
                self.added += usize::from(status == "201");
                self.seconds.push(seconds.parse().unwrap());
            }
            _ => {
                let failure = format!("a request to server{} has failed: {line}", self.server);
                eprintln!("{failure}");
                self.failures.push(failure);
            }
        }
    }

    /// Prints the times of the requests, and returns the failures.
    pub(super) fn report(&self) -> Vec<String> {
        let mut seconds = self.seconds.clone();
        seconds.sort_by(f64::total_cmp);
        let [p50, p99, longest] =
            [50, 99, 100].map(|percent| seconds[(seconds.len() - 1) * percent / 100]);

        let (server, count, failed) = (self.server, seconds.len(), self.failures.len());
        eprintln!(
            "server{server}: {count} requests, {failed} failed; p50 {p50} s, p99 {p99} s, longest {longest} s"
        );
        self.failures.clone()
    }
}
