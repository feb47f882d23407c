//! What a manager has promised to the other managers.
//!
//! A manager that was demoted deletes its log, but another manager may have missed this and still
//! count on its vote. The demoted node therefore keeps its promise. If it is promoted again, it
//! votes as if it still had the old log.
use serde::{Deserialize, Serialize};

use super::{LogId, Vote};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    /// The last vote of the node.
    pub vote: Option<Vote>,
    /// The last entry that the node had in its log.
    pub confirmed: Option<LogId>,
}
