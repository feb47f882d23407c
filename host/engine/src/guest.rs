//! What a guest sees of the host: the interfaces that it can import, and the state behind them.
//!
//! `store` and `capability` use each other, because wasmtime passes the whole state of an instance to
//! each host function. The other modules build on these two.
pub mod capability;
pub mod command;
pub mod component;
pub mod cut_off;
pub mod linker;
pub mod store;
pub mod trap;
