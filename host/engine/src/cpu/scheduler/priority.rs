//! Asks the kernel to prefer other threads to the current one. If it refuses, nothing changes.
//!
//! A thread without privileges cannot raise its priority again, and its child threads inherit it.
use std::cell::Cell;

thread_local! {
    static IS_LOW: Cell<bool> = const { Cell::new(false) };
}

/// The priority of a background thread.
#[derive(Clone, Copy)]
#[cfg_attr(
    not(target_os = "linux"),
    expect(dead_code, reason = "only Linux applies it")
)]
pub struct Priority {
    is_low: bool,
    /// This is added to the niceness of the process.
    niceness: i32,
    cores: Cores,
}

/// The cores on which a background thread can run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cores {
    All,
    /// Other threads always find a core without this one, unless the machine has a single core.
    AllButOne,
    /// Half of the cores, rounded up. This is for work in the kernel, which cannot always be interrupted.
    Half,
}

impl Cores {
    pub fn count_of(self, cores: usize) -> usize {
        match self {
            Cores::All => cores,
            Cores::AllButOne => cores.saturating_sub(1).max(1),
            Cores::Half => cores.div_ceil(2),
        }
    }
}

impl Priority {
    /// Leaves a thread as it is.
    pub const NORMAL: Priority = Priority {
        is_low: false,
        niceness: 0,
        cores: Cores::All,
    };

    pub fn new(niceness: i32, cores: Cores) -> Priority {
        Priority {
            is_low: true,
            niceness,
            cores,
        }
    }

    pub fn apply_to_this_thread(self) {
        if !self.is_low {
            return;
        }
        IS_LOW.set(true);

        #[cfg(target_os = "linux")]
        {
            linux::set_niceness_and_slice(self.niceness);
            if self.cores != Cores::All {
                linux::use_only(self.cores);
            }
        }
    }
}

/// This is never inlined, because a guest can continue on another thread in the middle of a function.
#[inline(never)]
pub(crate) fn is_low_priority_thread() -> bool {
    IS_LOW.get()
}

#[cfg(target_os = "linux")]
mod linux {
    use rustix::process::{getpid, getpriority_process, setpriority_process};
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    use super::Cores;
    use crate::limits::BACKGROUND_TIME_SLICE;

    /// The niceness only shares the time. Since Linux 6.12, the long slice also lets a thread that wakes
    /// up take the core at once. Older kernels ignore it.
    #[expect(unsafe_code, reason = "no safe library offers sched_setattr(2)")]
    pub(super) fn set_niceness_and_slice(added: i32) {
        let of_process = getpriority_process(Some(getpid())).unwrap_or(0);
        let niceness = (of_process + added).min(19);
        let _ = setpriority_process(None, niceness);

        let attributes = libc::sched_attr {
            size: size_of::<libc::sched_attr>() as u32,
            sched_policy: libc::SCHED_OTHER as u32,
            sched_flags: 0,
            sched_nice: niceness,
            sched_priority: 0,
            sched_runtime: BACKGROUND_TIME_SLICE.as_nanos() as u64,
            sched_deadline: 0,
            sched_period: 0,
        };
        // SAFETY: the kernel reads `size` bytes of the attributes. Thread 0 is the current one.
        unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0) };
    }

    pub(super) fn use_only(share: Cores) {
        // This thread may have inherited a smaller set, so the main thread is asked.
        let Ok(mut cores) = sched_getaffinity(Some(getpid())) else {
            return;
        };

        let wanted = share.count_of(cores.count() as usize);
        for core in 0..CpuSet::MAX_CPU {
            if cores.count() as usize == wanted {
                break;
            }
            cores.unset(core);
        }
        let _ = sched_setaffinity(None, &cores);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_keeps_at_least_one_core() {
        let counts = |share: Cores| [1, 2, 3, 8].map(|cores| share.count_of(cores));
        assert_eq!(counts(Cores::AllButOne), [1, 1, 2, 7]);
        assert_eq!(counts(Cores::Half), [1, 1, 2, 4]);
    }
}
