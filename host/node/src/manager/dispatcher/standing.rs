//! Whether this process is about to stop in favour of a twin, which is a process with its identity.
//!
//! Two twins can suspect each other at the same moment, and one of them must continue. A process
//! therefore stops only if its twin accepts that, and it accepts nothing during its own offer.
use std::sync::Arc;

use parking_lot::Mutex;

/// Cheap to clone. All clones share the value.
#[derive(Clone, Default)]
pub(crate) struct Standing(Arc<Mutex<Stage>>);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Stays,
    HasOffered,
    GivesUp,
}

impl Standing {
    /// Whether a twin can rely on this process to continue.
    pub(super) fn stays(&self) -> bool {
        *self.0.lock() == Stage::Stays
    }

    /// Gives up if `offer`, which asks the twin, returns `true`. Returns the same value.
    pub(crate) async fn offer(&self, offer: impl Future<Output = bool>) -> bool {
        self.change(Stage::HasOffered);
        let is_accepted = offer.await;
        self.change(if is_accepted {
            Stage::GivesUp
        } else {
            Stage::Stays
        });
        is_accepted
    }

    pub(crate) fn give_up(&self) {
        self.change(Stage::GivesUp);
    }

    fn change(&self, next: Stage) {
        let mut stage = self.0.lock();
        if *stage != Stage::GivesUp {
            *stage = next;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::task::yield_now;

    use super::*;

    /// Offers to give up after `wait` steps. The question and the answer each take `delay` steps.
    async fn offer(own: &Standing, twin: &Standing, wait: u32, delay: u32) {
        let steps = async |count| {
            for _ in 0..count {
                yield_now().await;
            }
        };
        let asking = async {
            steps(delay).await;
            let answer = twin.stays();
            steps(delay).await;
            answer
        };

        steps(wait).await;
        own.offer(asking).await;
    }

    #[tokio::test]
    async fn one_of_two_twins_stays_in_every_order() {
        let mut endings = 0;
        for wait in 0..10 {
            for (fast, slow) in [(0, 0), (1, 1), (1, 4), (4, 1)] {
                let (first, second) = (Standing::default(), Standing::default());
                tokio::join!(
                    offer(&first, &second, 0, fast),
                    offer(&second, &first, wait, slow)
                );
                assert!(first.stays() || second.stays(), "{wait} {fast} {slow}");
                endings += u32::from(first.stays() != second.stays());
            }
        }
        assert!(endings > 30, "{endings}");
    }
}
