//! The calls for the deployments of stacks.
use hyper::Method;

use super::{Client, Result, segment, with_query};
use crate::types::{
    Changed, CreateDeployment, DeploymentQuery, DeploymentSummary, DifferenceQuery, RollbackStack,
    ServiceDifference,
};

impl Client {
    /// The oldest one comes first.
    pub async fn deployments(
        &self,
        stack: &str,
        query: &DeploymentQuery,
    ) -> Result<Vec<DeploymentSummary>> {
        let id = query.id.map(|id| format!("id={id}"));
        let after = query.after.map(|revision| format!("after={revision}"));
        let query = Vec::from_iter(id.into_iter().chain(after)).join("&");

        let path = format!("/v1/stacks/{}/deployments?{query}", segment(stack));
        self.get(&path).await
    }

    /// Starts a deployment, and does not wait for it. The error is stale while the stack has another one.
    pub async fn deploy_stack(
        &self,
        stack: &str,
        request: &CreateDeployment,
    ) -> Result<DeploymentSummary> {
        self.send(
            Method::POST,
            &format!("/v1/stacks/{}/deployments", segment(stack)),
            request,
        )
        .await
    }

    /// Like [`Client::deploy_stack`], with the services of an earlier deployment.
    pub async fn roll_back_stack(
        &self,
        stack: &str,
        request: &RollbackStack,
    ) -> Result<DeploymentSummary> {
        self.send(
            Method::POST,
            &format!("/v1/stacks/{}/rollback", segment(stack)),
            request,
        )
        .await
    }

    /// Returns the services that differ.
    pub async fn stack_differences(
        &self,
        stack: &str,
        query: &DifferenceQuery,
    ) -> Result<Vec<ServiceDifference>> {
        let path = format!("/v1/stacks/{}/differences", segment(stack));
        self.get(&with_query(&path, query)?).await
    }

    pub async fn cancel_deployment(&self, stack: &str) -> Result<DeploymentSummary> {
        self.send(
            Method::POST,
            &format!("/v1/stacks/{}/cancel", segment(stack)),
            &(),
        )
        .await
    }

    /// Removes the history of a stack. A deployment that has not ended stops where it is.
    pub async fn forget_deployments(&self, stack: &str) -> Result<Changed> {
        self.send(
            Method::DELETE,
            &format!("/v1/stacks/{}/deployments", segment(stack)),
            &(),
        )
        .await
    }
}
