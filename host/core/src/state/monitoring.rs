//! The commands that change the settings for monitoring, the webhook and the sessions of the dashboard.
use std::sync::Arc;

use super::http_route::check_unpublished;
use super::{ClusterState, RowKey, Writer};
use crate::access::Session;
use crate::command::Rejection;
use crate::limits::DASHBOARD_LOGIN_LIFE;
use crate::monitoring::{MonitoringChange, MonitoringCommand, MonitoringSettings, Webhook};
use crate::spec::is_host_name;

impl ClusterState {
    pub fn monitoring(&self) -> Arc<MonitoringSettings> {
        let cluster = self.cluster.as_ref();
        cluster.map_or_else(Arc::default, |cluster| cluster.monitoring.clone())
    }

    pub fn dashboard_host(&self) -> Option<&str> {
        self.cluster.as_ref()?.monitoring.dashboard_host.as_deref()
    }

    pub fn webhook(&self) -> Option<&Arc<Webhook>> {
        self.cluster.as_ref()?.webhook.as_ref()
    }
}

impl Writer<'_> {
    pub(super) fn change_monitoring(
        &mut self,
        command: &MonitoringCommand,
    ) -> Result<(), Rejection> {
        match command {
            MonitoringCommand::Configure(change) => self.configure_monitoring(change),
            MonitoringCommand::SetWebhook(webhook) => self.set_webhook(webhook.clone()),
            MonitoringCommand::SetAlerts(new) => match self.state.webhook() {
                Some(old) if old.url == new.url => self.set_webhook(Some(new.clone())),
                _ => Ok(()),
            },
            MonitoringCommand::OfferLogin {
                id,
                user,
                code_hash,
            } => {
                self.add_session(Session {
                    id: *id,
                    user: *user,
                    secret_hash: *code_hash,
                    expires_at: self.at + DASHBOARD_LOGIN_LIFE,
                    ..Session::default()
                });
                Ok(())
            }
            MonitoringCommand::LogIn {
                code_hash,
                token_hash,
            } => self.use_login(code_hash, token_hash),
            MonitoringCommand::LogOut(id) => {
                self.remove(RowKey::Session(*id));
                Ok(())
            }
        }
    }

    /// Ends the sessions, because their logouts can be newer than the backup. A copy that only tests the backup
    /// must not send alarms and figures in the name of the original.
    pub(super) fn restore_monitoring(&mut self, is_trial: bool) -> Result<(), Rejection> {
        for id in Vec::from_iter(self.state.sessions.keys().copied()) {
            self.remove(RowKey::Session(id));
        }

        let settings = self.state.monitoring();
        if !is_trial || (self.state.webhook().is_none() && settings.otlp_endpoint.is_none()) {
            return Ok(());
        }
        self.edit_cluster(|cluster| {
            cluster.webhook = None;
            Arc::make_mut(&mut cluster.monitoring).otlp_endpoint = None;
        })
    }

    fn configure_monitoring(&mut self, change: &MonitoringChange) -> Result<(), Rejection> {
        let settings = change.applied_to(&self.state.monitoring());
        if let Some(host) = &settings.dashboard_host {
            self.check_dashboard_host(host)?;
        }
        self.edit_cluster(|cluster| cluster.monitoring = Arc::new(settings))
    }

    /// Any page at this host could read the session.
    fn check_dashboard_host(&self, host: &str) -> Result<(), Rejection> {
        if !is_host_name(host) || !host.contains('.') {
            return Err(Rejection::Invalid(format!(
                "invalid host name '{:.100}' for the dashboard: use for example dashboard.example.com",
                host.escape_debug().to_string()
            )));
        }

        if self.state.records_owners() && self.state.preview_settings().covers(host) {
            let text =
                "this host name is in the domain of previews; use another one for the dashboard";
            return Err(Rejection::Conflict(text.to_owned()));
        }
        for service in self.state.current_services() {
            if service.spec.routes.iter().any(|route| route.host == host) {
                return Err(Rejection::Conflict(format!(
                    "service '{}' has a route for {host}; the dashboard needs a host name of its own",
                    service.spec.name
                )));
            }
        }
        check_unpublished(self.state.current_services(), self.state.route_ports())
    }

    fn set_webhook(&mut self, webhook: Option<Webhook>) -> Result<(), Rejection> {
        if let Some(new) = &webhook {
            self.state.check_can_open(&new.url)?;
        }
        self.edit_cluster(|cluster| cluster.webhook = webhook.map(Arc::new))
    }
}
