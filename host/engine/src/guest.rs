//! What a guest sees of the host: the interfaces that it can import, and the state behind them.
//!
//! `store` and `capability` use each other, because wasmtime passes the whole state of an instance to
//! each host function. The other modules build on these two.
pub(crate) mod capability;
pub(crate) mod command;
pub(crate) mod component;
pub(crate) mod cut_off;
pub(crate) mod linker;
pub(crate) mod store;
pub(crate) mod trap;
