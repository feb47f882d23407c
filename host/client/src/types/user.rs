//! Users, their logins, and the audit log.
use minicloud_core::access::{Grants, ObjectKind, PortRange, UserRole};
use minicloud_core::id::ClusterId;
use minicloud_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Base64;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct UserSummary {
    pub name: String,
    pub grants: Grants,
    pub expires_at_ms: Option<Timestamp>,
    /// How often the user has logged in since the last revocation.
    pub logins: u32,
    /// Whether the user has a login token that is still valid.
    pub has_token: bool,
    pub created_at_ms: Timestamp,
    /// The stacks that the user has besides those of its grants, because their deployers have founded them.
    pub founded_stacks: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateUser {
    pub name: String,
    pub grants: Grants,
    /// After this time, the user has no access.
    pub expires_in_ms: Option<u64>,
}

/// A list replaces the previous one. A field that is absent stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdateUser {
    pub role: Option<UserRole>,
    pub stacks: Option<Vec<String>>,
    pub hosts: Option<Vec<String>>,
    #[schema(value_type = Option<Vec<String>>)]
    pub ports: Option<Vec<PortRange>>,
    /// 0 means never.
    pub expires_in_ms: Option<u64>,
    /// Whether all logins so far, and the token, become invalid.
    pub revoke: bool,
    /// Whether to replace the login token.
    pub new_token: bool,
}

/// The answer to the creation or the update of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ChangedUser {
    pub user: UserSummary,
    /// The new login token. It cannot be shown again.
    pub token: Option<String>,
    /// The address of this manager.
    pub address: String,
    pub warnings: Vec<String>,
}

/// Exchanges a login token for a certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RedeemToken {
    pub token: String,
    /// A certificate signing request, in DER format.
    pub request: Base64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RedeemedToken {
    pub user: UserSummary,
    /// In PEM format.
    pub certificate: String,
    pub cluster_id: ClusterId,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// Leave out the entries before this time.
    pub since_ms: Option<u64>,
}

/// Gives objects of one kind to a stack.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AssignObjects {
    pub stack: String,
    pub kind: ObjectKind,
    /// Names or ids.
    pub names: Vec<String>,
}
