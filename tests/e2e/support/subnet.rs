//! Loopback addresses that no other cluster on this machine uses. The benchmarks use this file too.
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::sync::atomic::{AtomicU32, Ordering};

/// Whoever holds this port of the last address owns the subnet. Linux does not give it to clients.
const CLAIM_PORT: u16 = 23770;
const ATTEMPTS_MAX: usize = 1000;

/// 127.x.y.0/24, with x from 64 to 191.
pub(crate) struct Subnet {
    octets: [u8; 2],
    _claim: UdpSocket,
}

impl Subnet {
    pub(crate) fn unused() -> Subnet {
        // A subnet is not reused soon, because a client of its last test may still be running.
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let first = std::process::id().wrapping_mul(64);
        let next = || first.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed));

        std::iter::repeat_with(next)
            .take(ATTEMPTS_MAX)
            .find_map(|number| Subnet::claim([64 + (number >> 8) as u8 % 128, number as u8]))
            .expect("a loopback subnet is free")
    }

    pub(crate) fn address(&self, last_octet: u8) -> IpAddr {
        Ipv4Addr::new(127, self.octets[0], self.octets[1], last_octet).into()
    }

    fn claim(octets: [u8; 2]) -> Option<Subnet> {
        let last = Ipv4Addr::new(127, octets[0], octets[1], 254);
        let _claim = UdpSocket::bind((last, CLAIM_PORT)).ok()?;
        Some(Subnet { octets, _claim })
    }
}

#[test]
fn a_subnet_has_one_owner() {
    let subnet = Subnet::unused();
    assert!(Subnet::claim(subnet.octets).is_none());
}
