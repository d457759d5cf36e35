//! The site's certificate authorities. Where their file exists, it replaces the pins.

use rhapsody_text::input::{self, Kind};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use std::path::{Path, PathBuf};

#[derive(Debug)]
pub struct Authority {
    path: PathBuf,
    roots: RootCertStore,
}

impl Authority {
    /// `None` if the file does not exist. A file that cannot be used is an error, so that it never falls back to pins.
    pub fn load(path: &Path) -> Result<Option<Authority>, String> {
        let unusable = |reason: &dyn std::fmt::Display| format!("cannot use {}: {reason}", path.display());
        let Some(text) = input::optional_file(path, Kind::Settings).map_err(|error| unusable(&error))? else {
            return Ok(None);
        };
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
            let certificate = certificate.map_err(|_| unusable(&"it is not valid PEM"))?;
            roots.add(certificate).map_err(|_| unusable(&"a certificate in it is not X.509"))?;
        }
        if roots.is_empty() {
            return Err(unusable(&"it contains no PEM certificate"));
        }
        Ok(Some(Authority { path: path.to_owned(), roots }))
    }

    /// Checks the signatures and dates of a chain. If there are `names`, the certificate must have one of them.
    pub fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        names: &[String],
        now: UnixTime,
    ) -> Result<(), String> {
        let refused =
            |reason: &str| format!("the certificate is not valid under {}: {reason}", self.path.display());
        let parsed =
            ParsedCertificate::try_from(certificate).map_err(|_| refused("it is not X.509 version 3"))?;
        let algorithms = crate::provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, algorithms)
            .map_err(|error| refused(&reason(&error)))?;
        let is_named = |name: &String| {
            ServerName::try_from(name.trim_matches(['[', ']']))
                .is_ok_and(|name| verify_server_name(&parsed, &name).is_ok())
        };
        if !names.is_empty() && !names.iter().any(is_named) {
            let mut names = names.to_vec();
            names.dedup();
            return Err(refused(&format!("its alternative names do not include {}", names.join(" or "))));
        }
        Ok(())
    }
}

fn reason(error: &Error) -> String {
    use CertificateError::{
        BadSignature, Expired, ExpiredContext, NotValidYet, NotValidYetContext, UnknownIssuer,
    };
    match error {
        Error::InvalidCertificate(UnknownIssuer | BadSignature) => {
            "none of these authorities issued it".into()
        }
        Error::InvalidCertificate(Expired | ExpiredContext { .. }) => "it has expired".into(),
        Error::InvalidCertificate(NotValidYet | NotValidYetContext { .. }) => "it is not valid yet".into(),
        other => other.to_string(),
    }
}
