//! The memory of guests: the limit of each task, the size of the instance pool and each task's share of
//! it, and where memories and stacks come from.
pub mod address_space;
pub mod budget;
pub mod capacity;
pub mod pool_share;
pub mod recycling;
pub mod stacks;
