//! Keeps `compose logs -f --tail` from printing lines twice: first as past output, and then again
//! while it follows the output. `follow` uses it.

/// Remembers which lines of a task are printed. They arrive in the order of time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Printed {
    /// Time of the last line.
    last_ms: u64,
    /// Number of lines at that time.
    count: u64,
}

impl Printed {
    /// Adds a line that was printed.
    pub(super) fn add(&mut self, at_ms: u64) {
        if at_ms != self.last_ms {
            self.last_ms = at_ms;
            self.count = 0;
        }
        self.count += 1;
    }

    /// Whether a line from this time was already printed. Several lines can have the same time, and
    /// each call accounts for one of them. Therefore, check each line only once.
    pub(super) fn contains(&mut self, at_ms: u64) -> bool {
        if at_ms == self.last_ms && self.count > 0 {
            self.count -= 1;
            return true;
        }
        at_ms < self.last_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_arrives_again_is_not_printed_again() {
        let mut printed = Printed::default();
        for at_ms in [5, 7, 7] {
            printed.add(at_ms);
        }
        assert_eq!(
            [5, 7, 7, 7, 8].map(|at_ms| printed.contains(at_ms)),
            [true, true, true, false, false]
        );
    }
}
