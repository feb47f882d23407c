//! The checks at each call and return between a guest and the host.
//!
//! The CPU scheduler checks the leases of a task's volumes when a turn begins. That is not enough: the
//! node can be paused within the turn, and the guest would then answer new requests from its old memory.
//! So the leases are checked again wherever something can leave the guest. Whatever passes this check
//! was computed before a successor could start, however late it is sent.
use std::sync::Arc;

use wasmtime::{CallHook, CallHookHandler, Store, StoreContextMut};

use super::GuestState;
use crate::cpu::scheduler::{CpuScheduler, Turn};

pub(super) struct Boundary {
    turn: Arc<Turn>,
    scheduler: Arc<CpuScheduler>,
}

impl Boundary {
    pub(super) fn guard(
        store: &mut Store<GuestState>,
        turn: &Arc<Turn>,
        scheduler: &Arc<CpuScheduler>,
    ) {
        let boundary = Boundary {
            turn: turn.clone(),
            scheduler: scheduler.clone(),
        };

        // A hook that can wait costs an allocation for each transition.
        if scheduler.volumes.is_empty() {
            store.call_hook(move |mut store, transition| {
                boundary.check_limits(store.data_mut(), transition)
            });
        } else {
            store.call_hook_async(boundary);
        }
    }

    fn check_limits(&self, state: &mut GuestState, transition: CallHook) -> wasmtime::Result<()> {
        match transition {
            CallHook::CallingWasm => {
                self.turn.set_in_call(true);
                state
                    .stacks
                    .enter(&mut state.memory, &mut state.pool_share)?;
            }
            CallHook::ReturningFromWasm => {
                state.stacks.leave();
                self.turn.set_in_call(state.stacks.has_calls());
            }
            CallHook::CallingHost => {}
            CallHook::ReturningFromHost => {
                state.memory.check()?;
                self.turn.after_host_call(self.scheduler.pulse.ticks())?;
            }
        }
        Ok(())
    }
}

#[wasmtime_wasi::async_trait]
impl CallHookHandler<GuestState> for Boundary {
    async fn handle_call_event(
        &self,
        mut store: StoreContextMut<'_, GuestState>,
        transition: CallHook,
    ) -> wasmtime::Result<()> {
        // After the wait, the scheduler checks all volumes before it resumes the guest.
        if transition.entering_host()
            && let Some(resumed) = self.scheduler.suspension()
        {
            resumed.await;
        }
        self.check_limits(store.data_mut(), transition)
    }
}
