//! A pointer that hides the fields of a value from the compiler's proofs of `Send` and `Sync`.
//!
//! The compiler proves these traits for each future by walking all types that it can reach, and does not keep the result
//! if those types refer to each other. For the parts of a node, that takes a large share of the compilation. A trait
//! object ends the walk, at the cost of an indirect call for each access.
use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;

pub struct Erased<T>(Box<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> Erased<T> {
    pub fn new(value: T) -> Erased<T> {
        Erased(Box::new(value))
    }
}

impl<T> Deref for Erased<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}

impl<T: fmt::Debug> fmt::Debug for Erased<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}
