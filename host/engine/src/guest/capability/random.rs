//! `wasi:random`. The secure and the insecure interface both use the secure generator of the thread.
//!
//! A guest cannot be interrupted during a call. wasmtime-wasi generates one byte at a time, and needs five
//! times as long as this code.
use wasmtime::component::{HasData, Linker};
use wasmtime_wasi::p2::bindings::random as p2;
use wasmtime_wasi::p3::bindings::random as p3;

use crate::guest::store::GuestState;
use crate::limits::RANDOM_BYTES_MAX;

struct Random;

impl HasData for Random {
    type Data<'a> = Random;
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    p2::random::add_to_linker::<_, Random>(linker, |_| Random)?;
    p2::insecure::add_to_linker::<_, Random>(linker, |_| Random)?;
    p2::insecure_seed::add_to_linker::<_, Random>(linker, |_| Random)?;
    p3::random::add_to_linker::<_, Random>(linker, |_| Random)?;
    p3::insecure::add_to_linker::<_, Random>(linker, |_| Random)?;
    p3::insecure_seed::add_to_linker::<_, Random>(linker, |_| Random)
}

/// WASI 0.2 must return all bytes.
fn exactly(count: u64) -> wasmtime::Result<Vec<u8>> {
    wasmtime::ensure!(
        count <= RANDOM_BYTES_MAX,
        "the component requests {count} random bytes at once: the limit is {RANDOM_BYTES_MAX}"
    );
    Ok(at_most(count))
}

/// WASI 0.3 can return fewer bytes.
fn at_most(count: u64) -> Vec<u8> {
    let mut bytes = vec![0; count.min(RANDOM_BYTES_MAX) as usize];
    fill(&mut bytes);
    bytes
}

fn number() -> u64 {
    let mut bytes = [0; 8];
    fill(&mut bytes);
    u64::from_le_bytes(bytes)
}

/// This is never inlined, because a guest can continue on another thread in the middle of a function.
#[inline(never)]
fn fill(bytes: &mut [u8]) {
    rand::fill(bytes);
}

impl p2::random::Host for Random {
    fn get_random_bytes(&mut self, count: u64) -> wasmtime::Result<Vec<u8>> {
        exactly(count)
    }

    fn get_random_u64(&mut self) -> wasmtime::Result<u64> {
        Ok(number())
    }
}

impl p2::insecure::Host for Random {
    fn get_insecure_random_bytes(&mut self, count: u64) -> wasmtime::Result<Vec<u8>> {
        exactly(count)
    }

    fn get_insecure_random_u64(&mut self) -> wasmtime::Result<u64> {
        Ok(number())
    }
}

impl p2::insecure_seed::Host for Random {
    fn insecure_seed(&mut self) -> wasmtime::Result<(u64, u64)> {
        Ok((number(), number()))
    }
}

impl p3::random::Host for Random {
    fn get_random_bytes(&mut self, count: u64) -> wasmtime::Result<Vec<u8>> {
        Ok(at_most(count))
    }

    fn get_random_u64(&mut self) -> wasmtime::Result<u64> {
        Ok(number())
    }
}

impl p3::insecure::Host for Random {
    fn get_insecure_random_bytes(&mut self, count: u64) -> wasmtime::Result<Vec<u8>> {
        Ok(at_most(count))
    }

    fn get_insecure_random_u64(&mut self) -> wasmtime::Result<u64> {
        Ok(number())
    }
}

impl p3::insecure_seed::Host for Random {
    fn get_insecure_seed(&mut self) -> wasmtime::Result<(u64, u64)> {
        Ok((number(), number()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_call_returns_a_limited_number_of_new_bytes() {
        assert_ne!(exactly(32).unwrap(), exactly(32).unwrap());
        assert!(exactly(RANDOM_BYTES_MAX + 1).is_err());
        assert_eq!(at_most(u64::MAX).len() as u64, RANDOM_BYTES_MAX);
    }
}
