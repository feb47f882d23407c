//! Applies the commands for single sign-on.
use std::sync::Arc;

use super::{ClusterState, Row, RowKey, Writer};
use crate::access::{Identity, Provider, Session, Sso, SsoCommand, SsoRule};
use crate::command::Rejection;
use crate::limits::SSO_RULES_MAX;
use crate::state::Rule;

impl ClusterState {
    pub fn sso(&self) -> Arc<Sso> {
        self.sso.clone().unwrap_or_default()
    }
}

impl Writer<'_> {
    pub(super) fn change_sso(&mut self, command: &SsoCommand) -> Result<(), Rejection> {
        self.state.require(Rule::SingleSignOn)?;

        match command {
            SsoCommand::SetProvider(provider) => self.set_provider(provider.as_deref()),
            SsoCommand::PutRule(rule) => self.put_rule(rule.clone()),
            SsoCommand::RemoveRule { who } => self.remove_rule(who),
            SsoCommand::AddSession { session, life_ms } => {
                let expires_at = self.at + std::time::Duration::from_millis(*life_ms);
                self.add_session(Session {
                    expires_at,
                    ..session.clone()
                });
                Ok(())
            }
            SsoCommand::Expose { secret_hash } => {
                self.expose_session(secret_hash);
                Ok(())
            }
            SsoCommand::Revoke { name } => {
                if self.end_sessions(|person| person.name() == name) == 0 {
                    return Err(Rejection::NotFound(format!(
                        "{name:.100} is not signed in; see 'minicloud sso ls'"
                    )));
                }
                Ok(())
            }
        }
    }

    fn set_provider(&mut self, new: Option<&Provider>) -> Result<(), Rejection> {
        if let Some(secret) = new.and_then(|new| new.client_secret.as_ref()) {
            self.state.check_can_open(secret)?;
        }

        let mut sso = Sso::clone(&self.state.sso());
        if sso.provider.as_ref().map(|old| &old.issuer) != new.map(|new| &new.issuer) {
            self.end_sessions(|_| true);
        }
        sso.provider = new.cloned();
        self.put(Row::Sso(Arc::new(sso)));
        Ok(())
    }

    fn put_rule(&mut self, rule: SsoRule) -> Result<(), Rejection> {
        let rule = rule.normalised().map_err(Rejection::Invalid)?;
        let mut sso = Sso::clone(&self.state.sso());
        sso.rules.retain(|old| old.who != rule.who);
        if sso.rules.len() >= SSO_RULES_MAX {
            return Err(Rejection::Conflict(format!(
                "the cluster has reached its limit of {SSO_RULES_MAX} rules for sign-on; use groups"
            )));
        }

        sso.rules.push(rule);
        sso.rules.sort_by(|a, b| a.who.cmp(&b.who));
        self.put(Row::Sso(Arc::new(sso)));
        Ok(())
    }

    fn remove_rule(&mut self, who: &str) -> Result<(), Rejection> {
        let (who, mut sso) = (SsoRule::normal_who(who), Sso::clone(&self.state.sso()));
        let Some(position) = sso.rules.iter().position(|rule| rule.who == who) else {
            return Err(Rejection::NotFound(format!(
                "no such rule: {who:.100}; see 'minicloud sso ls'"
            )));
        };

        sso.rules.remove(position);
        self.put(Row::Sso(Arc::new(sso)));
        Ok(())
    }

    /// Returns their number.
    fn end_sessions(&mut self, is_meant: impl Fn(&Identity) -> bool) -> usize {
        let sessions = self.state.sessions.values();
        let meant = sessions.filter(|it| it.identity.as_deref().is_some_and(&is_meant));
        let ids = Vec::from_iter(meant.map(|session| session.id));

        for id in &ids {
            self.remove(RowKey::Session(*id));
        }
        ids.len()
    }
}
