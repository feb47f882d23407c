//! The event loop of an image with Ruby. The build composes it with ruby.wasm, which has no network.
//!
//! Ruby never calls this component. Each `step` gives it the results of operations, and returns its next commands. In
//! between, all its threads are suspended fibers. `adapters/ruby/runtime/minicloud/host.rb` is the other side. See
//! `host/decisions/0055-ruby-runs-in-steps.md`.
#[cfg(target_family = "wasm")]
mod commands;
#[cfg(target_family = "wasm")]
mod engine;
#[cfg(any(target_family = "wasm", test))]
mod message;
#[cfg(target_family = "wasm")]
mod requests;
