//! End-to-end tests: the real binary in real processes that exchange real packets. They check that
//! the parts work together. The logic of each part has tests of its own.
//!
//! The groups are those of the manual, such as `docs/run` and `docs/operate`.
#![expect(clippy::unwrap_used, reason = "a test fails when it cannot continue")]

#[path = "../web/browser.rs"]
mod browser;
mod connect;
#[path = "../nemesis/mod.rs"]
mod nemesis;
mod operate;
#[path = "../web/page.rs"]
mod page;
mod run;
#[path = "../web/shop.rs"]
mod shop;
mod start;
mod support;
mod watch;
mod write;
