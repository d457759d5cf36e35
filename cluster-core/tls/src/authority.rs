//! The site's certificate authorities. Where their file exists, it replaces the pins.

use rhapsody_text::input::{self, Kind};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use std::path::{Path, PathBuf};

/// The CA certificates from one PEM file.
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
        let parsed = ParsedCertificate::try_from(certificate).map_err(|error| refused(&reason(&error)))?;
        let algorithms = crate::signatures::ca_algorithms();
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, &algorithms)
            .map_err(|error| refused(&reason(&error)))?;
        let is_named = |name: &String| {
            // An IPv6 address may come in brackets.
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

/// Explains a verification error in terms of what the administrator can change.
fn reason(error: &Error) -> String {
    use CertificateError::*;
    let Error::InvalidCertificate(problem) = error else { return error.to_string() };
    let text = match problem {
        UnknownIssuer => "none of these authorities issued it",
        BadSignature => {
            "none of these authorities issued it, or its issuer has an RSA key of under 2048 bits"
        }
        Expired | ExpiredContext { .. } => "it has expired",
        NotValidYet | NotValidYetContext { .. } => "it is not valid yet",
        BadEncoding => "it is not X.509 version 3",
        InvalidPurpose | InvalidPurposeContext { .. } => {
            "an extended key usage in its chain lacks serverAuth"
        }
        UnsupportedSignatureAlgorithmContext { .. }
        | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "a signature algorithm in its chain is not supported; sign with RSA, ECDSA (P-256, P-384, \
             P-521) or Ed25519, and with SHA-256, SHA-384 or SHA-512; RSA-PSS needs a plain RSA key and a \
             salt as long as the hash"
        }
        Other(other) => {
            return other.0.downcast_ref().and_then(chain_reason).map_or(error.to_string(), str::to_owned);
        }
        _ => return error.to_string(),
    };
    text.to_owned()
}

/// Like [`reason`], for the errors of webpki that rustls passes on without a variant of its own.
fn chain_reason(error: &webpki::Error) -> Option<&'static str> {
    use webpki::Error::*;
    Some(match error {
        UnsupportedCertVersion => "it is not X.509 version 3",
        UnsupportedCriticalExtension => {
            "its chain has a critical extension that is not supported, such as certificatePolicies, \
             policyConstraints or inhibitAnyPolicy; issue it without 'critical', or put the issuing CA \
             itself into that file"
        }
        NameConstraintViolation => {
            "a name constraint of its CA excludes one of its names, or is of a kind that is not \
             supported, such as a directory name"
        }
        CaUsedAsEndEntity => "it is the certificate of a CA (CA:true), not of a host",
        EndEntityUsedAsCa => "one of its issuers is not marked as a CA (CA:true)",
        PathLenConstraintViolated | MaximumPathDepthExceeded => {
            "its chain is longer than a CA in it allows, or than six"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    /// Runs `openssl` in a directory. `None` if it is not installed.
    fn openssl(directory: &Path, arguments: &str) -> Option<()> {
        let mut command = Command::new("openssl");
        let output = command.args(arguments.split_whitespace()).current_dir(directory).output().ok()?;
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Some(())
    }

    /// Creates a CA with a key of this type, and lets it issue a certificate for `n1`. `None` without OpenSSL.
    fn issue(ca_key: &str, signing_options: &str, extensions: &str) -> Option<(Authority, Vec<u8>)> {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        std::fs::write(directory.join("ext"), format!("subjectAltName=DNS:n1\n{extensions}")).unwrap();
        let create_ca = format!("req -x509 -nodes -newkey {ca_key} -keyout ca.key -subj /CN=ca -out ca.pem");
        openssl(directory, &create_ca)?;
        openssl(directory, "req -nodes -newkey ed25519 -keyout n1.key -subj /CN=n1 -out n1.csr")?;
        let sign = "x509 -req -in n1.csr -CA ca.pem -CAkey ca.key -set_serial 2 -extfile ext -out n1.pem";
        openssl(directory, &format!("{sign} {signing_options}"))?;
        let authority = Authority::load(&directory.join("ca.pem")).unwrap().unwrap();
        let pem = std::fs::read(directory.join("n1.pem")).unwrap();
        Some((authority, CertificateDer::from_pem_slice(&pem).unwrap().to_vec()))
    }

    fn verify(authority: &Authority, der: &[u8]) -> Result<(), String> {
        authority.verify(&der.into(), &[], &["n1".to_owned()], UnixTime::now())
    }

    /// The signature is at the end of a certificate.
    fn with_wrong_signature(mut der: Vec<u8>) -> Vec<u8> {
        *der.last_mut().unwrap() ^= 1;
        der
    }

    #[test]
    #[ignore = "needs openssl: make test-system"]
    fn ecdsa_signatures_are_verified_with_each_curve_and_hash() {
        for curve in ["P-256", "P-384", "P-521"] {
            for hash in ["-sha256", "-sha384", "-sha512"] {
                let ca_key = format!("ec -pkeyopt ec_paramgen_curve:{curve}");
                let Some((authority, der)) = issue(&ca_key, hash, "") else {
                    return rhapsody_test_support::missing("openssl");
                };
                assert_eq!(verify(&authority, &der), Ok(()), "{curve} {hash}");
                assert!(verify(&authority, &with_wrong_signature(der)).is_err(), "{curve} {hash}");
            }
        }
    }

    #[test]
    #[ignore = "needs openssl: make test-system"]
    fn an_unsupported_certificate_is_refused_with_a_reason() {
        for (ca_key, extensions, expected) in [
            ("ed448", "", "signature algorithm"),
            ("ed25519", "certificatePolicies=critical,1.2.3", "critical extension"),
            ("ed25519", "extendedKeyUsage=clientAuth", "serverAuth"),
        ] {
            let Some((authority, der)) = issue(ca_key, "", extensions) else {
                return rhapsody_test_support::missing("openssl");
            };
            let refusal = verify(&authority, &der).unwrap_err();
            assert!(refusal.contains(expected), "{refusal}");
            assert!(verify(&authority, &with_wrong_signature(der)).is_err(), "{ca_key} {extensions}");
        }
    }
}
