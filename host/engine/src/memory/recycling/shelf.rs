//! The unused mappings of one kind. Only a few of them keep their pages.
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;

use super::mapping::{Mapping, Shape};
use crate::limits::{RECYCLED_COLD_MAX, RECYCLED_USES_MAX, RECYCLED_WARM_MAX};

pub(super) struct Shelf {
    /// Prepares a mapping that keeps its pages for its next user.
    prepare: fn(&mut Mapping) -> io::Result<()>,
    /// The mappings that have pages, and how often each was used since it had none.
    warm: Mutex<Vec<(Mapping, u32)>>,
    cold: Mutex<Vec<Mapping>>,
}

/// A mapping that returns to its shelf when it is dropped.
pub(super) struct Lease {
    /// `None` only while the lease is dropped.
    mapping: Option<Mapping>,
    uses: u32,
    shelf: Arc<Shelf>,
}

impl Shelf {
    pub(super) fn new(prepare: fn(&mut Mapping) -> io::Result<()>) -> Arc<Shelf> {
        Arc::new(Shelf {
            prepare,
            warm: Mutex::new(Vec::with_capacity(RECYCLED_WARM_MAX)),
            cold: Mutex::new(Vec::with_capacity(RECYCLED_COLD_MAX)),
        })
    }

    pub(super) fn take(
        self: &Arc<Self>,
        shape: Shape,
        accessible_bytes: usize,
    ) -> io::Result<Lease> {
        let warm = self.warm.lock().pop();
        let unused = warm.or_else(|| Some((self.cold.lock().pop()?, 0)));
        let (mut mapping, uses) = match unused {
            Some((mapping, uses)) if mapping.shape() == shape => (mapping, uses),
            _ => (Mapping::new(shape)?, 0),
        };

        mapping.resize(accessible_bytes)?;
        Ok(Lease {
            mapping: Some(mapping),
            uses: uses + 1,
            shelf: self.clone(),
        })
    }

    /// Unmaps the mapping if there is no room for it, or if it cannot be cleared.
    fn put_back(&self, mut mapping: Mapping, uses: u32) -> io::Result<()> {
        if uses < RECYCLED_USES_MAX && self.warm.lock().len() < RECYCLED_WARM_MAX {
            (self.prepare)(&mut mapping)?;

            let mut warm = self.warm.lock();
            if warm.len() < RECYCLED_WARM_MAX {
                warm.push((mapping, uses));
                return Ok(());
            }
        }

        mapping.release_pages()?;
        let mut cold = self.cold.lock();
        if cold.len() < RECYCLED_COLD_MAX {
            cold.push(mapping);
        }
        Ok(())
    }
}

impl Lease {
    pub(super) fn mapping(&self) -> &Mapping {
        self.mapping.as_ref().expect("the lease is not dropped")
    }

    pub(super) fn mapping_mut(&mut self) -> &mut Mapping {
        self.mapping.as_mut().expect("the lease is not dropped")
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some(mapping) = self.mapping.take() {
            let _ = self.shelf.put_back(mapping, self.uses);
        }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn a_burst_leaves_a_limited_number_of_mappings() {
        let shelf = Shelf::new(Mapping::clear);
        let shape = Shape {
            capacity_bytes: 64 << 10,
            guard_bytes: 64 << 10,
        };

        let mut burst = Vec::new();
        for _ in 0..RECYCLED_WARM_MAX + RECYCLED_COLD_MAX + 1 {
            burst.push(shelf.take(shape, shape.capacity_bytes).unwrap());
        }
        drop(burst);

        assert_eq!(shelf.warm.lock().len(), RECYCLED_WARM_MAX);
        assert_eq!(shelf.cold.lock().len(), RECYCLED_COLD_MAX);
    }
}
