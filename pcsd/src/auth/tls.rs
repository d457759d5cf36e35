//! The server's key and certificate: self-signed at the first start, and replaceable while it serves.

use crate::local::keys::new_key;
use anyhow::{Context, anyhow, bail};
use rhapsody_host::state::{Damage, StateFile};
use rhapsody_host::{Paths, files};
use rhapsody_tls::Authority;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

pub const CERTIFICATE_FILE: &str = "pcsd.crt";
pub const KEY_FILE: &str = "pcsd.key";

/// A certificate may come from a machine whose clock is ahead by this much.
const SKEW_SECONDS: i64 = 300;

/// The certificate that this host serves, and its files.
pub struct Tls {
    paths: Paths,
    served: RwLock<Arc<Served>>,
    /// Held while the two files may not match.
    writing: Mutex<()>,
}

struct Served {
    /// The certificate and its chain, in PEM.
    certificate: Vec<u8>,
    config: Arc<rustls::ServerConfig>,
}

/// A certificate with its chain, and its key, both in PEM.
struct Pair {
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl Tls {
    /// Loads this host's key and certificate, and generates them if neither exists. `listening` has the addresses of
    /// the settings.
    pub fn load(paths: &Paths, host: &str, listening: &[IpAddr]) -> anyhow::Result<Tls> {
        let (certificate_path, key_path) = (paths.pcsd_certificate(), paths.pcsd_key());
        let Pair { certificate, key } = match (read_nonempty(&key_path)?, read_nonempty(&certificate_path)?) {
            (Some(key), Some(certificate)) => Pair { certificate, key },
            (None, None) => {
                let pair = generate(host, listening)?;
                files::write_whole(&paths.certificate_never_served(), b"", 0o600)?;
                write(paths, &pair.certificate, &pair.key)?;
                tracing::info!("generated a new key and certificate for {host}");
                pair
            }
            (Some(_), None) => return Err(incomplete_pair("key", &key_path, &certificate_path)),
            (None, Some(_)) => return Err(incomplete_pair("certificate", &certificate_path, &key_path)),
        };
        let config = server_config(&certificate, &key).with_context(|| {
            format!("cannot use {} with {}", key_path.display(), certificate_path.display())
        })?;
        let served = RwLock::new(Arc::new(Served { certificate, config: Arc::new(config) }));
        Ok(Tls { paths: paths.clone(), served, writing: Mutex::default() })
    }

    fn served(&self) -> Arc<Served> {
        self.served.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The TLS configuration for the next connection.
    pub fn config(&self) -> Arc<rustls::ServerConfig> {
        self.served().config.clone()
    }

    /// The fingerprint of the certificate that the next connection gets.
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.served().certificate).unwrap_or_default()
    }

    /// Stores and serves another pair. Open connections continue.
    pub fn replace(&self, certificate: &[u8], key: &[u8]) -> anyhow::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let served = self.validate(certificate, key)?;
        write(&self.paths, certificate, key)?;
        files::remove(&self.paths.certificate_never_served())?;
        *self.served.write().unwrap_or_else(PoisonError::into_inner) = served;
        Ok(())
    }

    /// Serves the pair on disk if another program has renewed it. After an error the old pair stays in use.
    pub fn reload(&self) -> anyhow::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let (certificate, key) = self.pair()?;
        if certificate.as_bytes() != self.served().certificate {
            let path = self.paths.pcsd_certificate();
            let served = self.validate(certificate.as_bytes(), key.as_bytes());
            let served = served.with_context(|| format!("{} is not applied", path.display()))?;
            *self.served.write().unwrap_or_else(PoisonError::into_inner) = served;
            tracing::info!("{} is applied", path.display());
        }
        Ok(())
    }

    /// Checks the pair on disk, which the next start of pcsd needs.
    pub fn damage(&self) -> Option<Damage> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let certificate = match read_pem(&self.paths.pcsd_certificate(), false).into_result() {
            Ok(certificate) => certificate?,
            Err(damage) => return Some(damage),
        };
        let check = |key: &[u8]| {
            server_config(&certificate, key).map_err(|_| "it is not the certificate's key".to_owned())
        };
        StateFile::read(&self.paths.pcsd_key(), check).damage()
    }

    /// Refuses a pair that would lock out the clients that verify it. The daemon's start skips this check, because pins
    /// ignore dates.
    fn validate(&self, certificate: &[u8], key: &[u8]) -> anyhow::Result<Arc<Served>> {
        let config = Arc::new(server_config(certificate, key)?);
        let (from, until) = rhapsody_tls::validity(&parse_chain(certificate)?[0])
            .context("the dates of the certificate cannot be read")?;
        let now = rhapsody_host::unix_seconds() as i64;
        let date = |seconds| jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX);
        if until < now {
            bail!("the certificate expired at {}", date(until));
        }
        if from > now + SKEW_SECONDS {
            bail!("the certificate is not valid before {}", date(from));
        }
        self.check_issuer(certificate, &[])?;
        Ok(Arc::new(Served { certificate: certificate.to_vec(), config }))
    }

    /// If the site has certificate authorities, checks that they accept the certificate, for one of `names` if any.
    pub fn check_issuer(&self, certificate: &[u8], names: &[String]) -> anyhow::Result<()> {
        let authority = Authority::load(&self.paths.site_authorities()).map_err(anyhow::Error::msg)?;
        let Some(authority) = authority else { return Ok(()) };
        let chain = parse_chain(certificate)?;
        authority.verify(&chain[0], &chain[1..], names, UnixTime::now()).map_err(anyhow::Error::msg)
    }

    /// Reads the certificate and the key from disk, and returns them in that order.
    pub fn pair(&self) -> anyhow::Result<(String, String)> {
        let read = |name: &str| {
            let path = self.paths.pcsd(name);
            std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
        };
        Ok((read(CERTIFICATE_FILE)?, read(KEY_FILE)?))
    }
}

/// Reads a file with at least one certificate, and a key if it `has_key`.
pub fn read_pem(path: &Path, has_key: bool) -> StateFile<Vec<u8>> {
    StateFile::read(path, |bytes| {
        // The errors of the parser may quote a line of a key.
        parse_chain(bytes).map_err(|_| "it has no whole certificate")?;
        if has_key {
            PrivateKeyDer::from_pem_slice(bytes).map_err(|_| "it has no whole key")?;
        }
        Ok(bytes.to_vec())
    })
}

/// Reads a file. An empty one counts as missing, because a power cut may leave one.
fn read_nonempty(path: &Path) -> anyhow::Result<Option<Vec<u8>>> {
    let bytes = files::read_optional(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(bytes.filter(|bytes| !bytes.is_empty()))
}

/// The error for a key without its certificate, or the reverse. `noun` names the half that is `present`.
fn incomplete_pair(noun: &str, present: &Path, missing: &Path) -> anyhow::Error {
    anyhow!(
        "{} is there, but {} is not; restore it, or remove the {noun} to get a new pair (other hosts must then \
         authenticate to this one again)",
        present.display(),
        missing.display()
    )
}

/// Writes the key first and the certificate last.
fn write(paths: &Paths, certificate: &[u8], key: &[u8]) -> anyhow::Result<()> {
    for (name, bytes) in [(KEY_FILE, key), (CERTIFICATE_FILE, certificate)] {
        let path = paths.pcsd(name);
        files::write_whole(&path, bytes, 0o600)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// The fingerprint that other hosts pin, which is that of the first certificate in a PEM file.
pub fn fingerprint(certificate: &[u8]) -> Option<String> {
    let first = CertificateDer::pem_slice_iter(certificate).next()?.ok()?;
    Some(rhapsody_tls::fingerprint(&first))
}

/// Parses a certificate chain. The result is never empty.
fn parse_chain(certificate: &[u8]) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(certificate)
        .collect::<Result<_, _>>()
        .map_err(|error| anyhow!("the certificate is not PEM: {error}"))?;
    if chain.is_empty() {
        bail!("the certificate file contains no certificate");
    }
    Ok(chain)
}

/// Builds the server's TLS configuration. Refuses a key that does not belong to the certificate.
fn server_config(certificate: &[u8], key: &[u8]) -> anyhow::Result<rustls::ServerConfig> {
    let chain = parse_chain(certificate)?;
    // The headers of an encrypted key contain a space, unlike base64 that happens to spell the word.
    if String::from_utf8_lossy(key).lines().any(|line| line.contains("ENCRYPTED") && line.contains(' ')) {
        bail!("the key has a passphrase; remove it with 'openssl pkey -in KEY -out NEW'");
    }
    let key = PrivateKeyDer::from_pem_slice(key)
        .map_err(|error| anyhow!("the key is not a PEM private key: {error}"))?;
    let key = rhapsody_tls::provider().key_provider.load_private_key(key).map_err(|_| {
        anyhow!(
            "the key is of an unsupported kind; use RSA (2048 to 4096 bits), ECDSA (P-256 or P-384) or \
             Ed25519"
        )
    })?;
    // Compared here because rustls's own check refuses X.509 version 1.
    let certified =
        rhapsody_tls::public_key(&chain[0]).map_err(|_| anyhow!("the certificate is not X.509"))?;
    if key.public_key().is_some_and(|public| public != certified) {
        bail!("the key does not belong to the certificate");
    }
    let mut config = rustls::ServerConfig::builder_with_provider(rhapsody_tls::provider())
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key))));
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(config)
}

/// Generates a self-signed pair.
fn generate(host: &str, listening: &[IpAddr]) -> anyhow::Result<Pair> {
    let key = new_key()?;
    let mut params = rcgen::CertificateParams::new(crate::local::host_names::all(host, listening))?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(rcgen::DnType::OrganizationName, "rhapsody");
    params.distinguished_name.push(rcgen::DnType::OrganizationalUnitName, "pcsd");
    params.distinguished_name.push(rcgen::DnType::CommonName, host);
    let certificate = params.self_signed(&key)?;
    Ok(Pair { certificate: certificate.pem().into_bytes(), key: key.serialize_pem().into_bytes() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load_error(paths: &Paths) -> String {
        Tls::load(paths, "n1", &[]).err().map(|error| format!("{error:#}")).unwrap()
    }

    #[test]
    fn a_generated_key_is_for_p256() {
        let key = String::from_utf8(generate("n1", &[]).unwrap().key).unwrap();
        assert_eq!(rcgen::KeyPair::from_pem(&key).unwrap().algorithm(), &rcgen::PKCS_ECDSA_P256_SHA256);
    }

    #[test]
    fn only_a_matching_certificate_and_key_replace_the_pair() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let tls = Tls::load(&paths, "n1", &[]).unwrap();
        let Pair { certificate, key } = generate("n1", &[]).unwrap();
        let other_key = generate("n1", &[]).unwrap().key;
        let before = tls.pair().unwrap();
        for (certificate, key) in [(&certificate, &other_key), (&key, &certificate), (&Vec::new(), &key)] {
            assert!(tls.replace(certificate, key).is_err());
        }
        assert_eq!(tls.pair().unwrap(), before);
        tls.replace(&certificate, &key).unwrap();
        assert_eq!(tls.pair().unwrap().0.as_bytes(), certificate);
        assert_ne!(fingerprint(before.0.as_bytes()), fingerprint(&certificate));
        Tls::load(&paths, "n1", &[]).unwrap();
    }

    #[test]
    fn renewed_files_are_served_unless_they_are_incomplete_or_out_of_date() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let tls = Tls::load(&paths, "n1", &[]).unwrap();
        let (first, key) = (tls.fingerprint(), rcgen::KeyPair::generate().unwrap());
        let install = |from, until| {
            let mut params = rcgen::CertificateParams::new(["n1".to_owned()]).unwrap();
            (params.not_before, params.not_after) =
                (rcgen::date_time_ymd(from, 1, 1), rcgen::date_time_ymd(until, 1, 1));
            std::fs::write(paths.pcsd("pcsd.crt"), params.self_signed(&key).unwrap().pem()).unwrap();
            tls.reload().map_err(|error| format!("{error:#}"))
        };
        assert!(install(2000, 3000).unwrap_err().contains("does not belong"));
        std::fs::write(paths.pcsd("pcsd.key"), key.serialize_pem()).unwrap();
        assert!(install(2000, 2001).unwrap_err().ends_with("expired at 2001-01-01T00:00:00Z"));
        Tls::load(&paths, "n1", &[]).expect("an expired certificate must not prevent a start");
        assert!(install(2999, 3000).unwrap_err().ends_with("not valid before 2999-01-01T00:00:00Z"));
        assert_eq!(tls.fingerprint(), first);
        install(2000, 3000).unwrap();
        assert_eq!(Some(tls.fingerprint()), fingerprint(tls.pair().unwrap().0.as_bytes()));
    }

    #[test]
    fn a_pair_is_made_once_and_kept() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        Tls::load(&paths, "n1", &[]).unwrap();
        let first = std::fs::read(paths.pcsd("pcsd.crt")).unwrap();
        Tls::load(&paths, "n1", &[]).unwrap();
        assert_eq!(std::fs::read(paths.pcsd("pcsd.crt")).unwrap(), first);
    }

    #[test]
    fn a_damaged_or_incomplete_pair_prevents_a_start_until_it_is_removed() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        Tls::load(&paths, "n1", &[]).unwrap();
        std::fs::write(paths.pcsd("pcsd.key"), "rubbish").unwrap();
        let error = load_error(&paths);
        assert!(error.contains("pcsd.key") && error.contains("PEM private key"), "{error}");
        std::fs::remove_file(paths.pcsd("pcsd.key")).unwrap();
        assert!(load_error(&paths).contains("is not;"));
        std::fs::write(paths.pcsd("pcsd.crt"), "").unwrap();
        Tls::load(&paths, "n1", &[]).unwrap();
    }

    /// A handshake in memory with a client that pins the certificate.
    fn handshake(
        certificate: &[u8],
        key: &[u8],
        version: &'static rustls::SupportedProtocolVersion,
    ) -> Result<(), rustls::Error> {
        let key = PrivateKeyDer::from_pem_slice(key).unwrap();
        let key = rhapsody_tls::provider().key_provider.load_private_key(key)?;
        let pair = CertifiedKey::new(vec![CertificateDer::from_pem_slice(certificate).unwrap()], key);
        let server = rustls::ServerConfig::builder_with_provider(rhapsody_tls::provider())
            .with_protocol_versions(&[version])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(pair)));
        let (client, _) = rhapsody_tls::tls_config(fingerprint(certificate).as_deref())?;
        let client = rustls::ClientConnection::new(Arc::new(client), "n1".try_into().unwrap())?;
        let mut from = rustls::Connection::from(client);
        let mut to = rustls::Connection::from(rustls::ServerConnection::new(Arc::new(server))?);
        // Three round trips complete a handshake of either version.
        for _ in 0..6 {
            let mut bytes = Vec::new();
            while from.wants_write() {
                from.write_tls(&mut bytes).unwrap();
            }
            let mut bytes = bytes.as_slice();
            while !bytes.is_empty() {
                to.read_tls(&mut bytes).unwrap();
                to.process_new_packets()?;
            }
            std::mem::swap(&mut from, &mut to);
        }
        assert!(!from.is_handshaking() && !to.is_handshaking());
        Ok(())
    }

    #[test]
    fn version_1_certificate_is_served_and_verified() {
        let (certificate, key) =
            (include_bytes!("../../testdata/v1.crt"), include_bytes!("../../testdata/v1.key"));
        let other_key = generate("n1", &[]).unwrap().key;
        server_config(certificate, key).unwrap();
        assert!(server_config(certificate, &other_key).unwrap_err().to_string().contains("does not belong"));
        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            handshake(certificate, key, version).unwrap();
            let impostor = handshake(certificate, &other_key, version);
            assert_eq!(impostor, Err(rustls::CertificateError::BadSignature.into()));
        }
    }
}
