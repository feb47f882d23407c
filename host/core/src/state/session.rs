//! The sessions of the dashboard and of private routes: finds them by their secrets, and adds them.
use std::sync::Arc;
use std::time::Duration;

use super::{ClusterState, Role, Row, RowKey, Writer};
use crate::access::{Session, User};
use crate::command::Rejection;
use crate::id::UserId;
use crate::limits::{
    DASHBOARD_SESSION_LIFE, DASHBOARD_SESSIONS_PER_USER_MAX, SSO_SESSIONS_MAX,
    SSO_SESSIONS_PER_PERSON_MAX,
};
use crate::time::Timestamp;

impl ClusterState {
    /// Returns the login link whose code has this hash.
    pub fn login_of(&self, hash: &[u8; 32], now: Timestamp) -> Result<&Session, Rejection> {
        let found = self.with_secret(hash, None, now);
        found.filter(|login| !login.is_logged_in).ok_or_else(|| {
            Rejection::NotFound(
                "this link was used already, or has expired; run 'minicloud dashboard' for a new one".to_owned(),
            )
        })
    }

    /// Returns the session of the dashboard whose token has this hash, unless it has ended.
    pub fn session_of(&self, hash: &[u8; 32], now: Timestamp) -> Option<&Session> {
        self.with_secret(hash, None, now)
            .filter(|session| session.is_logged_in)
    }

    /// The same for the routes of a host.
    pub fn session_at(&self, host: &str, hash: &[u8; 32], now: Timestamp) -> Option<&Session> {
        self.with_secret(hash, Some(host), now)
    }

    /// The sessions of the people who have signed in at the provider.
    pub fn signed_in(&self, now: Timestamp) -> impl Iterator<Item = &Arc<Session>> {
        let sessions = self.sessions.values();
        sessions
            .filter(move |it| it.identity.is_some() && it.is_logged_in && self.is_valid(it, now))
    }

    /// Returns the user as whom a valid session of the dashboard acts, unless that is the owner of a manager.
    pub fn user_of_session(&self, session: &Session) -> Option<Arc<User>> {
        let Some(person) = &session.identity else {
            return self.users.get(&session.user?.0).cloned();
        };

        Some(Arc::new(User {
            id: UserId(session.id.0),
            name: person.name().to_owned(),
            grants: self.sso().grants_of(person).unwrap_or_default(),
            ..User::default()
        }))
    }

    /// Whether a worker has the key for the host name of the dashboard, and so can read its sessions.
    pub fn workers_see_sessions(&self) -> bool {
        let mut nodes = self.nodes.values();
        nodes.any(|node| node.role == Role::Worker && self.answers_routes(node))
    }

    fn with_secret(&self, hash: &[u8; 32], host: Option<&str>, now: Timestamp) -> Option<&Session> {
        let mut sessions = self.sessions.values();
        let found = sessions.find(|session| session.secret_hash == *hash)?;
        (found.host.as_deref() == host && self.is_valid(found, now)).then_some(&**found)
    }

    fn is_valid(&self, session: &Session, now: Timestamp) -> bool {
        let has_access = match (&session.identity, session.user) {
            (Some(person), _) => session.host.is_some() || self.sso().grants_of(person).is_some(),
            (None, Some((id, generation))) => {
                let user = self.users.get(&id);
                user.is_some_and(|user| user.generation == generation && !user.has_expired(now))
            }
            (None, None) => true,
        };
        has_access && now < session.expires_at
    }
}

impl Writer<'_> {
    /// Also removes the sessions that have ended. Links that were never used give way before sessions do.
    pub(super) fn add_session(&mut self, new: Session) {
        let subject = |session: &Session| session.identity.as_ref().map(|it| it.subject.clone());
        let (mut own, mut of_people) = (Vec::new(), Vec::new());
        for session in self.state.sessions.clone().values() {
            if !self.state.is_valid(session, self.at) {
                self.remove(RowKey::Session(session.id));
                continue;
            }
            if session.user == new.user && subject(session) == subject(&new) {
                own.push((session.expires_at, session.id));
            }
            if session.identity.is_some() && new.identity.is_some() {
                of_people.push((session.expires_at, session.id));
            }
        }

        let own_max = match new.identity {
            Some(_) => SSO_SESSIONS_PER_PERSON_MAX,
            None => DASHBOARD_SESSIONS_PER_USER_MAX,
        };
        for (sessions, sessions_max) in [(own, own_max), (of_people, SSO_SESSIONS_MAX)] {
            if let Some((_, oldest)) = sessions
                .iter()
                .min()
                .filter(|_| sessions.len() >= sessions_max)
            {
                self.remove(RowKey::Session(*oldest));
            }
        }
        self.put(Row::Session(Arc::new(new)));
    }

    pub(super) fn expose_session(&mut self, secret_hash: &[u8; 32]) {
        if let Some(mut session) = self.state.with_secret(secret_hash, None, self.at).cloned() {
            session.is_exposed = true;
            self.put(Row::Session(Arc::new(session)));
        }
    }

    /// Turns a link into a session.
    pub(super) fn use_login(
        &mut self,
        code_hash: &[u8; 32],
        token_hash: &[u8; 32],
    ) -> Result<(), Rejection> {
        let login = self.state.login_of(code_hash, self.at)?.clone();
        let life = match (&login.identity, &self.state.sso().provider) {
            (Some(_), Some(provider)) => Duration::from_millis(provider.session_life_ms),
            _ => DASHBOARD_SESSION_LIFE,
        };

        self.put(Row::Session(Arc::new(Session {
            secret_hash: *token_hash,
            is_logged_in: true,
            expires_at: self.at + life,
            ..login
        })));
        Ok(())
    }
}
