//! The settings for connections that leave the cluster. Services and the cluster have them.
use serde::{Deserialize, Serialize};

use super::EgressRule;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Egress {
    /// What tasks may connect to. Only services from before version 0.3 have no rule, which allows
    /// nothing.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub rules: Vec<EgressRule>,
    /// The certificates that are trusted in addition to the roots of the system, in PEM format.
    #[serde(default)]
    pub authorities: Vec<String>,
}

impl Egress {
    pub fn of(rules: impl Into<Vec<EgressRule>>) -> Egress {
        Egress {
            rules: rules.into(),
            authorities: Vec::new(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.rules.is_empty() && self.authorities.is_empty()
    }

    /// Returns the rules as users write them, with commas between them.
    pub fn rules_text(&self) -> String {
        if self.rules.is_empty() {
            return EgressRule::None.to_string();
        }
        let rules: Vec<String> = self.rules.iter().map(ToString::to_string).collect();
        rules.join(", ")
    }
}

/// A change to the egress settings that a user requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct EgressChange {
    /// Replaces the rules, unless it is empty.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub rules: Vec<EgressRule>,
    /// Whether to remove the certificates that were added earlier.
    pub authorities_clear: bool,
    /// Certificates to trust, in PEM format.
    pub authorities_add: Vec<String>,
}

impl EgressChange {
    pub fn is_empty(&self) -> bool {
        *self == EgressChange::default()
    }

    pub fn applied_to(&self, mut egress: Egress) -> Egress {
        if !self.rules.is_empty() {
            egress.rules.clone_from(&self.rules);
        }

        if self.authorities_clear {
            egress.authorities.clear();
        }
        for authority in &self.authorities_add {
            if !egress.authorities.contains(authority) {
                egress.authorities.push(authority.clone());
            }
        }
        egress
    }
}
