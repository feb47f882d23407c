//! The role that each endpoint needs. It is read from the description of the API, so the two cannot differ.
//!
//! | in `utoipa::path` | open to |
//! |---|---|
//! | `security(("user" = ["deployer"]))` | this role and those above it |
//! | `("worker" = [])` in addition | also the socket of a worker |
//! | `security(())` | anyone |
use std::collections::BTreeMap;

use axum::http::Method;
use minicloud_core::access::UserRole;
use serde_json::Value;
use utoipa::openapi::OpenApi;
use utoipa::openapi::security::SecurityScheme;

use super::Caller;

/// By method in lower case, and path.
pub(in crate::api) struct Roles(BTreeMap<(String, String), Need>);

#[derive(Clone, Copy)]
pub(in crate::api) struct Need {
    /// `None` if no login is needed.
    role: Option<UserRole>,
    pub(super) is_open_to_workers: bool,
}

/// Adds the kinds of callers to the description.
pub(in crate::api) struct Schemes;

const ADMINISTRATOR: Need = Need {
    role: Some(UserRole::Administrator),
    is_open_to_workers: false,
};

impl Roles {
    pub(in crate::api) fn of_description(description: &OpenApi) -> Roles {
        let paths = serde_json::to_value(&description.paths).unwrap_or_default();
        let mut needs = BTreeMap::new();
        for (path, operations) in paths.as_object().into_iter().flatten() {
            for (method, operation) in operations.as_object().into_iter().flatten() {
                needs.insert((method.clone(), path.clone()), Need::of(operation));
            }
        }
        Roles(needs)
    }

    pub(super) fn of(&self, method: &Method, path: &str) -> Need {
        let key = (method.as_str().to_ascii_lowercase(), path.to_owned());
        self.0.get(&key).copied().unwrap_or(ADMINISTRATOR)
    }
}

impl Need {
    fn of(operation: &Value) -> Need {
        let mut need = ADMINISTRATOR;
        for way in operation["security"].as_array().into_iter().flatten() {
            if way.as_object().is_some_and(serde_json::Map::is_empty) {
                need.role = None;
            } else if let Some(Ok(role)) = way["user"][0].as_str().map(str::parse) {
                need.role = Some(role);
            }
            need.is_open_to_workers |= way.get("worker").is_some();
        }
        need
    }

    /// The error is the message for the caller.
    pub(super) fn check(self, caller: &Caller) -> Result<(), String> {
        match (caller, self.role) {
            (Caller::Local, _) => Ok(()),
            (Caller::Worker(_), _) if self.is_open_to_workers => Ok(()),
            (Caller::Worker(_), _) => Err("run this on a manager".to_owned()),
            (_, None) => Ok(()),
            (Caller::User(user, _), Some(role)) if user.grants.role >= role => Ok(()),
            (Caller::User(user, _), Some(role)) => Err(format!(
                "this needs the role {role}, but user '{}' is a {}; ask an administrator",
                user.name, user.grants.role
            )),
            (Caller::Stranger(..), Some(_)) => Err(
                "this login has expired, or was revoked; ask an administrator for a new token, and run 'minicloud login'"
                    .to_owned(),
            ),
        }
    }
}

impl utoipa::Modify for Schemes {
    fn modify(&self, description: &mut OpenApi) {
        let components = description.components.get_or_insert_default();
        for (name, text) in [
            (
                "user",
                "The certificate of a user with this role or a higher one",
            ),
            (
                "worker",
                "The certificate of a worker that holds a copy of the volume",
            ),
        ] {
            let scheme = serde_json::json!({ "type": "mutualTLS", "description": text });
            let scheme: SecurityScheme =
                serde_json::from_value(scheme).expect("this is a scheme of OpenAPI");
            components.add_security_scheme(name, scheme);
        }
    }
}
