//! Collects the keys that are obstacles while a tree is read.
use std::cell::RefCell;

use minicloud_keys::Obstacle;

use crate::place::Place;

#[derive(Default)]
pub(crate) struct Refused {
    /// The keys above the value that is being read.
    pub(super) path: RefCell<Vec<String>>,
    keys: RefCell<Vec<RefusedKey>>,
}

#[derive(Clone, Debug)]
pub(crate) struct RefusedKey {
    /// The first two keys above it, such as `services` and `web`.
    pub owner: Vec<String>,
    pub at: Place,
    pub obstacle: Obstacle,
}

impl Refused {
    pub(super) fn add(&self, at: &Place, obstacle: Obstacle) {
        self.keys.borrow_mut().push(RefusedKey {
            owner: self.path.borrow().iter().take(2).cloned().collect(),
            at: at.clone(),
            obstacle,
        });
    }

    pub(crate) fn into_keys(self) -> Vec<RefusedKey> {
        self.keys.into_inner()
    }
}
