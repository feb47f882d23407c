//! `minicloud:tls/trust` (`adapters/python/wit/trust.wit`), with which a guest chooses whom its handshakes trust.
//!
//! Clients of databases need that for options such as `sslrootcert`. It weakens only the guest's own connections.
use std::sync::Arc;

use rustls::client::Resumption;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use wasmtime::component::Linker;

use super::client_config;
use super::verifier::{Check, Verifier};
use crate::guest::store::GuestState;
use crate::limits::TLS_AUTHORITIES_BYTES_MAX;

const INTERFACE: &str = "minicloud:tls/trust@0.1.0";
/// With this first line before the authorities, the common name of a certificate does not count.
const NO_COMMON_NAME: &str = "Names: subjectAltName\n";

pub(super) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    let mut trust = linker.instance(INTERFACE)?;
    trust.func_wrap(
        "replace",
        |store, (authorities, checks_name): (Option<String>, bool)| {
            let verifier = match verifier(authorities.as_deref(), checks_name) {
                Ok(verifier) => verifier,
                Err(reason) => return Ok((Err(reason),)),
            };

            let mut config = client_config(verifier)?;
            config.resumption = Resumption::disabled();
            store
                .data()
                .wasi_tls()
                .replace_config(Some(Arc::new(config)));
            Ok((Ok(()),))
        },
    )?;

    trust.func_wrap("reset", |store, (): ()| {
        store.data().wasi_tls().replace_config(None);
        Ok(())
    })
}

fn verifier(authorities: Option<&str>, checks_name: bool) -> Result<Verifier, String> {
    let Some(pem) = authorities else {
        return match checks_name {
            true => Err("a name proves nothing without an authority".to_owned()),
            false => Ok(Verifier::only(Vec::new(), Check::Nothing)),
        };
    };
    if pem.len() > TLS_AUTHORITIES_BYTES_MAX {
        return Err(format!(
            "it is larger than {TLS_AUTHORITIES_BYTES_MAX} bytes"
        ));
    }

    let check = match (checks_name, pem.starts_with(NO_COMMON_NAME)) {
        (true, true) => Check::AlternativeName,
        (true, false) => Check::AnyName,
        (false, _) => Check::Issuer,
    };
    let pem = minicloud_core::pem::clean_stored(pem);
    let certificates =
        CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
    let certificates = certificates.ok().filter(|all| !all.is_empty());
    let certificates = certificates.ok_or("it must have certificates in PEM format")?;

    Ok(Verifier::only(certificates, check))
}
