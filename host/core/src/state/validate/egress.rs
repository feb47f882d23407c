//! Checks the egress settings of a service or of the cluster.
use crate::limits::{EGRESS_AUTHORITIES_BYTES_MAX, EGRESS_RULES_MAX};
use crate::spec::{Egress, EgressRule};

use super::{Checked, Setting};

pub(crate) fn egress(egress: &Egress) -> Checked {
    let rules = &egress.rules;
    if rules.len() > EGRESS_RULES_MAX {
        return Setting::EgressRules.invalid(format!(
            "too many egress rules: the maximum is {EGRESS_RULES_MAX}"
        ));
    }
    if rules.contains(&EgressRule::None)
        && let Some(other) = rules.iter().find(|rule| **rule != EgressRule::None)
    {
        return Setting::EgressRules.invalid(format!(
            "the egress rules 'none' and '{other}' contradict each other; remove one of them"
        ));
    }

    let bytes: usize = egress.authorities.iter().map(String::len).sum();
    if bytes > EGRESS_AUTHORITIES_BYTES_MAX {
        let rule = format!(
            "exceed {EGRESS_AUTHORITIES_BYTES_MAX} bytes; add only those that the system does not trust"
        );
        return Setting::EgressAuthorities.worded(
            format!("the certificates {rule}"),
            format!("the certificates of --egress-ca {rule}"),
        );
    }
    Ok(())
}
