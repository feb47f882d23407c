//! Decides whether a copy may start to lead. `minicloud_core::copies::protocol` has the rules.
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use minicloud_core::copies::protocol::{CopyState, Data, Loss, Start};
use minicloud_core::copies::{CopySet, CopyStep, Mark, Source};
use minicloud_core::id::NodeId;
use tokio::time::timeout;
use tracing::{debug, info};

use super::Driver;
use crate::limits::{
    COMPARISON_WAIT, COPY_ANSWER_TIMEOUT, FOLDER_POLL_INTERVAL, PROPOSAL_INTERVAL,
};
use crate::message::ask_status;
use crate::store::Store;

/// What a follower that is not proven has learnt about the other copies.
pub(super) struct Comparison {
    epoch: u64,
    ends_at: Duration,
    answered: BTreeSet<NodeId>,
    is_worse: bool,
}

enum Verdict {
    Open,
    Worse,
    Good,
}

impl Driver {
    /// Starts a volume that has no roles in the cluster.
    pub(super) async fn start_alone(&mut self, roles: &Arc<CopySet>) -> io::Result<()> {
        let copy = self.slot.store.run(Store::current_state).await?;
        match copy.data {
            Data::Missing if copy.has_lost_files => self.report_loss(roles, Loss::Missing),
            Data::Missing | Data::Folder => self.continue_lead(roles, copy).await?,
            _ => {
                return Err(io::Error::other(
                    "it belongs to a newer state of the cluster",
                ));
            }
        }
        Ok(())
    }

    pub(super) async fn start_lead(&mut self, roles: &Arc<CopySet>) -> io::Result<()> {
        let copy = self.slot.store.run(Store::current_state).await?;
        let loss = copy.loss(self.context.node, roles);
        match (copy.start(roles), loss) {
            (Start::Continue, _) => self.continue_lead(roles, copy).await?,
            (Start::Promote, _) => self.promote(roles, copy).await?,
            (Start::Propose(step), _) => self.propose(roles, step),
            (_, None) => debug!("the roles are outdated"),
            (_, Some(_)) => {}
        }

        if let Some(loss) = loss {
            self.report_loss(roles, loss);
        }
        Ok(())
    }

    /// No copy is in sync. This one leads again if it has all acknowledged changes.
    pub(super) async fn offer_return(&mut self, roles: &CopySet) {
        let node = self.context.node;
        if roles.history.fallback != Some(node) && roles.leader != node {
            return self.set_problem(None);
        }

        let Ok(copy) = self.slot.store.run(Store::current_state).await else {
            return self.wake_in(FOLDER_POLL_INTERVAL);
        };
        if copy.may_return(node, roles) {
            self.propose(roles, CopyStep::Return(node));
        } else if let Some(loss) = copy.loss(node, roles) {
            self.report_loss(roles, loss);
        }
    }

    async fn continue_lead(&mut self, roles: &Arc<CopySet>, copy: CopyState) -> io::Result<()> {
        // Version 0.4 has noted nothing, and its folder counts as whole.
        let note = self.slot.store.run(Store::note).await?;
        let mark = copy.noted.unwrap_or(Mark::new(copy.epoch, u64::MAX));
        self.publish_lead(roles, Source::folder(mark), None);

        if let Some(leading) = &mut self.leading {
            leading.noted_size = note.map(|note| note.size);
        }
        Ok(())
    }

    async fn promote(&mut self, roles: &Arc<CopySet>, copy: CopyState) -> io::Result<()> {
        let has_followed = self
            .slot
            .store
            .run(|store| Ok(store.has_followed()))
            .await?;
        let is_proven = has_followed && copy.has_caught_up(roles);
        let mark = copy.reached().unwrap_or_default();
        let source = match (roles.was_recovered, is_proven) {
            (false, true) => Source::proven(mark),
            (true, _) => Source::unproven(mark),
            (false, false) => match self.compare(roles, copy).await {
                Verdict::Good => Source::unproven(mark),
                Verdict::Open => {
                    self.wake_in(PROPOSAL_INTERVAL);
                    return Ok(());
                }
                Verdict::Worse => {
                    self.propose(roles, CopyStep::Resign);
                    return Ok(());
                }
            },
        };

        let epoch = roles.epoch;
        let promoted = self
            .slot
            .store
            .run(move |store| store.promote(epoch))
            .await?;
        info!(
            epoch,
            position = promoted.origin.position,
            "this copy leads"
        );
        self.publish_lead(roles, source, Some(promoted));
        Ok(())
    }

    /// Asks the copies that have not answered yet.
    async fn compare(&mut self, roles: &CopySet, copy: CopyState) -> Verdict {
        let current = self
            .comparison
            .take()
            .filter(|old| old.epoch == roles.epoch);
        let mut comparison = current.unwrap_or(Comparison {
            epoch: roles.epoch,
            ends_at: self.now() + COMPARISON_WAIT,
            answered: BTreeSet::from([self.context.node]),
            is_worse: false,
        });

        // Until its lease ends, the old leader can count on an answer that this disk gave before it was put back.
        if let Some(left) = self
            .leases_end
            .checked_sub(self.now())
            .filter(|left| !left.is_zero())
        {
            self.comparison = Some(comparison);
            self.wake_in(left);
            return Verdict::Open;
        }

        let (host, volume) = (&*self.context.host, self.slot.volume);
        let silent = roles
            .holders()
            .filter(|node| !comparison.answered.contains(node));
        let ask = |node| async move {
            let status = timeout(COPY_ANSWER_TIMEOUT, ask_status(host, node, volume)).await;
            // A node gives a manager an empty answer before it knows its own role.
            let other = status.ok()?.ok()?.copy;
            (other != CopyState::default()).then_some((node, other))
        };
        let questions = Vec::from_iter(silent.filter(|_| !comparison.is_worse).map(ask));
        for (node, other) in join_all(questions).await.into_iter().flatten() {
            comparison.answered.insert(node);
            if copy.is_worse_than((node, other), roles) {
                info!(%node, "another copy has later changes than this one");
                comparison.is_worse = true;
            }
        }

        let is_complete = roles
            .holders()
            .all(|node| comparison.answered.contains(&node));
        let verdict = if comparison.is_worse {
            Verdict::Worse
        } else if is_complete || self.now() >= comparison.ends_at {
            Verdict::Good
        } else {
            Verdict::Open
        };
        self.comparison = Some(comparison);
        verdict
    }

    fn report_loss(&mut self, roles: &CopySet, loss: Loss) {
        self.set_problem(Some(loss.to_string()));
        if roles.holders().nth(1).is_none() {
            self.slot.loss.send_replace(Some(loss));
        }
        self.wake_in(FOLDER_POLL_INTERVAL);
    }
}
