//! The calls for users, the audit log, upgrades and checks.
use std::io;

use bytes::Bytes;
use futures::Stream;
use hyper::Method;
use minicloud_core::access::AuditEntry;
use minicloud_core::state::StackConflict;

use super::{Client, Result, segment, with_query};
use crate::types::{
    AssignObjects, AuditQuery, Changed, ChangedUser, Checkup, CreateUser, RedeemToken,
    RedeemedToken, UpdateUser, UpgradeProgress, UserSummary,
};

impl Client {
    pub async fn users(&self) -> Result<Vec<UserSummary>> {
        self.get("/v1/users").await
    }

    pub async fn create_user(&self, user: &CreateUser) -> Result<ChangedUser> {
        self.send(Method::POST, "/v1/users", user).await
    }

    pub async fn update_user(&self, name: &str, update: &UpdateUser) -> Result<ChangedUser> {
        self.send(
            Method::POST,
            &format!("/v1/users/{}/update", segment(name)),
            update,
        )
        .await
    }

    pub async fn remove_user(&self, name: &str) -> Result<Changed> {
        self.send(Method::DELETE, &format!("/v1/users/{}", segment(name)), &())
            .await
    }

    /// Returns the objects that more than one stack claims.
    pub async fn stack_conflicts(&self) -> Result<Vec<StackConflict>> {
        self.get("/v1/conflicts").await
    }

    /// Ends the conflicts of all objects that have a stack.
    pub async fn accept_owners(&self) -> Result<Changed> {
        self.send(Method::POST, "/v1/conflicts/accept", &()).await
    }

    pub async fn assign_objects(&self, request: &AssignObjects) -> Result<Changed> {
        self.send(Method::POST, "/v1/owners", request).await
    }

    /// Returns the user of this client, or `None` on the socket of a node.
    pub async fn own_user(&self) -> Result<Option<UserSummary>> {
        self.get("/v1/user").await
    }

    pub async fn redeem_token(&self, login: &RedeemToken) -> Result<RedeemedToken> {
        self.send(Method::POST, "/v1/login", login).await
    }

    /// The oldest entry comes first.
    pub async fn audit(&self, query: &AuditQuery) -> Result<Vec<AuditEntry>> {
        self.get(&with_query("/v1/audit", query)?).await
    }

    /// Sends a program to the cluster, which then installs it on all nodes by itself.
    pub async fn begin_upgrade(
        &self,
        program: impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static,
    ) -> Result<UpgradeProgress> {
        self.upload_stream("/v1/upgrade", "application/octet-stream", program)
            .await
    }

    /// Returns the latest upgrade, or `None` if there was none.
    pub async fn upgrade_progress(&self) -> Result<Option<UpgradeProgress>> {
        self.get("/v1/upgrade").await
    }

    pub async fn abort_upgrade(&self) -> Result<Changed> {
        self.send(Method::DELETE, "/v1/upgrade", &()).await
    }

    /// A manager checks all nodes, and a worker checks itself.
    pub async fn checkup(&self) -> Result<Checkup> {
        self.get("/v1/checkup").await
    }
}
