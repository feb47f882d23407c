//! The calls for single sign-on.

use hyper::Method;
use minicloud_core::access::SsoRule;

use super::{Client, Result, with_query};
use crate::types::{Changed, SetProvider, SsoName, SsoSummary};

impl Client {
    pub async fn sso(&self) -> Result<SsoSummary> {
        self.get("/v1/sso").await
    }

    pub async fn set_sso_provider(&self, request: &SetProvider) -> Result<Changed> {
        self.send(Method::POST, "/v1/sso/provider", request).await
    }

    /// Ends the sessions of all people. The rules stay.
    pub async fn remove_sso_provider(&self) -> Result<Changed> {
        self.send(Method::DELETE, "/v1/sso/provider", &()).await
    }

    /// Replaces the rule for the same people.
    pub async fn put_sso_rule(&self, rule: &SsoRule) -> Result<Changed> {
        self.send(Method::POST, "/v1/sso/rules", rule).await
    }

    pub async fn remove_sso_rule(&self, who: &str) -> Result<Changed> {
        let path = with_query(
            "/v1/sso/rules",
            &SsoName {
                name: who.to_owned(),
            },
        )?;
        self.send(Method::DELETE, &path, &()).await
    }

    /// Ends the sessions of a person.
    pub async fn revoke_sso_sessions(&self, name: &str) -> Result<Changed> {
        let path = with_query(
            "/v1/sso/sessions",
            &SsoName {
                name: name.to_owned(),
            },
        )?;
        self.send(Method::DELETE, &path, &()).await
    }
}
