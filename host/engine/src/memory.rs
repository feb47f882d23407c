//! The memory of guests: the limit of each task, the size of the instance pool and each task's share of
//! it, and where memories and stacks come from.
pub(crate) mod address_space;
pub(crate) mod budget;
pub(crate) mod capacity;
pub(crate) mod pool_share;
pub(crate) mod recycling;
pub(crate) mod stacks;
