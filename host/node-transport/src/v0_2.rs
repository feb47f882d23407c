//! The public names of version 0.2 that have since changed. Programs that were written against 0.2
//! use them through `minicloud_node`. Our own code does not use them.
use std::sync::Arc;

use crate::router::{JoinService, Services};
use crate::{LinkKind, StreamKind};

pub use crate::LinkKind as Lane;

#[doc(hidden)]
impl Services {
    pub fn newcomers(self, service: Arc<dyn JoinService>) -> Services {
        self.joining_nodes(service)
    }
}

#[doc(hidden)]
impl StreamKind {
    pub fn lane(self) -> LinkKind {
        self.link().kind()
    }
}
