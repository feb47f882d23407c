//! The commands that change the settings for monitoring, the webhook and the sessions of the dashboard.
use std::sync::Arc;

use super::http_route::check_unpublished;
use super::{ClusterState, Record, RecordKey, Writer};
use crate::command::Rejection;
use crate::id::{SessionId, UserId};
use crate::limits::{
    DASHBOARD_LOGIN_LIFE, DASHBOARD_SESSION_LIFE, DASHBOARD_SESSIONS_PER_USER_MAX,
};
use crate::monitoring::{
    MonitoringChange, MonitoringCommand, MonitoringSettings, Session, Webhook,
};
use crate::spec::is_host_name;
use crate::time::Timestamp;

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

    /// Returns the login link whose code has this hash.
    pub fn login_of(&self, hash: &[u8; 32], now: Timestamp) -> Result<&Session, Rejection> {
        let found = self.with_secret(hash, now);
        found.filter(|login| !login.is_logged_in).ok_or_else(|| {
            Rejection::NotFound(
                "this link was used already, or has expired; run 'minicloud dashboard' for a new one"
                    .to_owned(),
            )
        })
    }

    /// Returns the session whose token has this hash, unless it has ended.
    pub fn session_of(&self, hash: &[u8; 32], now: Timestamp) -> Option<&Session> {
        let found = self.with_secret(hash, now);
        found.filter(|session| session.is_logged_in)
    }

    fn with_secret(&self, hash: &[u8; 32], now: Timestamp) -> Option<&Session> {
        let mut sessions = self.sessions.values();
        let found = sessions.find(|session| session.secret_hash == *hash)?;
        self.is_valid(found, now).then_some(&**found)
    }

    fn is_valid(&self, session: &Session, now: Timestamp) -> bool {
        let has_access = session.user.is_none_or(|(id, generation)| {
            let user = self.users.get(&id);
            user.is_some_and(|user| user.generation == generation && !user.has_expired(now))
        });
        has_access && now < session.expires_at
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
                self.offer_login(*id, *user, code_hash);
                Ok(())
            }
            MonitoringCommand::LogIn {
                code_hash,
                token_hash,
            } => {
                let session = Session {
                    secret_hash: *token_hash,
                    is_logged_in: true,
                    expires_at: self.at + DASHBOARD_SESSION_LIFE,
                    ..self.state.login_of(code_hash, self.at)?.clone()
                };
                self.put(Record::Session(Arc::new(session)));
                Ok(())
            }
            MonitoringCommand::LogOut(id) => {
                self.remove(RecordKey::Session(*id));
                Ok(())
            }
        }
    }

    /// Ends the sessions, because their logouts can be newer than the backup. A copy that only tests the backup
    /// must not send alarms and figures in the name of the original.
    pub(super) fn restore_monitoring(&mut self, is_trial: bool) -> Result<(), Rejection> {
        for id in Vec::from_iter(self.state.sessions.keys().copied()) {
            self.remove(RecordKey::Session(id));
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

    /// Also removes the sessions that have ended. Links that were never used give way before sessions do.
    fn offer_login(&mut self, id: SessionId, user: Option<(UserId, u32)>, code_hash: &[u8; 32]) {
        let mut own = Vec::new();
        for session in self.state.sessions.clone().values() {
            if !self.state.is_valid(session, self.at) {
                self.remove(RecordKey::Session(session.id));
            } else if session.user == user {
                own.push((session.expires_at, session.id));
            }
        }

        let is_full = own.len() >= DASHBOARD_SESSIONS_PER_USER_MAX;
        if let Some((_, oldest)) = own.into_iter().min().filter(|_| is_full) {
            self.remove(RecordKey::Session(oldest));
        }
        self.put(Record::Session(Arc::new(Session {
            id,
            user,
            secret_hash: *code_hash,
            is_logged_in: false,
            expires_at: self.at + DASHBOARD_LOGIN_LIFE,
        })));
    }
}
