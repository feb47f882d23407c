//! The keys of automatic certificates. They use P-256, which signs several times faster than P-384.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::certificate::Issued;
use minicloud_core::id::{CertificateId, FileId};
use minicloud_core::state::ClusterState;
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use x509_parser::public_key::PublicKey;

const SLOW_KEY_BITS: usize = 384;

/// Finds the certificates with P-384, which versions before 0.5 have obtained. It reads each one only once.
#[derive(Default)]
pub(super) struct SlowKeys(BTreeMap<FileId, bool>);

pub(super) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

impl SlowKeys {
    /// The root of the local authority does not count. Users have imported it, and it signs no handshake.
    pub(super) fn find(&mut self, state: &ClusterState) -> BTreeSet<CertificateId> {
        let (earlier, mut slow) = (std::mem::take(&mut self.0), BTreeSet::new());
        for row in state.certificates.values() {
            let Some(issued) = row.issued.as_ref().filter(|_| row.source.is_automatic()) else {
                continue;
            };

            let known = earlier.get(&issued.key.id).copied();
            let is_slow = known.unwrap_or_else(|| curve_bits(issued) == Some(SLOW_KEY_BITS));
            self.0.insert(issued.key.id, is_slow);
            if is_slow {
                slow.insert(row.id);
            }
        }
        slow
    }
}

fn curve_bits(issued: &Issued) -> Option<usize> {
    let der = CertificateDer::from_pem_slice(issued.chain.as_bytes()).ok()?;
    let (_, leaf) = x509_parser::parse_x509_certificate(&der).ok()?;
    match leaf.public_key().parsed().ok()? {
        PublicKey::EC(point) => Some(point.key_size()),
        _ => None,
    }
}
