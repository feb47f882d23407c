//! Checks the egress settings of a service or of the cluster.
use crate::command::Rejection;
use crate::limits::{EGRESS_AUTHORITIES_BYTES_MAX, EGRESS_RULES_MAX};
use crate::spec::{Egress, EgressRule};

use super::invalid;

pub(crate) fn egress(egress: &Egress) -> Result<(), Rejection> {
    let rules = &egress.rules;
    if rules.len() > EGRESS_RULES_MAX {
        return invalid(format!(
            "too many egress rules: the maximum is {EGRESS_RULES_MAX}"
        ));
    }
    if rules.contains(&EgressRule::None)
        && let Some(other) = rules.iter().find(|rule| **rule != EgressRule::None)
    {
        return invalid(format!(
            "the egress rules 'none' and '{other}' contradict each other; remove one of them"
        ));
    }

    let bytes: usize = egress.authorities.iter().map(String::len).sum();
    if bytes > EGRESS_AUTHORITIES_BYTES_MAX {
        return invalid(format!(
            "the certificates of --egress-ca exceed {EGRESS_AUTHORITIES_BYTES_MAX} bytes; add only those that the system does not trust"
        ));
    }
    Ok(())
}
