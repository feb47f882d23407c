//! Samples the call stacks of a task for `minicloud profile`.
//!
//! A guest is interrupted at each tick anyway. While a profile is recorded, the interruption also reads the stack,
//! so one sample stands for one tick of CPU time. Time in a call of the host counts for the function that
//! continues afterwards.
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use minicloud_heap::Account;
use parking_lot::Mutex;
use wasmtime::{AsContext, FrameInfo, WasmBacktrace};

use crate::limits::{PROFILE_BYTES_MAX, PROFILE_NAME_BYTES_MAX};

/// Replaces the stacks beyond the limit.
const OTHER_STACKS: &str = "(other stacks)";

/// The number of samples of each stack. A stack is the names of its functions from the outermost one on,
/// each on a line.
pub(crate) type Stacks = BTreeMap<String, u64>;

#[derive(Default)]
pub(crate) struct Profiler {
    recordings: AtomicUsize,
    /// The samples since the earliest recording began, and the size of their texts.
    stacks: Mutex<(Stacks, usize)>,
    /// A profile must not make the task exceed its memory limit.
    account: std::sync::OnceLock<Account>,
}

/// Ends a recording, also if its future is dropped.
struct Recording<'a>(&'a Profiler);

impl Profiler {
    /// Recordings can overlap.
    pub(crate) async fn record(&self, duration: Duration) -> Stacks {
        let before = {
            let stacks = self.stacks.lock();
            self.recordings.fetch_add(1, Ordering::Relaxed);
            stacks.0.clone()
        };
        let _recording = Recording(self);
        tokio::time::sleep(duration).await;

        let mut stacks = self.stacks.lock().0.clone();
        stacks.retain(|stack, samples| {
            *samples -= before.get(stack).unwrap_or(&0);
            *samples > 0
        });
        stacks
    }

    pub(crate) fn is_recording(&self) -> bool {
        self.recordings.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn sample(&self, store: impl AsContext) {
        self.account.get_or_init(Account::default).charge(|| {
            let backtrace = WasmBacktrace::capture(store);
            let mut stack = Vec::from_iter(backtrace.frames().iter().rev().map(name)).join("\n");

            let (stacks, bytes) = &mut *self.stacks.lock();
            if !self.is_recording() || stack.is_empty() {
                return;
            }
            if !stacks.contains_key(&stack) {
                *bytes += stack.len();
                if *bytes > PROFILE_BYTES_MAX {
                    OTHER_STACKS.clone_into(&mut stack);
                }
            }
            *stacks.entry(stack).or_default() += 1;
        });
    }
}

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        let mut stacks = self.0.stacks.lock();
        if self.0.recordings.fetch_sub(1, Ordering::Relaxed) == 1 {
            *stacks = Default::default();
        }
    }
}

fn name(frame: &FrameInfo) -> String {
    match frame.func_name() {
        Some(name) => name[..name.floor_char_boundary(PROFILE_NAME_BYTES_MAX)].replace('\n', " "),
        None => format!("wasm-function[{}]", frame.func_index()),
    }
}
