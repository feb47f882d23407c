//! The certificate authority of the cluster, which signs the certificates of the nodes.
//!
//! The first node creates it, and managers use it when a node joins or renews its certificate.
use std::time::Duration;

use minicloud_core::id::{ClusterId, Index, NodeId};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer};
use zeroize::Zeroizing;

use super::certificate::{certificate_from_pem, node_name, role_name, serial};
use super::{IdentityError, new_key};
use crate::limits::{AUTHORITY_LIFE, CERTIFICATE_BACKDATE, CERTIFICATE_LIFE, CSR_BYTES_MAX};

/// The certificate authority of the cluster, with its key. Managers read it from the replicated
/// state.
pub struct Authority {
    certificate: CertificateDer<'static>,
    issuer: Issuer<'static, KeyPair>,
}

/// The content of a new certificate. The signer decides all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subject {
    pub node: NodeId,
    pub role: Role,
    pub cluster: ClusterId,
    /// The index of the state that contains the node and its role.
    pub issued: Index,
}

impl Authority {
    /// Creates a new authority. Returns its certificate and key as PEM, for `NewCluster`.
    pub fn create(now: Timestamp) -> Result<(String, Zeroizing<String>), IdentityError> {
        let key = new_key()?;

        let mut params = CertificateParams::new(Vec::new())?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params
            .distinguished_name
            .push(DnType::CommonName, "minicloud cluster authority");
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        // Nodes trust the authority by its key, and ignore these times. It therefore stays in use, and
        // so do the join tokens, if the clock is wrong now.
        set_validity(&mut params, now, AUTHORITY_LIFE);

        let certificate = params.self_signed(&key)?;
        Ok((certificate.pem(), Zeroizing::new(key.serialize_pem())))
    }

    pub fn from_pem(certificate: &str, key: &str) -> Result<Authority, IdentityError> {
        let certificate = certificate_from_pem(certificate.as_bytes())?;
        let issuer = Issuer::from_ca_cert_der(&certificate, KeyPair::from_pem(key)?)?;
        Ok(Authority {
            certificate,
            issuer,
        })
    }

    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// Signs the public key of a request for `subject`. Everything else in the request is ignored.
    pub fn sign(
        &self,
        request_der: &[u8],
        subject: Subject,
        now: Timestamp,
    ) -> Result<CertificateDer<'static>, IdentityError> {
        if request_der.len() > CSR_BYTES_MAX {
            return Err(IdentityError::Request(format!(
                "it has {} bytes, but the maximum is {CSR_BYTES_MAX}",
                request_der.len()
            )));
        }

        let der = CertificateSigningRequestDer::from(request_der);
        let mut request = CertificateSigningRequestParams::from_der(&der)
            .map_err(|error| IdentityError::Request(error.to_string()))?;

        let mut params =
            CertificateParams::new(vec![node_name(subject.node), role_name(subject.role)])?;
        let name = &mut params.distinguished_name;
        name.push(DnType::CommonName, subject.node.to_string());
        name.push(DnType::OrganizationalUnitName, subject.role.to_string());
        name.push(DnType::OrganizationName, subject.cluster.to_string());
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        params.serial_number = Some(serial(subject.issued, request_der));
        set_validity(&mut params, now, CERTIFICATE_LIFE);

        request.params = params;
        Ok(request.signed_by(&self.issuer)?.der().clone())
    }
}

fn set_validity(params: &mut CertificateParams, now: Timestamp, life: Duration) {
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    params.not_before = epoch + Duration::from_millis((now - CERTIFICATE_BACKDATE).0);
    params.not_after = epoch + Duration::from_millis((now + life).0);
}

#[cfg(test)]
mod tests {
    use super::super::tests::{NOW, subject};
    use super::*;

    #[test]
    fn an_invalid_request_is_refused() {
        let (certificate, key) = Authority::create(NOW).unwrap();
        let authority = Authority::from_pem(&certificate, &key).unwrap();
        assert!(matches!(
            authority.sign(&[1, 2, 3], subject(), NOW),
            Err(IdentityError::Request(_))
        ));
        assert!(matches!(
            authority.sign(&vec![0; CSR_BYTES_MAX + 1], subject(), NOW),
            Err(IdentityError::Request(_))
        ));
    }
}
