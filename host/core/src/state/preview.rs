//! Applies the commands of previews, and finds the preview of a name. `crate::preview` explains their states.
//!
//! `begin` admits a deployment, `steps` moves a preview from state to state, and `confinement` checks its objects.
mod begin;
mod confinement;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use super::find::no_such;
use super::{ClusterState, Row, Writer, validate};
use crate::access::check_stack;
use crate::access::names::prefixes;
use crate::command::Rejection;
use crate::deployment::DeploymentFailure;
use crate::id::{Index, PreviewId};
use crate::limits::{GRANTS_MAX, PREVIEW_LIFE_MAX, TASK_MEMORY_MIN_BYTES};
use crate::preview::{Allowance, Preview, PreviewCommand, PreviewSettings, PreviewState};
use crate::spec::{Egress, HttpRoute, ServiceSpec};
use crate::state::Rule;

impl ClusterState {
    pub fn previews(&self) -> impl Iterator<Item = &Arc<Preview>> {
        self.previews.rows.values()
    }

    pub fn preview(&self, id: PreviewId) -> Option<&Arc<Preview>> {
        self.previews.rows.get(&id)
    }

    /// Returns the preview that is this stack.
    pub fn preview_named(&self, stack: &str) -> Option<&Arc<Preview>> {
        self.preview(*self.previews.by_stack.get(stack)?)
    }

    /// Returns the preview to which an object with this name belongs.
    pub fn preview_of(&self, name: &str) -> Option<&Arc<Preview>> {
        prefixes(name).find_map(|stack| self.preview_named(stack))
    }

    /// Returns the preview that has this host name.
    pub fn preview_at(&self, host: &str) -> Option<&Arc<Preview>> {
        let (label, domain) = host.split_once('.')?;
        let mut previews = self.previews();
        (domain == self.preview_settings().domain())
            .then(|| previews.find(|preview| preview.has_label(label)))?
    }

    pub fn preview_settings(&self) -> Arc<PreviewSettings> {
        self.previews.settings.clone().unwrap_or_default()
    }

    /// The specs that deployments may still give to a service, including those for which previews wait.
    pub fn needed_specs(&self) -> impl Iterator<Item = &ServiceSpec> {
        let waiting = self
            .previews()
            .flat_map(|preview| preview.scrub.iter().chain(&preview.waiting));
        let rows = self.deployments().chain(waiting);
        rows.flat_map(|row| row.needed_specs())
    }
}

/// All rows of previews, with their lookup table.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Previews {
    rows: imbl::OrdMap<PreviewId, Arc<Preview>>,
    by_stack: imbl::OrdMap<String, PreviewId>,
    pub(super) settings: Option<Arc<PreviewSettings>>,
}

impl Previews {
    pub(super) fn put(&mut self, row: Arc<Preview>) {
        self.by_stack.insert(row.stack.clone(), row.id);
        self.rows.insert(row.id, row);
    }

    pub(super) fn remove(&mut self, id: PreviewId) {
        if let Some(old) = self.rows.remove(&id) {
            self.by_stack.remove(&old.stack);
        }
    }
}

impl Writer<'_> {
    pub(super) fn change_preview(&mut self, command: &PreviewCommand) -> Result<(), Rejection> {
        self.state.require(Rule::Previews)?;

        match command {
            PreviewCommand::Deploy(update) => self.deploy_preview(update)?,
            PreviewCommand::Advance { id, revision } => {
                let row = self.preview_at_revision(*id, *revision)?;
                self.advance_preview(row)?;
            }
            PreviewCommand::Fail {
                id,
                revision,
                cause,
            } => {
                let row = self.preview_at_revision(*id, *revision)?;
                self.close_preview(row, DeploymentFailure::of(cause.clone()));
            }
            PreviewCommand::Change {
                id,
                life_ms,
                link_key,
            } => {
                let mut row = self.existing_preview(*id)?;
                if let Some(life_ms) = *life_ms {
                    row.life_ms = life_ms;
                    self.renew(&mut row)?;
                }
                row.link_key = link_key.clone().unwrap_or(row.link_key);
                self.put_preview(row);
            }
            PreviewCommand::Remove { id } => self.remove_preview(self.existing_preview(*id)?),
            PreviewCommand::Expire { id } => {
                let row = self.existing_preview(*id)?;
                if self.at >= row.expires_at {
                    self.remove_preview(row);
                }
            }
            PreviewCommand::SetDomain(domain) => self.set_preview_domain(domain)?,
            PreviewCommand::Allow { stack, allowance } => self.allow_previews(stack, allowance)?,
        }
        Ok(())
    }

    /// A backup of the cluster does not contain the data of previews.
    pub(super) fn remove_all_previews(&mut self) {
        for row in Vec::from_iter(self.state.previews().cloned()) {
            self.remove_preview(Preview::clone(&row));
        }
    }

    fn existing_preview(&self, id: PreviewId) -> Result<Preview, Rejection> {
        let row = self.state.preview(id).map(|row| Preview::clone(row));
        row.ok_or_else(|| no_such("preview", id))
    }

    fn preview_at_revision(&self, id: PreviewId, revision: Index) -> Result<Preview, Rejection> {
        let row = self.existing_preview(id).ok();
        let row = row.filter(|row| row.revision == revision && !row.is_settled());
        row.ok_or_else(|| Rejection::Stale("the preview has moved on meanwhile".to_owned()))
    }

    fn put_preview(&mut self, mut row: Preview) {
        row.revision = self.index;
        self.put(Row::Preview(Arc::new(row)));
    }

    fn renew(&self, row: &mut Preview) -> Result<(), Rejection> {
        let life = Duration::from_millis(row.life_ms);
        if life.is_zero() || life > PREVIEW_LIFE_MAX {
            let days = PREVIEW_LIFE_MAX.as_secs() / 86_400;
            return Err(Rejection::Invalid(format!(
                "invalid expiry: use a time of at most {days} days, such as 48h"
            )));
        }

        row.expires_at = self.at + life;
        Ok(())
    }

    fn remove_preview(&mut self, mut row: Preview) {
        (row.scrub, row.waiting) = (None, None);
        self.stop_preview(row, PreviewState::Removing);
    }

    fn set_preview_domain(&mut self, domain: &str) -> Result<(), Rejection> {
        let old = self.state.preview_settings();
        let mut new = PreviewSettings::clone(&old);
        new.domain = (!domain.is_empty()).then(|| domain.to_owned());

        let example = format!("a.{}", new.domain());
        if !example
            .parse()
            .is_ok_and(|it: HttpRoute| it.host == example)
            || !example[2..].contains('.')
        {
            return Err(Rejection::Invalid(format!(
                "invalid domain '{:.100}' for previews: use for example previews.example.net",
                domain.escape_debug().to_string()
            )));
        }
        if new.domain() != old.domain() {
            if self.state.previews().next().is_some() {
                let text = "the domain cannot change while there are previews; remove them with 'minicloud preview rm'";
                return Err(Rejection::Conflict(text.to_owned()));
            }
            let mut hosts = self.state.route_hosts().into_iter();
            if let Some(host) = hosts.find(|host| new.covers(host)) {
                return Err(Rejection::Conflict(format!(
                    "{host} is in use; previews need a domain of their own, because they can set cookies for all of it"
                )));
            }
        }

        self.put(Row::PreviewSettings(Arc::new(new)));
        Ok(())
    }

    fn allow_previews(&mut self, stack: &str, allowance: &Allowance) -> Result<(), Rejection> {
        check_stack(stack).map_err(Rejection::Invalid)?;
        validate::egress(&Egress::of(allowance.egress.clone()))?;

        let Allowance {
            networks,
            secrets,
            configs,
            binds,
            ..
        } = allowance;
        if networks.len() + secrets.len() + configs.len() + binds.len() > GRANTS_MAX {
            return Err(Rejection::Invalid(format!(
                "too many networks, secrets, configs and paths: the maximum is {GRANTS_MAX} in total"
            )));
        }
        if allowance.replicas() == 0
            || allowance.memory_bytes() < TASK_MEMORY_MIN_BYTES
            || allowance.cpu_millis() == 0
        {
            return Err(Rejection::Invalid(format!(
                "previews need at least one replica, {} MiB of memory and some CPU time",
                TASK_MEMORY_MIN_BYTES >> 20
            )));
        }
        if let Some(path) = binds.iter().find(|path| !path.starts_with('/')) {
            return Err(Rejection::Invalid(format!(
                "invalid path '{path:.100}': use an absolute path on the nodes"
            )));
        }

        let mut settings = PreviewSettings::clone(&self.state.preview_settings());
        settings
            .allowances
            .insert(stack.to_owned(), allowance.clone());
        settings
            .allowances
            .retain(|_, it| *it != Allowance::default());
        self.put(Row::PreviewSettings(Arc::new(settings)));
        Ok(())
    }
}
