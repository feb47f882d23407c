//! The endpoints that a session of the dashboard can use, if its role allows them.
//!
//! A worker that sees a session can act in its name. Such a session is restricted to what gives the worker no files,
//! SQL, secrets or users.

use axum::http::Method;
use minicloud_client::types::UpdateService;
use minicloud_core::spec::{ServiceChange, ServiceSpec};

use super::super::Context;
use super::super::error::ApiError;

const OPEN: &[&str] = &[
    "GET /v1/overview",
    "GET /v1/overview/tasks",
    "GET /v1/history",
    "GET /v1/why",
    "GET /v1/forecast",
    "GET /v1/events",
    "GET /v1/tasks/{task}",
    "GET /v1/volumes/{volume}",
    "GET /v1/snapshots",
    "GET /v1/deleted-volumes",
    "GET /v1/services/{service}",
    "GET /v1/services/{service}/logs",
    "POST /v1/services/scale",
    "POST /v1/services/{service}/update",
    "POST /v1/services/{service}/rollback",
    "POST /v1/services/{service}/run",
    "GET /v1/stacks/{stack}/deployments",
    "GET /v1/stacks/{stack}/differences",
    "POST /v1/stacks/{stack}/rollback",
    "POST /v1/stacks/{stack}/cancel",
    "GET /v1/previews",
    "POST /v1/stacks/{stack}/previews/{preview}/update",
    "DELETE /v1/stacks/{stack}/previews/{preview}",
];

const UNRESTRICTED: &[&str] = &[
    "GET /v1/secrets",
    "POST /v1/secrets",
    "POST /v1/secrets/declare",
    "GET /v1/volumes/{volume}/files",
    "GET /v1/volumes/{volume}/download",
    "POST /v1/volumes/{volume}/snapshots",
    "POST /v1/volumes/{volume}/restore",
    "POST /v1/volumes/{volume}/undelete",
    "POST /v1/services/{service}/sql",
    "GET /v1/users",
    "POST /v1/users",
    "POST /v1/users/{user}/update",
    "DELETE /v1/users/{user}",
    "GET /v1/audit",
    "GET /v1/sso",
    "POST /v1/sso/rules",
    "DELETE /v1/sso/rules",
    "DELETE /v1/sso/sessions",
    // A worker could promote itself, or give itself the labels that attract tasks with their secrets.
    "PATCH /v1/nodes/{node}",
];

/// The error is the message for the user.
pub(in crate::api) fn check(
    method: &Method,
    path: &str,
    restriction: Option<&str>,
) -> Result<(), String> {
    let endpoint = format!("{method} {path}");
    match restriction {
        _ if OPEN.contains(&endpoint.as_str()) => Ok(()),
        _ if !UNRESTRICTED.contains(&endpoint.as_str()) => {
            Err("the dashboard cannot make this request; use the command line".to_owned())
        }
        Some(reason) => Err(reason.to_owned()),
        None => Ok(()),
    }
}

impl Context {
    /// Most other settings could make a service print a secret or a file, or send it somewhere.
    pub(in crate::api) fn check_restricted_update(
        &self,
        request: &UpdateService,
    ) -> Result<(), ApiError> {
        let harmless = UpdateService {
            version: request.version,
            replicas: request.replicas,
            force: request.force,
            change: ServiceChange {
                limit_memory_bytes: request.change.limit_memory_bytes,
                limit_cpu_millis: request.change.limit_cpu_millis,
                reserve_memory_bytes: request.change.reserve_memory_bytes,
                reserve_cpu_millis: request.change.reserve_cpu_millis,
                ..ServiceChange::default()
            },
            ..UpdateService::default()
        };
        match self.restriction {
            Some(reason) if *request != harmless => Err(self.refuse(reason.to_owned())),
            _ => Ok(()),
        }
    }

    /// A rollback could bring back a secret, a mount or a placement that somebody has taken away.
    pub(in crate::api) fn check_restricted_rollback(
        &self,
        current: Option<&ServiceSpec>,
        earlier: &ServiceSpec,
    ) -> Result<(), ApiError> {
        let Some(reason) = self.restriction else {
            return Ok(());
        };
        let harmless = current.cloned().map(|mut spec| {
            spec.mode = earlier.mode;
            spec.labels = earlier.labels.clone();
            spec.task.image = earlier.task.image.clone();
            spec.task.resources = earlier.task.resources;
            spec.task.force_update = earlier.task.force_update;
            spec
        });
        if harmless.as_ref() == Some(earlier) {
            return Ok(());
        }
        let name = &earlier.name;
        Err(self.refuse(format!(
            "the rollback changes more of {name} than its image and size, and {reason}"
        )))
    }
}
