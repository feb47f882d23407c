//! Certificate authorities that are trusted for one registry. They are in Docker's directories:
//! `certs.d/HOST:PORT/*.crt`.
//!
//! The authorities of the system are trusted for all registries. `SSL_CERT_FILE` and `SSL_CERT_DIR`
//! replace them.
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use minicloud_core::pem;
use oci_client::client::{Certificate, CertificateEncoding};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use super::{OciError, credentials};

const SYSTEM: &str = "/etc/docker/certs.d";
const FOLDER: &str = "certs.d";
/// The maximum size of one file. A bundle of all public authorities has about 200 KiB.
const FILE_BYTES_MAX: usize = 4 << 20;

/// Returns the authorities that the machine and the current user trust for the registry.
pub(crate) fn of(registry: &str) -> Result<Vec<Certificate>, OciError> {
    let own = credentials::folder().map(|folder| folder.join(FOLDER));
    let mut certificates = Vec::new();

    for folder in [Some(PathBuf::from(SYSTEM)), own].iter().flatten() {
        let found = read(&folder.join(registry)).map_err(|error| OciError::Refused {
            registry: registry.to_owned(),
            reason: format!("{error:#}"),
        })?;
        certificates.extend(found);
    }
    Ok(certificates)
}

/// Returns all certificates in the directory. It need not exist.
fn read(folder: &Path) -> anyhow::Result<Vec<Certificate>> {
    let Ok(entries) = std::fs::read_dir(folder) else {
        return Ok(Vec::new());
    };

    let mut files: Vec<PathBuf> = entries
        .filter_map(|entry| Some(entry.ok()?.path()))
        .collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "crt"));
    files.sort();

    let mut certificates = Vec::new();
    for path in files {
        let found = read_file(&path).with_context(|| format!("cannot use {}", path.display()))?;
        certificates.extend(found);
    }
    Ok(certificates)
}

fn read_file(path: &Path) -> anyhow::Result<Vec<Certificate>> {
    let text = pem::read(File::open(path)?, FILE_BYTES_MAX)?;
    let mut certificates = Vec::new();

    for der in CertificateDer::pem_slice_iter(text.as_bytes()) {
        let der = der
            .ok()
            .filter(|der| RootCertStore::empty().add(der.clone()).is_ok())
            .with_context(|| {
                let number = certificates.len() + 1;
                format!("certificate {number} is damaged: copy the file again")
            })?;
        certificates.push(Certificate {
            encoding: CertificateEncoding::Der,
            data: der.to_vec(),
        });
    }

    ensure!(
        !certificates.is_empty() || text.trim().is_empty(),
        "the file has no certificate in PEM format: replace or remove it"
    );
    Ok(certificates)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate() -> rcgen::Certificate {
        rcgen::generate_simple_self_signed(Vec::new()).unwrap().cert
    }

    fn read_bundle(bundle: &[u8]) -> anyhow::Result<Vec<Vec<u8>>> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("ca.crt"), bundle).unwrap();
        std::fs::write(folder.path().join("client.key"), "secret").unwrap();
        assert!(read(&folder.path().join("none")).unwrap().is_empty());

        let found = read(folder.path())?;
        Ok(found.into_iter().map(|own| own.data).collect())
    }

    #[test]
    fn a_bundle_is_split_into_certificates() {
        let (first, second) = (certificate(), certificate());
        let glued = format!("\u{feff}{}{}", first.pem().trim_end(), second.pem());

        for bundle in [
            format!("{}text\n{}", first.pem(), second.pem()).into_bytes(),
            glued.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            glued.into_bytes(),
        ] {
            let expected = [first.der().to_vec(), second.der().to_vec()];
            assert_eq!(read_bundle(&bundle).unwrap(), expected);
        }
    }

    #[test]
    fn a_damaged_file_is_an_error_with_its_name() {
        let whole = certificate().pem();
        let without_a_line = whole.replace(whole.lines().nth(2).unwrap(), "");

        for (bundle, problem) in [
            (format!("{whole}{}", &whole[..100]), "is incomplete"),
            (format!("{whole}{without_a_line}"), "certificate 2"),
            ("404 Not Found".to_owned(), "has no certificate"),
        ] {
            let error = format!("{:#}", read_bundle(bundle.as_bytes()).unwrap_err());
            assert!(
                error.contains("ca.crt: ") && error.contains(problem),
                "{error}"
            );
        }
    }
}
