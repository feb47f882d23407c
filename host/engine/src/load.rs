//! Turns the bytes of a component into code that can run: configures wasmtime, compiles the component
//! and keeps the result in a cache. `loader` connects these steps.
mod cache;
pub(crate) mod compiler;
pub(crate) mod components;
pub(crate) mod config;
mod image;
pub(crate) mod loader;
mod precompiled;
