//! Limits how often each client may do something, with the generic cell rate algorithm.
//!
//! A client may use the amount of a whole period at once. It then gets the amount back at an even pace.
use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::limits::HTTPS_RATE_CLIENTS_MAX;

#[derive(Default)]
pub(crate) struct RateLimiter(Mutex<Table>);

#[derive(Default)]
struct Table {
    rate: (u32, Duration),
    /// When each client has the whole amount again.
    refilled_at: HashMap<IpAddr, Instant>,
}

impl RateLimiter {
    /// Counts one action, or returns how long the client must wait. `amount` must not be 0.
    pub(crate) fn admit(
        &self,
        address: IpAddr,
        amount: u32,
        period: Duration,
    ) -> Result<(), Duration> {
        let (client, now) = (client_of(address), Instant::now());
        let mut table = self.0.lock();
        if table.rate != (amount, period) {
            table.rate = (amount, period);
            table.refilled_at.clear();
        }

        let known = table.refilled_at.get(&client).copied();
        let refilled_at = known.map_or(now, |at| at.max(now)) + period / amount;
        if refilled_at > now + period {
            return Err(refilled_at - (now + period));
        }

        if known.is_none() && table.refilled_at.len() >= HTTPS_RATE_CLIENTS_MAX {
            table.forget_lighter_half();
        }
        table.refilled_at.insert(client, refilled_at);
        Ok(())
    }

    pub(crate) fn forget_refilled(&self) {
        let now = Instant::now();
        self.0.lock().refilled_at.retain(|_, at| *at > now);
    }
}

impl Table {
    /// Many addresses can fill the table. That must neither lock out new clients nor free the heavy ones.
    fn forget_lighter_half(&mut self) {
        let mut times: Vec<Instant> = self.refilled_at.values().copied().collect();
        let middle = times.len() / 2;
        let (_, median, _) = times.select_nth_unstable(middle);
        self.refilled_at.retain(|_, at| *at > *median);
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn a_client_gets_a_burst_and_then_the_rate() {
        let limiter = RateLimiter::default();
        let admit = |address: &str| limiter.admit(address.parse().unwrap(), 3, MINUTE);
        for address in ["2001:db8::1", "2001:db8::2", "2001:db8::3"] {
            assert_eq!(admit(address), Ok(()));
        }
        assert_eq!(admit("2001:db8::4"), Err(MINUTE / 3));
        assert_eq!(admit("2001:db8:0:1::1"), Ok(()));

        advance(MINUTE / 3).await;
        assert_eq!(admit("2001:db8::1"), Ok(()));
        assert_eq!(admit("2001:db8::1"), Err(MINUTE / 3));

        let address = "2001:db8::1".parse().unwrap();
        assert_eq!(limiter.admit(address, 3, MINUTE / 60), Ok(()), "a new rate");

        advance(MINUTE).await;
        limiter.forget_refilled();
        assert!(limiter.0.lock().refilled_at.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn many_addresses_neither_grow_the_table_nor_free_a_heavy_client() {
        let limiter = RateLimiter::default();
        let admit = |bits: u32| limiter.admit(bits.to_be_bytes().into(), 2, MINUTE);
        assert_eq!([admit(0), admit(0)], [Ok(()); 2]);

        for bits in 1..=HTTPS_RATE_CLIENTS_MAX as u32 + 10 {
            assert_eq!(admit(bits), Ok(()));
        }
        assert!(limiter.0.lock().refilled_at.len() <= HTTPS_RATE_CLIENTS_MAX);
        assert!(admit(0).is_err());
    }
}
