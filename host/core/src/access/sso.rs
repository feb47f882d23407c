//! Single sign-on: the provider of OpenID Connect, and the rules that give its people roles and routes.
//!
//! A session stores only who the person is. Each request looks up the rules, so a change counts at once.
//! `state/sso.rs` applies the commands.
use serde::{Deserialize, Serialize};

use super::{Grants, Session, UserRole, check_stack};
use crate::certificate::SealedKey;
use crate::limits::{GRANTS_MAX, SSO_TEXT_BYTES_MAX};
use crate::spec::HttpRoute;

const GROUP_PREFIX: &str = "group:";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sso {
    pub provider: Option<Provider>,
    pub rules: Vec<SsoRule>,
}

/// The endpoints are those that the provider has announced when it was set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Provider {
    pub issuer: String,
    pub client_id: String,
    pub client_secret: Option<SealedKey>,
    /// Whether the secret goes into the body of a request, instead of its header.
    pub posts_secret: bool,
    pub redirect_url: String,
    pub scopes: String,
    pub groups_claim: String,
    /// The certificates that the provider's own must lead to, in PEM format. The default is those of the system.
    pub roots: Option<String>,
    pub session_life_ms: u64,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
    pub userinfo_endpoint: Option<String>,
    pub jwks_uri: String,
}

/// What some people may do after they have signed in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct SsoRule {
    /// A verified address, `*@DOMAIN` or `group:NAME`.
    pub who: String,
    /// Their role in the dashboard. Without one, they cannot open it.
    pub grants: Option<Grants>,
    /// `HOST[/PATH]`. A host can be a wildcard.
    pub routes: Vec<String>,
    /// The stacks whose previews they can visit.
    pub previews: Vec<String>,
}

/// A person, as the provider has described them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Identity {
    pub subject: String,
    /// In lower case. Absent unless the provider has verified it.
    pub email: Option<String>,
    /// Only those that a rule has named at the sign-in.
    pub groups: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SsoCommand {
    /// Another issuer, or none, ends the sessions of all people.
    SetProvider(Option<Box<Provider>>),
    /// Replaces the rule for the same people.
    PutRule(SsoRule),
    RemoveRule {
        who: String,
    },
    /// Adds a session, or a link to one. `expires_at` is not used.
    AddSession {
        session: Session,
        life_ms: u64,
    },
    /// Ends the sessions of the person with this name.
    Revoke {
        name: String,
    },
    /// Records that a worker can have seen the code or the token with this hash.
    Expose {
        secret_hash: [u8; 32],
    },
}

impl Identity {
    /// The address, or else the subject.
    pub fn name(&self) -> &str {
        self.email.as_deref().unwrap_or(&self.subject)
    }
}

impl Sso {
    /// Returns the highest role that a rule gives to the person, with the stacks of all rules.
    pub fn grants_of(&self, person: &Identity) -> Option<Grants> {
        let all = || {
            self.rules_of(person)
                .filter_map(|rule| rule.grants.as_ref())
        };
        let mut grants = Grants::of(all().map(|grants| grants.role).max()?);

        if grants.role == UserRole::Deployer {
            for other in all().cloned() {
                grants.stacks.extend(other.stacks);
                grants.hosts.extend(other.hosts);
                grants.ports.extend(other.ports);
            }
        }
        Some(grants)
    }

    /// `path` is that of a route. Without one, any route of the host counts.
    pub fn admits_to_route(&self, person: &Identity, host: &str, path: Option<&str>) -> bool {
        let domain = host.split_once('.').map(|(_, domain)| domain);
        let mut routes = self.rules_of(person).flat_map(|rule| &rule.routes);

        routes.any(|route| {
            let (name, start) = route.split_at(route.find('/').unwrap_or(route.len()));
            let rest = path.map_or(Some(""), |path| path.strip_prefix(start));
            (name == host || (domain.is_some() && name.strip_prefix("*.") == domain))
                && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        })
    }

    pub fn admits_to_previews(&self, person: &Identity, origin: &str) -> bool {
        let mut stacks = self.rules_of(person).flat_map(|rule| &rule.previews);
        stacks.any(|stack| stack == origin)
    }

    pub fn names_group(&self, group: &str) -> bool {
        let mut rules = self.rules.iter();
        rules.any(|rule| rule.who.strip_prefix(GROUP_PREFIX) == Some(group))
    }

    fn rules_of(&self, person: &Identity) -> impl Iterator<Item = &SsoRule> {
        self.rules.iter().filter(|rule| rule.is_for(person))
    }
}

impl SsoRule {
    /// Writes `who` as a rule stores it. Only the names of groups have capitals.
    pub fn normal_who(who: &str) -> String {
        match who.starts_with(GROUP_PREFIX) {
            true => who.to_owned(),
            false => who.to_ascii_lowercase(),
        }
    }

    /// Checks the values, and writes the hosts as routes do.
    pub(crate) fn normalised(mut self) -> Result<SsoRule, String> {
        self.who = SsoRule::normal_who(&self.who);
        check_who(&self.who)?;

        if self.grants.is_none() && self.routes.is_empty() && self.previews.is_empty() {
            return Err(
                "the rule allows nothing; add --role, --stack, --routes or --previews".to_owned(),
            );
        }
        if self.routes.len() + self.previews.len() > GRANTS_MAX {
            return Err(format!(
                "too many routes and stacks: the maximum is {GRANTS_MAX} in total"
            ));
        }

        self.grants = self.grants.map(Grants::normalised).transpose()?;
        self.previews
            .iter()
            .try_for_each(|stack| check_stack(stack))?;
        for route in &mut self.routes {
            let parsed = route
                .parse::<HttpRoute>()
                .map_err(|error| error.to_string())?;
            if route.contains(',') {
                return Err(format!(
                    "invalid route '{}': leave out its options",
                    parsed.name()
                ));
            }
            *route = parsed.name();
        }
        Ok(self)
    }

    fn is_for(&self, person: &Identity) -> bool {
        if let Some(group) = self.who.strip_prefix(GROUP_PREFIX) {
            return person.groups.iter().any(|own| own == group);
        }

        let Some(email) = &person.email else {
            return false;
        };
        match self.who.strip_prefix("*@") {
            Some(domain) => email.rsplit_once('@').is_some_and(|(_, own)| own == domain),
            None => self.who == *email,
        }
    }
}

fn check_who(who: &str) -> Result<(), String> {
    let is_valid = match (who.strip_prefix(GROUP_PREFIX), who.rsplit_once('@')) {
        (Some(group), _) => !group.is_empty(),
        (None, Some((name, domain))) => {
            let is_name = name == "*" || !(name.is_empty() || name.contains(['*', ' ', ',']));
            is_name && crate::spec::is_host_name(domain)
        }
        (None, None) => false,
    };

    if is_valid && who.len() <= SSO_TEXT_BYTES_MAX && !who.contains(char::is_control) {
        return Ok(());
    }
    Err(format!(
        "invalid address or group '{:.100}': use for example dev@example.com, '*@example.com' or group:developers",
        who.escape_debug().to_string()
    ))
}
