//! Translates what a service may connect to: `x-minicloud.egress`, `egress_ca` and `network_mode`.
use minicloud_core::spec::{EgressChange, EgressRule};

use super::Context;
use crate::model::{At, ServiceModel};
use crate::place::{Error, Result};

impl Context<'_> {
    pub(super) fn egress(&mut self, model: &ServiceModel) -> Result<EgressChange> {
        self.check_network_mode(model)?;
        let mut egress = EgressChange::default();

        if let Some(At { value: rules, at }) = &model.minicloud.egress {
            for text in &rules.0 {
                let rule = text.parse::<EgressRule>();
                egress
                    .rules
                    .push(rule.map_err(|error| Error::at(at, error.to_string()))?);
            }
        }
        // An empty list allows nothing.
        if egress.rules.is_empty() && (model.minicloud.egress.is_some() || has_no_network(model)) {
            egress.rules.push(EgressRule::None);
        }

        if let Some(At { value: paths, at }) = &model.minicloud.egress_ca {
            for path in &paths.0 {
                egress.authorities_add.push(self.read(path, at)?);
            }
        }
        Ok(egress)
    }

    fn check_network_mode(&mut self, model: &ServiceModel) -> Result<()> {
        let Some(At { at, .. }) = &model.network_mode else {
            return Ok(());
        };
        if !has_no_network(model) {
            return Ok(());
        }

        if !model.ports.is_empty() {
            self.warn(
                at,
                "'ports' is ignored: the service has 'network_mode: none'",
            );
        }

        let mut rules = model
            .minicloud
            .egress
            .iter()
            .flat_map(|rules| &rules.value.0);
        let other = if model
            .networks
            .as_ref()
            .is_some_and(|networks| !networks.is_empty())
        {
            "networks"
        } else if rules.any(|rule| rule != "none") {
            "x-minicloud.egress"
        } else {
            return Ok(());
        };
        Err(Error::at(
            at,
            format!("'network_mode: none' contradicts '{other}': remove one of them"),
        ))
    }
}

pub(super) fn has_no_network(model: &ServiceModel) -> bool {
    model
        .network_mode
        .as_ref()
        .is_some_and(|mode| mode.value == "none")
}
