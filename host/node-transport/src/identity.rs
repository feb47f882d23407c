//! Certificates: the certificate authority of the cluster, and the identities of the nodes.
//!
//! This file contains the key and the identity of one node, which `data_dir` stores. `authority`
//! signs certificates, and `certificate` reads them.
mod authority;
mod certificate;
mod pem;
mod validity;

use minicloud_core::id::ClusterId;
use minicloud_core::time::Timestamp;
use rcgen::{CertificateParams, KeyPair, PublicKeyData};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use zeroize::Zeroizing;

use crate::Certified;
pub use authority::{Authority, Subject};
use certificate::public_key_info;
pub use certificate::{
    Fingerprint, certificate_from_pem, fingerprint, node_name, read_certificate, role_name,
};
use pem::pem;
pub use validity::Untimely;
pub use validity::explain_untimely_server;

#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("cannot create a certificate: {0}")]
    Make(#[from] rcgen::Error),
    #[error("not a certificate of a minicloud node: {0}")]
    Certificate(String),
    #[error("not a private key in PEM: {0}")]
    Key(String),
    #[error("not a certificate signing request: {0}")]
    Request(String),
}

/// The private key of a node. It is created on the node and never leaves it.
pub struct NodeKey(KeyPair);

/// The certificate and key of a node, and the authority that it trusts.
pub struct Identity {
    pub certified: Certified,
    pub cluster: ClusterId,
    pub certificate: CertificateDer<'static>,
    pub authority: CertificateDer<'static>,
    pub not_before: Timestamp,
    pub not_after: Timestamp,
    key: Zeroizing<Vec<u8>>,
}

impl NodeKey {
    pub fn generate() -> Result<NodeKey, IdentityError> {
        Ok(NodeKey(new_key()?))
    }

    /// Returns the signing request that is sent to a manager.
    pub fn request_der(&self) -> Result<Vec<u8>, IdentityError> {
        Ok(CertificateParams::new(Vec::new())?
            .serialize_request(&self.0)?
            .der()
            .to_vec())
    }

    /// Combines the key with the certificate that a manager has signed for it.
    pub fn into_identity(
        self,
        certificate: CertificateDer<'static>,
        authority: CertificateDer<'static>,
    ) -> Result<Identity, IdentityError> {
        Identity::new(
            certificate,
            authority,
            Zeroizing::new(self.0.serialize_der()),
        )
    }
}

impl Identity {
    fn new(
        certificate: CertificateDer<'static>,
        authority: CertificateDer<'static>,
        key: Zeroizing<Vec<u8>>,
    ) -> Result<Identity, IdentityError> {
        let (certified, cluster, not_before, not_after) = read_certificate(&certificate)?;
        Ok(Identity {
            certified,
            cluster,
            certificate,
            authority,
            not_before,
            not_after,
            key,
        })
    }

    /// Reads the text that [`Identity::to_pem`] returned.
    pub fn from_pem(text: &[u8]) -> Result<Identity, IdentityError> {
        let key = PrivatePkcs8KeyDer::from_pem_slice(text)
            .map_err(|error| IdentityError::Key(error.to_string()))?;
        let public = KeyPair::try_from(&key)
            .map_err(|error| IdentityError::Key(error.to_string()))?
            .subject_public_key_info();

        let certificates: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(text)
            .collect::<Result<_, _>>()
            .map_err(|error| IdentityError::Certificate(error.to_string()))?;
        let [certificate, authority] = <[CertificateDer<'static>; 2]>::try_from(certificates)
            .map_err(|found| {
                IdentityError::Certificate(format!(
                    "expected the certificates of the node and of the authority, but found {} certificates",
                    found.len()
                ))
            })?;

        if public_key_info(&certificate)? != public {
            return Err(IdentityError::Certificate(
                "it belongs to another key than the one in the same file".to_owned(),
            ));
        }

        Identity::new(
            certificate,
            authority,
            Zeroizing::new(key.secret_pkcs8_der().to_vec()),
        )
    }

    /// Returns the key, the certificate and the authority as one text. They are stored together,
    /// because none of them is useful alone.
    pub fn to_pem(&self) -> Zeroizing<String> {
        let key = Zeroizing::new(pem("PRIVATE KEY", &self.key));
        Zeroizing::new(
            [
                key.as_str(),
                &pem("CERTIFICATE", &self.certificate),
                &pem("CERTIFICATE", &self.authority),
            ]
            .concat(),
        )
    }

    pub fn key_der(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(self.key.to_vec()))
    }

    pub fn is_expired(&self, now: Timestamp) -> bool {
        now > self.not_after
    }

    /// Returns `None` if the certificate is valid at this time.
    pub fn untimely(&self, now: Timestamp) -> Option<Untimely> {
        Untimely::check(self.not_before, self.not_after, now)
    }

    /// Returns the certificate followed by the authority, so that a joining node can verify the
    /// authority by its fingerprint.
    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        vec![self.certificate.clone(), self.authority.clone()]
    }
}

pub(crate) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::{Index, NodeId};
    use minicloud_core::state::Role;

    use super::*;
    use crate::limits::CERTIFICATE_LIFE;

    pub(super) const NOW: Timestamp = Timestamp(1_800_000_000_000);

    pub(super) fn subject() -> Subject {
        Subject {
            node: NodeId(7),
            role: Role::Worker,
            cluster: ClusterId(42),
            issued: Index(0x1234),
        }
    }

    #[test]
    fn a_signed_certificate_contains_node_role_and_cluster() {
        let (certificate, key) = Authority::create(NOW).unwrap();
        let authority = Authority::from_pem(&certificate, &key).unwrap();
        let node_key = NodeKey::generate().unwrap();

        let signed = authority
            .sign(&node_key.request_der().unwrap(), subject(), NOW)
            .unwrap();
        let identity = node_key
            .into_identity(signed, authority.certificate().clone())
            .unwrap();

        assert_eq!(
            identity.certified,
            Certified {
                node: NodeId(7),
                role: Role::Worker,
                issued: Index(0x1234),
                expired: false
            }
        );
        assert_eq!(identity.cluster, ClusterId(42));
        assert_eq!(identity.not_after, NOW + CERTIFICATE_LIFE);

        let again = Identity::from_pem(identity.to_pem().as_bytes()).unwrap();
        assert_eq!(again.certificate, identity.certificate);
        assert_eq!(
            (again.authority, again.key),
            (identity.authority, identity.key)
        );
    }

    #[test]
    fn a_certificate_for_another_key_is_refused() {
        let (certificate, key) = Authority::create(NOW).unwrap();
        let authority = Authority::from_pem(&certificate, &key).unwrap();

        let made = |node_key: NodeKey| {
            let signed = authority
                .sign(&node_key.request_der().unwrap(), subject(), NOW)
                .unwrap();
            node_key
                .into_identity(signed, authority.certificate().clone())
                .unwrap()
                .to_pem()
        };

        let (old, new) = (
            made(NodeKey::generate().unwrap()),
            made(NodeKey::generate().unwrap()),
        );

        let certificates = |text: &str| text.find("-----BEGIN CERTIFICATE").unwrap();
        let mixed = [&new[..certificates(&new)], &old[certificates(&old)..]].concat();
        let refused = |text: &str| {
            Identity::from_pem(text.as_bytes())
                .err()
                .unwrap()
                .to_string()
        };

        assert!(refused(&mixed).contains("another key"));
        assert!(refused(&new[..certificates(&new)]).contains("found 0 certificates"));
        assert!(refused(&new[certificates(&new)..]).contains("not a private key"));
    }
}
