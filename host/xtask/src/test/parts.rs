//! Divides the slow tests into parts, each of which builds only what it needs.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Python,
    Languages,
    Templates,
    Upgrade,
    Faults,
    /// Measures, or keeps all cores busy, so it needs an idle machine.
    Load,
    Install,
    Platforms,
    /// The model checker, and the simulations with many seeds. It starts no node.
    Models,
    /// The licences of the dependencies and the links of the manual. It starts no node.
    Checks,
}

pub(super) const PARTS: [(&str, Part); 10] = [
    ("python", Part::Python),
    ("languages", Part::Languages),
    ("templates", Part::Templates),
    ("upgrade", Part::Upgrade),
    ("faults", Part::Faults),
    ("install", Part::Install),
    ("load", Part::Load),
    ("platforms", Part::Platforms),
    ("models", Part::Models),
    ("checks", Part::Checks),
];

/// The first prefix that matches an ignored test on clusters decides. Other tests belong to [`Part::Faults`].
/// Only `cargo xtask nemesis` runs those without a part.
const PREFIXES: [(&str, Option<Part>); 32] = [
    ("write::applications::course", Some(Part::Load)),
    ("write::applications::cryptography::", Some(Part::Python)),
    ("write::applications::django::", Some(Part::Python)),
    ("write::applications::frameworks::", Some(Part::Python)),
    ("write::applications::packages::", Some(Part::Python)),
    ("write::applications::postgres::", Some(Part::Python)),
    ("write::applications::programs::", Some(Part::Python)),
    (
        "write::applications::python_as_on_linux::",
        Some(Part::Python),
    ),
    ("write::applications::queues::", Some(Part::Python)),
    ("write::applications::templates::", Some(Part::Templates)),
    ("write::", Some(Part::Languages)),
    ("run::automation::node::", Some(Part::Languages)),
    ("run::project_safety::", Some(Part::Languages)),
    ("start::book::production::soak::", Some(Part::Load)),
    ("start::book::production::", Some(Part::Install)),
    ("operate::doctor::", Some(Part::Install)),
    ("start::book::", Some(Part::Templates)),
    ("run::compose::", Some(Part::Templates)),
    ("shop::", Some(Part::Templates)),
    ("operate::upgrade::", Some(Part::Upgrade)),
    (
        "nemesis::slow::a_bank_survives_200_faults",
        Some(Part::Faults),
    ),
    ("nemesis::slow::", None),
    ("start::installation::", Some(Part::Install)),
    ("operate::providers::", Some(Part::Install)),
    ("start::platforms::", Some(Part::Platforms)),
    ("run::copies::idle::", Some(Part::Load)),
    ("run::copies::large::", Some(Part::Load)),
    ("run::hostile::", Some(Part::Load)),
    ("start::dockercoins_speed::", Some(Part::Load)),
    ("connect::routes::limits::a_flood", Some(Part::Load)),
    (
        "run::foreground_tasks::no_line_is_dropped",
        Some(Part::Load),
    ),
    ("operate::node_memory::", Some(Part::Load)),
];

impl Part {
    pub(super) fn of(test: &str) -> Option<Part> {
        let found = PREFIXES.iter().find(|(prefix, _)| test.starts_with(prefix));
        found.map_or(Some(Part::Faults), |(_, part)| *part)
    }
}

/// Returns a prefix that matches none of the tests. A test with a new name would otherwise change its part unnoticed.
pub(super) fn unused_prefix(tests: &[String]) -> Option<&'static str> {
    let mut prefixes = PREFIXES.into_iter().map(|(prefix, _)| prefix);
    prefixes.find(|prefix| !tests.iter().any(|test| test.starts_with(prefix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_prefix_hides_a_later_one_and_a_new_test_runs() {
        for (prefix, part) in PREFIXES {
            assert_eq!(Part::of(prefix), part, "{prefix}");
        }
        assert_eq!(Part::of("a_new::test"), Some(Part::Faults));
    }

    #[test]
    fn a_renamed_test_is_noticed() {
        let mut tests = PREFIXES.map(|(prefix, _)| prefix.to_owned());
        assert_eq!(unused_prefix(&tests), None);

        tests[0] = "renamed::test".into();
        assert_eq!(unused_prefix(&tests), Some(PREFIXES[0].0));
    }
}
