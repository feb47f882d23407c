//! The commands that change users and the audit log, and the lookup of users.
use std::sync::Arc;

use imbl::OrdMap;

use super::cluster::no_cluster;
use super::find::no_such;
use super::{ClusterState, Row, RowKey, Writer};
use crate::access::{AuditEntry, AuditOutcome, User, UserAuthority};
use crate::command::{AccessCommand, Rejection};
use crate::id::{Index, UserId};
use crate::limits::{AUDIT_CHANGES_MAX, AUDIT_REFUSALS_MAX, NAME_CHARS_MAX, USERS_MAX};
use crate::time::Timestamp;

/// The latest entries of each outcome.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AuditLog {
    allowed: OrdMap<Index, Arc<AuditEntry>>,
    refused: OrdMap<Index, Arc<AuditEntry>>,
}

impl AuditLog {
    pub(super) fn of(&self, outcome: AuditOutcome) -> &OrdMap<Index, Arc<AuditEntry>> {
        match outcome {
            AuditOutcome::Allowed => &self.allowed,
            AuditOutcome::Refused => &self.refused,
        }
    }

    pub(super) fn of_mut(&mut self, outcome: AuditOutcome) -> &mut OrdMap<Index, Arc<AuditEntry>> {
        match outcome {
            AuditOutcome::Allowed => &mut self.allowed,
            AuditOutcome::Refused => &mut self.refused,
        }
    }
}

impl ClusterState {
    /// The changes, and then the refusals. Both are in the order of the log.
    pub fn audit_entries(&self) -> impl Iterator<Item = &Arc<AuditEntry>> {
        let AuditLog { allowed, refused } = &self.audit;
        allowed.values().chain(refused.values())
    }

    pub fn user_authority(&self) -> Option<&UserAuthority> {
        self.cluster.as_ref()?.user_authority.as_deref()
    }

    pub fn find_user(&self, name: &str) -> Result<&Arc<User>, Rejection> {
        let found = self.users.values().find(|user| user.name == name);
        found.ok_or_else(|| no_such("user", name))
    }

    /// Returns the user who may log in with the token that has this hash.
    pub fn user_of_token(&self, hash: &[u8; 32], now: Timestamp) -> Result<&Arc<User>, Rejection> {
        let has_token = |user: &&Arc<User>| {
            let token = user.token.filter(|token| now < token.expires_at);
            token.is_some_and(|token| token.secret_hash == *hash) && !user.has_expired(now)
        };
        self.users.values().find(has_token).ok_or_else(|| {
            Rejection::NotFound(
                "the login token was used already, has expired or is wrong; ask an administrator to run 'minicloud user update --new-token NAME'"
                    .to_owned(),
            )
        })
    }
}

impl Writer<'_> {
    pub(super) fn change_access(&mut self, command: &AccessCommand) -> Result<(), Rejection> {
        match command {
            AccessCommand::CreateAuthority(authority) => self.create_user_authority(authority),
            AccessCommand::PutUser(user) => self.put_user(user.clone()),
            AccessCommand::RemoveUser(id) => self.remove_user(*id),
            AccessCommand::LogIn { secret_hash } => self.log_in(secret_hash),
            AccessCommand::Sso(command) => self.change_sso(command),
            AccessCommand::ClaimImage { name } => self.claim_image(name),
            AccessCommand::Assign { stack, kind, names } => {
                self.assign_objects(stack, *kind, names)
            }
            AccessCommand::AcceptOwners => {
                self.accept_owners();
                Ok(())
            }
            AccessCommand::Audit { entry, command } => {
                if let Some(command) = command {
                    self.command_of_user(&entry.user, command)?;
                }
                self.audit(entry.clone());
                Ok(())
            }
        }
    }

    /// The first authority stays, because users have its certificates.
    fn create_user_authority(&mut self, authority: &UserAuthority) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        if row.user_authority.is_none() {
            Arc::make_mut(&mut row).user_authority = Some(Arc::new(authority.clone()));
            self.put(Row::Cluster(row));
        }
        Ok(())
    }

    fn remove_user(&mut self, id: UserId) -> Result<(), Rejection> {
        if !self.state.users.contains_key(&id) {
            return Err(no_such("user", id));
        }
        self.remove(RowKey::User(id));
        Ok(())
    }

    fn log_in(&mut self, secret_hash: &[u8; 32]) -> Result<(), Rejection> {
        let mut user = User::clone(self.state.user_of_token(secret_hash, self.at)?);
        (user.token, user.logins) = (None, user.logins.saturating_add(1));
        self.put_user(user)
    }

    fn put_user(&mut self, mut user: User) -> Result<(), Rejection> {
        check_name(&user.name)?;
        user.grants = user.grants.normalised().map_err(Rejection::Invalid)?;

        let (old, name) = (self.state.users.get(&user.id), &user.name);
        if old.map(|old| old.version).unwrap_or_default() != user.version {
            return Err(Rejection::Stale(format!(
                "user '{name}' has changed; try again"
            )));
        }
        if self.state.find_user(name).is_ok_and(|of| of.id != user.id) {
            return Err(Rejection::Conflict(format!(
                "user '{name}' already exists; for a new token, run 'minicloud user update --new-token {name}'"
            )));
        }
        if old.is_none() && self.state.users.len() >= USERS_MAX {
            return Err(Rejection::Conflict(format!(
                "the cluster has reached its limit of {USERS_MAX} users; remove some with 'minicloud user rm'"
            )));
        }

        user.created_at = old.map_or(self.at, |old| old.created_at);
        user.version = self.index;
        let mut first_granted = user.grants.stacks.clone();
        first_granted.retain(|stack| !self.state.is_granted(stack));
        self.put(Row::User(Arc::new(user)));
        self.adopt(&first_granted);
        Ok(())
    }

    fn audit(&mut self, mut entry: AuditEntry) {
        (entry.index, entry.at_ms) = (self.index, self.at);
        let outcome = entry.outcome;
        self.put(Row::Audit(Arc::new(entry)));

        let entries_max = match outcome {
            AuditOutcome::Allowed => AUDIT_CHANGES_MAX,
            AuditOutcome::Refused => AUDIT_REFUSALS_MAX,
        };
        let entries = self.state.audit.of(outcome);
        if let Some((oldest, _)) = entries.get_min().filter(|_| entries.len() > entries_max) {
            self.remove(RowKey::Audit(outcome, *oldest));
        }
    }
}

fn check_name(name: &str) -> Result<(), Rejection> {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_.@+".contains(&c);
    if name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.len() <= NAME_CHARS_MAX
        && name.bytes().all(is_allowed)
    {
        return Ok(());
    }
    Err(Rejection::Invalid(format!(
        "invalid user name '{:.100}': use at most {NAME_CHARS_MAX} letters, digits and -_.@+, and start with a letter or digit",
        name.escape_debug().to_string()
    )))
}
