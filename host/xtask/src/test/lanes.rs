//! Which of the ignored tests on clusters may run at the same time.

/// The tests of one lane run one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Builds projects, which share a target directory.
    Builds,
    Faults,
    /// Mostly waits for timeouts and restarts.
    Waits,
    /// Measures, keeps all cores busy, or must compile in time without optimisation. Nothing else runs meanwhile.
    Alone,
    /// Only `cargo xtask nemesis` runs it.
    LeftOut,
}

/// The first prefix that matches decides. Other tests belong to [`Lane::Waits`].
const PREFIXES: [(&str, Lane); 22] = [
    ("applications::course", Lane::Alone),
    ("applications::", Lane::Builds),
    ("automation::node::", Lane::Builds),
    ("book::outgoing", Lane::Builds),
    ("book::production::soak::", Lane::Alone),
    ("book::production::", Lane::Builds),
    ("book::shop", Lane::Builds),
    ("build_tools::", Lane::Builds),
    ("compose::", Lane::Builds),
    ("modules::", Lane::Builds),
    ("nemesis::slow::a_bank_survives_200_faults", Lane::Faults),
    ("nemesis::slow::", Lane::LeftOut),
    ("nemesis::", Lane::Faults),
    ("installation::package::", Lane::Alone),
    ("copies::idle::", Lane::Alone),
    ("copies::large::", Lane::Alone),
    ("hostile::", Lane::Alone),
    ("platforms::", Lane::Alone),
    ("rates::", Lane::Alone),
    ("routes::limits::a_flood", Lane::Alone),
    ("run::no_line_is_dropped", Lane::Alone),
    ("upgrade::languages::", Lane::Builds),
];

impl Lane {
    pub fn of(test: &str) -> Lane {
        let found = PREFIXES.iter().find(|(prefix, _)| test.starts_with(prefix));
        found.map_or(Lane::Waits, |(_, lane)| *lane)
    }
}

/// Returns a prefix that matches none of the tests. A test with a new name could otherwise be left out unnoticed.
pub fn unused_prefix(tests: &[String]) -> Option<&'static str> {
    let mut prefixes = PREFIXES.into_iter().map(|(prefix, _)| prefix);
    prefixes.find(|prefix| !tests.iter().any(|test| test.starts_with(prefix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_prefix_hides_a_later_one_and_a_new_test_runs() {
        for (prefix, lane) in PREFIXES {
            assert_eq!(Lane::of(prefix), lane, "{prefix}");
        }
        assert_eq!(Lane::of("a_new::test"), Lane::Waits);
    }

    #[test]
    fn a_renamed_test_is_noticed() {
        let mut tests = PREFIXES.map(|(prefix, _)| prefix.to_owned());
        assert_eq!(unused_prefix(&tests), None);

        tests[0] = "renamed::test".into();
        assert_eq!(unused_prefix(&tests), Some(PREFIXES[0].0));
    }
}
