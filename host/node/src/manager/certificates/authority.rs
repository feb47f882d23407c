//! The local authority, which signs certificates for names that the public DNS does not contain.
//!
//! Users add its root to their browsers, so the root is valid only for servers with these names. The
//! certificates of the nodes come from another authority: see `transport::identity`.
use std::time::Duration;

use anyhow::Context;
use minicloud_core::certificate::{Certificate, Issued, LOCAL_DOMAINS, Source};
use minicloud_node_transport::limits::{AUTHORITY_LIFE, CERTIFICATE_BACKDATE, CERTIFICATE_LIFE};
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    NameConstraints,
};

use super::CertificateStore;
use super::chain::Chain;
use super::keys::new_key;

const AUTHORITY_NAME: &str = "local-authority";

impl CertificateStore {
    /// Returns the root of the local authority, and creates it if there is none.
    ///
    /// A root that has expired is signed again with the same key. Version 0.3 created such roots while
    /// the clock showed 1970.
    pub async fn authority(&self) -> anyhow::Result<Certificate> {
        let known = self.cluster.state().local_authority().cloned();
        let mut row = known.unwrap_or_else(|| self.new_row(Source::Authority, AUTHORITY_NAME));
        let key = match &row.issued {
            Some(root) if root.not_after > self.clock.now() => return Ok(row),
            Some(root) => KeyPair::try_from(self.open(&root.key).await?.as_slice())?,
            None => new_key()?,
        };

        // Browsers confuse roots that have the same name, so the name contains the id.
        let mut params = self.params(Vec::new(), AUTHORITY_LIFE)?;
        params.distinguished_name.push(
            DnType::CommonName,
            format!("minicloud local authority {}", row.id),
        );
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.name_constraints = Some(name_constraints());
        // Users import the root once, so it must stay valid if a wrong clock is corrected.
        params.not_before = rcgen::date_time_ymd(2000, 1, 1);
        let earliest_end = rcgen::date_time_ymd(2026, 1, 1) + AUTHORITY_LIFE;
        params.not_after = params.not_after.max(earliest_end);

        let pem = params.self_signed(&key)?.pem();
        row.succeed(self.issued(&pem, &key, String::new()).await?);

        match self.save(&mut row).await {
            Ok(()) => Ok(row),
            // Another request may have created the authority first.
            Err(error) => Ok(self
                .cluster
                .read()
                .await?
                .local_authority()
                .ok_or(error)?
                .clone()),
        }
    }

    /// Creates a key and a certificate for a local name.
    pub(super) async fn sign(&self, host: &str) -> anyhow::Result<Issued> {
        let authority = self.authority().await?;
        let root = authority
            .issued
            .context("the local authority has no certificate")?;
        let root_key = KeyPair::try_from(self.open(&root.key).await?.as_slice())?;
        let issuer = Issuer::from_ca_cert_pem(&root.chain, root_key)?;

        let mut params = self.params(vec![host.to_owned()], CERTIFICATE_LIFE)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;

        let key = new_key()?;
        let pem = params.signed_by(&key, &issuer)?.pem();
        self.issued(&pem, &key, authority.id.to_string()).await
    }

    fn params(&self, hosts: Vec<String>, life: Duration) -> anyhow::Result<CertificateParams> {
        let mut params = CertificateParams::new(hosts)?;
        params.distinguished_name = DistinguishedName::new();
        params
            .distinguished_name
            .push(DnType::OrganizationName, "minicloud");
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];

        let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_millis(self.clock.now().0);
        params.not_before = now - CERTIFICATE_BACKDATE;
        params.not_after = now + life;
        Ok(params)
    }

    async fn issued(&self, pem: &str, key: &KeyPair, origin: String) -> anyhow::Result<Issued> {
        let chain = Chain::check(pem, key.serialized_der(), self.clock.now())?;
        Ok(chain.into_issued(self.seal(key.serialized_der()).await?, origin))
    }
}

/// A type of name without constraints is unrestricted (RFC 5280), so IP addresses must be excluded.
fn name_constraints() -> NameConstraints {
    let domains = LOCAL_DOMAINS.map(|domain| GeneralSubtree::DnsName(domain.to_owned()));
    NameConstraints {
        permitted_subtrees: domains.into(),
        excluded_subtrees: vec![
            GeneralSubtree::IpAddress(CidrSubnet::V4([0; 4], [0; 4])),
            GeneralSubtree::IpAddress(CidrSubnet::V6([0; 16], [0; 16])),
        ],
    }
}
