//! Finds the rows in which two versions of a map differ.
//!
//! The versions of a persistent map share the parts that have not changed, and the search skips
//! these. It therefore takes time in proportion to the changes, and not to the size of the map.
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

/// Returns the old and the new version of each row that differs, ordered by key. A row that was
/// added or removed has only one version.
pub fn changed_rows<'a, K: Ord, V: PartialEq>(
    old: &'a OrdMap<K, Arc<V>>,
    new: &'a OrdMap<K, Arc<V>>,
) -> impl Iterator<Item = (&'a K, Option<&'a Arc<V>>, Option<&'a Arc<V>>)> {
    old.diff(new).map(|item| match item {
        DiffItem::Add(key, row) => (key, None, Some(row)),
        DiffItem::Update { old, new } => (new.0, Some(old.1), Some(new.1)),
        DiffItem::Remove(key, row) => (key, Some(row), None),
    })
}

/// Returns all versions of the rows that differ.
pub(crate) fn changed_versions<'a, K: Ord, V: PartialEq>(
    old: &'a OrdMap<K, Arc<V>>,
    new: &'a OrdMap<K, Arc<V>>,
) -> impl Iterator<Item = &'a Arc<V>> {
    changed_rows(old, new).flat_map(|(_, old, new)| old.into_iter().chain(new))
}
