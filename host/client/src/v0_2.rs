//! The public names of version 0.2 that have since moved or changed. Programs that were written
//! against 0.2 use them. Our own code does not use them.
use crate::types::Progress;

#[doc(hidden)]
impl Progress {
    pub fn is_hopeless(&self) -> bool {
        self.cannot_converge()
    }
}
