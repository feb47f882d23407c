//! Single sign-on by OpenID Connect.

use minicloud_core::access::SsoRule;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Base64;

/// `POST /v1/sso/provider`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SetProvider {
    /// The URL below which the provider has `/.well-known/openid-configuration`.
    pub issuer: String,
    pub client_id: String,
    pub client_secret: Option<Base64>,
    /// The default is `/signin/callback` at the host name of the dashboard.
    pub redirect_url: Option<String>,
    /// Separated by spaces. The default is `openid email profile`, and `groups` if the provider has that scope.
    pub scopes: Option<String>,
    /// The default is `groups`. A name with dots can also be the path of a nested claim.
    pub groups_claim: Option<String>,
    /// The certificates that the provider's own must lead to, in PEM format. The default is those of the system.
    pub roots: Option<String>,
    /// The default is twelve hours.
    pub session_life_ms: Option<u64>,
}

/// `GET /v1/sso`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SsoSummary {
    /// Absent while single sign-on is off, like the next two.
    pub issuer: Option<String>,
    pub client_id: Option<String>,
    pub redirect_url: Option<String>,
    pub rules: Vec<SsoRule>,
    pub people: Vec<SignedIn>,
}

/// A person who has a session.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SignedIn {
    /// The verified address, or else the subject.
    pub name: String,
    pub groups: Vec<String>,
    /// The host names at which the person is signed in.
    pub hosts: Vec<String>,
    /// The end of the last session.
    pub expires_at_ms: Timestamp,
}

/// `DELETE /v1/sso/rules` and `DELETE /v1/sso/sessions`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct SsoName {
    /// The `who` of a rule, or the name of a person.
    pub name: String,
}
