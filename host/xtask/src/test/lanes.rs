//! Which of the ignored tests on clusters may run at the same time.

/// The tests of one lane run one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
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
    ("write::applications::course", Lane::Alone),
    ("write::applications::", Lane::Builds),
    ("run::automation::node::", Lane::Builds),
    ("start::book::outgoing", Lane::Builds),
    ("start::book::production::soak::", Lane::Alone),
    ("start::book::production::", Lane::Builds),
    ("start::book::shop", Lane::Builds),
    ("write::build_tools::", Lane::Builds),
    ("run::compose::", Lane::Builds),
    ("write::core_modules::", Lane::Builds),
    ("nemesis::slow::a_bank_survives_200_faults", Lane::Faults),
    ("nemesis::slow::", Lane::LeftOut),
    ("nemesis::", Lane::Faults),
    ("start::installation::package::", Lane::Alone),
    ("run::copies::idle::", Lane::Alone),
    ("run::copies::large::", Lane::Alone),
    ("run::hostile::", Lane::Alone),
    ("start::platforms::", Lane::Alone),
    ("start::dockercoins_speed::", Lane::Alone),
    ("connect::routes::limits::a_flood", Lane::Alone),
    ("run::foreground_tasks::no_line_is_dropped", Lane::Alone),
    ("operate::upgrade::languages::", Lane::Builds),
];

impl Lane {
    pub(super) fn of(test: &str) -> Lane {
        let found = PREFIXES.iter().find(|(prefix, _)| test.starts_with(prefix));
        found.map_or(Lane::Waits, |(_, lane)| *lane)
    }
}

/// Returns a prefix that matches none of the tests. A test with a new name could otherwise be left out unnoticed.
pub(super) fn unused_prefix(tests: &[String]) -> Option<&'static str> {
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
