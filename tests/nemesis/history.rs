//! Checks that the history of each register is linearizable: each operation must appear to take
//! effect at one moment between its begin and its end.
//!
//! Every value is written only once, so an exact check is simple (Gibbons and Korach, "Testing
//! shared memories"). The zone of a value is the time between the first end and the last begin of
//! the operations on it.
//!
//! - If the first end is earlier, the zone is long: the register must have the value during the
//!   whole zone. Two long zones must not overlap.
//! - Otherwise, the zone is short: all operations overlap, and the register needs the value only at
//!   one moment of the zone. A short zone must not lie inside a long one.
use std::collections::{BTreeMap, BTreeSet};

/// An operation on a register. Times are in microseconds since the start of the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Operation {
    pub register: usize,
    pub kind: Kind,
    /// 0 is the value before the first write.
    pub value: u64,
    pub begin: i64,
    pub end: i64,
    /// The number of the node that received the operation.
    pub node: usize,
}

/// Reads that failed are not recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Read,
    Written,
    /// The node has rejected the write, so the value must never appear.
    Refused,
    /// The client does not know whether the value was written.
    Unknown,
}

/// The operations on one value of a register.
struct Zone {
    value: u64,
    first_end: i64,
    last_begin: i64,
    /// The node that received the operation that began last.
    node: usize,
}

impl Zone {
    fn new(operations: &[Operation]) -> Zone {
        let end = |operation: &Operation| match operation.kind {
            Kind::Unknown => i64::MAX,
            _ => operation.end,
        };
        let last = operations.iter().max_by_key(|operation| operation.begin);
        let last = last.expect("a zone has operations");
        Zone {
            value: last.value,
            first_end: operations.iter().map(end).min().unwrap_or(i64::MAX),
            last_begin: last.begin,
            node: last.node,
        }
    }

    /// Whether the zone is long: the register must have the value during the whole zone.
    fn has_length(&self) -> bool {
        self.first_end < self.last_begin
    }
}

/// Returns a description of each contradiction.
pub(super) fn violations(history: &[Operation]) -> Vec<String> {
    let registers: BTreeSet<usize> = history.iter().map(|operation| operation.register).collect();
    let mut found = Vec::new();
    for register in registers {
        let operations = history.iter().filter(|other| other.register == register);
        for violation in violations_of_register(operations.copied().collect()) {
            found.push(format!("register {register}: {violation}"));
        }
    }
    found
}

fn violations_of_register(operations: Vec<Operation>) -> Vec<String> {
    let mut found = Vec::new();
    let mut by_value = BTreeMap::from([(0, vec![initial()])]);
    for write in operations.iter().filter(|other| other.kind != Kind::Read) {
        by_value.insert(write.value, vec![*write]);
    }
    for read in operations.iter().filter(|other| other.kind == Kind::Read) {
        let known = by_value.get_mut(&read.value);
        let possible = known.filter(|known| {
            let write = known[0];
            write.kind != Kind::Refused && write.begin <= read.end
        });
        match possible {
            Some(operations) => operations.push(*read),
            None => found.push(format!(
                "node{} returned {}, which was not written before",
                read.node, read.value
            )),
        }
    }

    let written = by_value
        .values()
        .filter(|known| known[0].kind != Kind::Refused);
    let (mut long, short): (Vec<Zone>, Vec<Zone>) = written
        .map(|operations| Zone::new(operations))
        .partition(Zone::has_length);
    long.sort_by_key(|zone| zone.first_end);

    for pair in long.windows(2) {
        let (old, new) = (&pair[0], &pair[1]);
        if new.first_end < old.last_begin {
            found.push(format!(
                "node{} returned {}, although the newer value {} was confirmed {} µs earlier",
                old.node,
                old.value,
                new.value,
                old.last_begin - new.first_end
            ));
        }
    }
    for new in &short {
        for old in &long {
            if old.first_end < new.last_begin && new.first_end < old.last_begin {
                found.push(format!(
                    "node{} returned {} before and after {} was written",
                    old.node, old.value, new.value
                ));
            }
        }
    }
    found
}

/// Returns a write of the initial value, which ended before the load began.
fn initial() -> Operation {
    Operation {
        register: 0,
        kind: Kind::Written,
        value: 0,
        begin: i64::MIN,
        end: i64::MIN,
        node: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(kind: Kind, value: u64, begin: i64, end: i64) -> Operation {
        Operation {
            register: 1,
            kind,
            value,
            begin,
            end,
            node: 1,
        }
    }

    use Kind::{Read, Refused, Unknown, Written};

    #[test]
    fn possible_histories_are_accepted() {
        let histories = [
            vec![(Read, 0, 0, 1), (Written, 1, 2, 3), (Read, 1, 4, 5)],
            // During a write, a client can see the old or the new value.
            vec![(Written, 1, 0, 9), (Read, 1, 2, 3), (Read, 1, 4, 5)],
            vec![(Written, 1, 0, 9), (Read, 0, 2, 3), (Read, 1, 4, 5)],
            // An unknown write may take effect much later.
            vec![(Unknown, 1, 0, 1), (Read, 0, 5, 6), (Read, 1, 7, 8)],
            vec![(Unknown, 1, 0, 1), (Refused, 2, 2, 3), (Read, 0, 5, 6)],
        ];
        for history in histories {
            let history = history.into_iter();
            let history =
                history.map(|(kind, value, begin, end)| operation(kind, value, begin, end));
            assert_eq!(violations(&history.collect::<Vec<_>>()), [""; 0]);
        }
    }

    #[test]
    fn impossible_histories_are_found() {
        let histories = [
            // A lost write.
            vec![(Written, 1, 0, 1), (Read, 0, 2, 3)],
            vec![(Written, 1, 0, 1), (Written, 2, 2, 3), (Read, 1, 4, 5)],
            // Two clients see the changes in a different order.
            vec![(Written, 1, 0, 9), (Read, 1, 2, 3), (Read, 0, 4, 5)],
            vec![(Refused, 1, 0, 1), (Read, 1, 2, 3)],
            vec![(Read, 1, 2, 3), (Written, 1, 4, 5)],
            vec![(Read, 7, 2, 3)],
        ];
        for history in histories {
            let history = history.into_iter();
            let history =
                history.map(|(kind, value, begin, end)| operation(kind, value, begin, end));
            let history: Vec<_> = history.collect();
            assert_eq!(violations(&history).len(), 1, "{history:?}");
        }
    }
}
