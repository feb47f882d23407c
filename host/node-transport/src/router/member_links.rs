//! The links that members have opened to this node. When a member is removed from the cluster, its
//! links are closed, which ends its open streams and its datagrams.
use std::sync::{Arc, Weak};

use minicloud_core::id::NodeId;
use parking_lot::Mutex;

use crate::hello::Refusal;
use crate::{Certified, CloseCode, Link};

/// Cheap to clone. All clones share the same links.
#[derive(Clone, Default)]
pub struct MemberLinks(Arc<Mutex<Vec<Weak<dyn Link>>>>);

impl MemberLinks {
    pub(super) fn add(&self, link: &Arc<dyn Link>) {
        let mut links = self.0.lock();
        links.retain(|link| link.strong_count() > 0);
        links.push(Arc::downgrade(link));
    }

    pub fn close_removed(&self, is_removed: impl Fn(Certified) -> bool) {
        for link in self.0.lock().iter().filter_map(Weak::upgrade) {
            if let Some(certified) = link.certified()
                && is_removed(certified)
            {
                let refusal = removed(certified.node);
                link.close(refusal.code, &refusal.reason);
            }
        }
    }
}

/// Returns the refusal for a node that was removed.
pub(super) fn removed(node: NodeId) -> Refusal {
    Refusal {
        code: CloseCode::NotAMember,
        reason: format!("node {node} was removed from the cluster"),
    }
}
