//! The login at a registry.
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The user name and password for a registry. The `Debug` output does not contain the password.
///
/// Two user names mean that the password is a token: `<token>` for an identity token, and
/// `<registry-token>` for a token that the registry itself accepts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Login {
    pub username: String,
    pub password: String,
}

impl Login {
    /// The user name of an identity token, which is an OAuth 2 refresh token for the token server
    /// of the registry. Docker's credential helpers use the same name.
    pub const IDENTITY_TOKEN: &str = "<token>";
    /// The user name of a bearer token for the registry itself.
    pub const REGISTRY_TOKEN: &str = "<registry-token>";
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login")
            .field("username", &self.username)
            .finish_non_exhaustive()
    }
}
