//! What a node makes of its measurements: rates, a history, explanations, metrics, and data for other tools.
//!
//! ```text
//! each node:     Monitor of the switch -> report -> metrics -> Prometheus, otlp
//!                                      -> otlp, access_log
//! each manager:  reports of all nodes -> load -> history
//!                load and state -> diagnosis -> alerts -> webhook
//!                state -> forecast
//! the leader:    load and state -> diagnosis -> autoscaler
//!                answers of tasks -> verdict on an update
//! ```
//!
//! Only `otlp`, `access_log`, `webhook` and `post` do input or output. See `host/decisions/0042-managers-poll-counters.md`.
pub mod access_log;
pub mod alerts;
pub mod answers;
pub mod diagnosis;
pub mod forecast;
pub mod history;
pub mod limits;
pub mod load;
pub mod metrics;
pub mod otlp;
pub mod post;
pub mod report;
pub mod text;
pub mod webhook;
