//! Turns the line about a refused connection into a command that allows it.
use minicloud_core::spec::EgressRule;
use minicloud_core::state::Service;

/// `line` is from the log or the status of a task, whose node may run an older version.
pub(crate) fn advice_for_egress(service: &Service, line: &str) -> String {
    let (name, value_of) = (&service.spec.name, |flag: &str| {
        let mut words = line.split([' ', ',']).skip_while(|word| *word != flag);
        words.nth(1)
    });

    if let Some(network) = value_of("--network-add") {
        return format!(
            "If the connection is wanted, run 'minicloud service update --network-add {network} {name}'."
        );
    }
    if value_of("--egress-ca").is_some() {
        return format!(
            "If you trust the server, add its authority with 'minicloud service update --egress-ca FILE {name}'."
        );
    }
    let Some(rule) = value_of("--egress") else {
        return "Check the certificate of the server, and the clock of the node.".to_owned();
    };

    // A list of rules replaces the current one.
    let mut rules = rule.to_owned();
    for kept in service
        .spec
        .task
        .egress
        .rules
        .iter()
        .filter(|rule| **rule != EgressRule::None)
    {
        rules += &format!(" --egress {kept}");
    }
    let first = match line.contains("--subnet") {
        true => "give its network another --subnet, and ",
        false => "",
    };
    format!(
        "If the connection is wanted, {first}run 'minicloud service update --egress {rules} {name}'."
    )
}
