//! The certificates of users. They name a user and a generation, and are valid while the state has both.
use std::sync::Arc;

use minicloud_core::access::{User, UserAuthority};
use minicloud_core::id::UserId;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use x509_parser::prelude::{FromDer, X509Certificate};
use zeroize::Zeroizing;

use crate::identity::{IdentityError, certificate_from_pem, new_key};
use crate::limits::CSR_BYTES_MAX;

const AUTHORITY_NAME: &str = "minicloud user authority";

/// The content of a certificate that the authority of the users has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UserCertificate {
    pub user: UserId,
    pub generation: u32,
}

/// The private key of a user. It is created on the user's machine.
pub struct UserKey(KeyPair);

pub fn create_authority() -> Result<UserAuthority, IdentityError> {
    let key = new_key()?;
    let mut params = CertificateParams::new(Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params
        .distinguished_name
        .push(DnType::CommonName, AUTHORITY_NAME);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];

    let authority = UserAuthority {
        certificate: params.self_signed(&key)?.pem(),
        key: key.serialize_pem(),
    };
    Ok(authority)
}

/// Whether a certificate claims to be that of a user. This verifies nothing.
pub(crate) fn is_of_user(der: &[u8]) -> bool {
    X509Certificate::from_der(der).is_ok_and(|(_, certificate)| {
        let mut names = certificate.issuer().iter_common_name();
        names.any(|name| name.as_str() == Ok(AUTHORITY_NAME))
    })
}

impl UserCertificate {
    /// Signs the public key of a request, and returns the certificate in PEM format.
    ///
    /// It has the default validity of rcgen, which never ends. The state says when a user expires.
    pub fn sign(
        authority: &UserAuthority,
        request_der: &[u8],
        user: &User,
    ) -> Result<String, IdentityError> {
        if request_der.len() > CSR_BYTES_MAX {
            return Err(IdentityError::Request("it is too large".to_owned()));
        }
        let mut request = CertificateSigningRequestParams::from_der(&request_der.into())
            .map_err(|error| IdentityError::Request(error.to_string()))?;

        let mut params = CertificateParams::new(Vec::new())?;
        let subject = format!("{}/{}", user.id, user.generation);
        params.distinguished_name.push(DnType::CommonName, subject);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        request.params = params;

        let certificate = certificate_from_pem(authority.certificate.as_bytes())?;
        let issuer = Issuer::from_ca_cert_der(&certificate, KeyPair::from_pem(&authority.key)?)?;
        Ok(request.signed_by(&issuer)?.pem())
    }

    /// Returns `None` unless the authority has signed the certificate.
    pub fn verify(authority: &UserAuthority, der: &CertificateDer<'_>) -> Option<UserCertificate> {
        let mut roots = RootCertStore::empty();
        let root = certificate_from_pem(authority.certificate.as_bytes()).ok()?;
        roots.add(root).ok()?;

        let provider = Arc::new(crate::tls_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
        let verifier = verifier.build().ok()?;
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let start = u64::try_from(certificate.validity().not_before.timestamp()).ok()?;
        let start = UnixTime::since_unix_epoch(std::time::Duration::from_secs(start));
        verifier.verify_client_cert(der, &[], start).ok()?;

        let subject = certificate.subject().iter_common_name().next()?;
        let (user, generation) = subject.as_str().ok()?.split_once('/')?;
        Some(UserCertificate {
            user: user.parse().ok()?,
            generation: generation.parse().ok()?,
        })
    }
}

impl UserKey {
    pub fn generate() -> Result<UserKey, IdentityError> {
        Ok(UserKey(new_key()?))
    }

    pub fn request_der(&self) -> Result<Vec<u8>, IdentityError> {
        let request = CertificateParams::new(Vec::new())?.serialize_request(&self.0)?;
        Ok(request.der().to_vec())
    }

    pub fn to_pem(&self) -> Zeroizing<String> {
        Zeroizing::new(self.0.serialize_pem())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::read_certificate;

    fn signed(authority: &UserAuthority) -> CertificateDer<'static> {
        let mut user = User::default();
        (user.id, user.generation) = (UserId(7), 3);
        let request = UserKey::generate().unwrap().request_der().unwrap();
        let pem = UserCertificate::sign(authority, &request, &user).unwrap();
        certificate_from_pem(pem.as_bytes()).unwrap()
    }

    #[test]
    fn only_the_own_authority_counts() {
        let (own, other) = (create_authority().unwrap(), create_authority().unwrap());
        let content = UserCertificate::verify(&own, &signed(&own)).unwrap();
        assert_eq!((content.user, content.generation), (UserId(7), 3));
        assert_eq!(UserCertificate::verify(&own, &signed(&other)), None);
    }

    /// The handshake lets such a certificate through without checking its signature.
    #[test]
    fn a_certificate_that_names_the_authority_of_users_is_never_that_of_a_node() {
        let authority = create_authority().unwrap();
        let root = certificate_from_pem(authority.certificate.as_bytes()).unwrap();
        let key = KeyPair::from_pem(&authority.key).unwrap();
        let issuer = Issuer::from_ca_cert_der(&root, key).unwrap();

        let mut params = CertificateParams::new(Vec::new()).unwrap();
        let name = &mut params.distinguished_name;
        name.push(DnType::CommonName, "n1");
        name.push(DnType::OrganizationalUnitName, "manager");
        name.push(DnType::OrganizationName, "000000000042");
        let key = new_key().unwrap();

        assert!(read_certificate(params.self_signed(&key).unwrap().der()).is_ok());
        let error = read_certificate(params.signed_by(&key, &issuer).unwrap().der()).unwrap_err();
        assert!(error.to_string().contains("belongs to a user"), "{error}");
    }
}
