//! Tests of which certificates a check accepts, and of the expiry that it notes.

use super::*;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};

/// The start of 2030, at which the certificates expire.
const END_S: u64 = 1_893_456_000;
const DAY_S: u64 = 24 * 60 * 60;
const LONG_BEFORE_S: u64 = END_S - 31 * DAY_S;

fn parameters(names: &[&str]) -> CertificateParams {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut parameters = CertificateParams::new(names).unwrap();
    parameters.not_after = date_time_ymd(2030, 1, 1);
    parameters
}

/// A certificate as `openssl req -x509` makes it.
fn authority(names: &[&str]) -> CertifiedIssuer<'static, KeyPair> {
    let mut parameters = parameters(names);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, "site");
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

fn issued_by(issuer: &CertifiedIssuer<KeyPair>, name: &str) -> CertificateDer<'static> {
    parameters(&[name]).signed_by(&KeyPair::generate().unwrap(), issuer).unwrap().der().clone()
}

/// Whether a check of `https://127.0.0.1/` accepts the certificate, and the expiry that it notes. Without a `ca_file`
/// it is insecure.
#[allow(deprecated, reason = "the provider of the client")]
fn verify(
    certificate: &CertificateDer,
    ca_file: Option<&CertifiedIssuer<KeyPair>>,
    (host_header, server_name): (Option<&str>, Option<&str>),
    now_s: u64,
) -> (bool, Option<u64>) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, ca_file.map(|authority| authority.pem()).unwrap_or_default()).unwrap();
    let trust = Trust::new(file.path().to_str(), ca_file.is_none());
    let tls = Tls::new(trust, &"https://127.0.0.1/".parse().unwrap(), host_header, server_name)
        .unwrap()
        .accepting_expired();
    let algorithms = rustls::crypto::ring::default_provider().signature_verification_algorithms;
    let verifier = Verifier::new(&tls, algorithms).unwrap();
    let now = UnixTime::since_unix_epoch(Duration::from_secs(now_s));
    let result = verifier.verify_server_cert(certificate, &[], &tls.names[0], &[], now);
    (result.is_ok(), *verifier.expiry.get().unwrap())
}

#[test]
fn an_expiry_is_noted_thirty_days_ahead_and_fails_nothing() {
    let site = authority(&["127.0.0.1"]);
    let issued = issued_by(&site, "127.0.0.1");
    for (certificate, ca_file) in [(&issued, Some(&site)), (site.der(), Some(&site)), (&issued, None)] {
        let at = |now_s| verify(certificate, ca_file, (None, None), now_s);
        assert_eq!(at(LONG_BEFORE_S), (true, None));
        assert_eq!(at(END_S - 29 * DAY_S), (true, Some(END_S)));
        assert_eq!(at(END_S + 400 * DAY_S), (true, Some(END_S)));
    }
}

#[test]
fn another_issuer_is_refused_before_and_after_the_expiry() {
    let (site, other) = (authority(&[]), authority(&["127.0.0.1"]));
    for now_s in [LONG_BEFORE_S, END_S + DAY_S] {
        for certificate in [&issued_by(&other, "127.0.0.1"), other.der()] {
            assert!(!verify(certificate, Some(&site), (None, None), now_s).0);
        }
    }
}

#[test]
fn the_verified_name_can_be_set() {
    let site = authority(&["shop.example"]);
    for certificate in [&issued_by(&site, "shop.example"), site.der()] {
        let accepts = |names| verify(certificate, Some(&site), names, LONG_BEFORE_S).0;
        assert!(!accepts((None, None)));
        assert!(accepts((Some("shop.example:8443"), None)));
        assert!(accepts((None, Some("shop.example"))));
        assert!(!accepts((Some("shop.example"), Some("other.example"))));
    }
}

#[test]
fn a_certificate_without_names_passes_as_its_own_ca_file() {
    let site = authority(&[]);
    assert!(verify(site.der(), Some(&site), (None, None), LONG_BEFORE_S).0);
}

/// Asks a server on 127.0.0.1 that has a self-signed certificate for `certified`, and refuses the handshake for the name
/// `gone.example`. Returns the name that it has got.
#[allow(deprecated, reason = "the provider of the client")]
fn name_in_handshake(certified: CertificateParams, host_header: Option<&str>) -> Result<String, String> {
    let (key, file) = (KeyPair::generate().unwrap(), tempfile::NamedTempFile::new().unwrap());
    let certificate = certified.self_signed(&key).unwrap();
    std::fs::write(&file, certificate.pem()).unwrap();
    let config =
        rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let key = key.serialize_der().try_into().unwrap();
    let config = Arc::new(config.with_single_cert(vec![certificate.der().clone()], key).unwrap());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url: Uri = format!("https://{}/", listener.local_addr().unwrap()).parse().unwrap();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().take(2).flatten() {
            let mut connection = rustls::ServerConnection::new(config.clone()).unwrap();
            while connection.wants_read() && connection.read_tls(&mut socket).unwrap() > 0 {
                connection.process_new_packets().unwrap();
            }
            let name = connection.server_name().unwrap_or_default().to_owned();
            let mut stream = StreamOwned::new(connection, socket);
            if name != "gone.example" && stream.read(&mut [0; 4096]).is_ok() {
                write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{name}", name.len()).unwrap();
            }
        }
    });
    let tls = Tls::new(Trust::new(file.path().to_str(), false), &url, host_header, None).unwrap();
    let response = crate::http::client(&tls, None, Duration::from_secs(60)).0.get(&url).call();
    response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
}

#[test]
fn the_name_of_the_header_is_sent_first_and_only_a_check_accepts_an_expired_certificate() {
    let certified = |name: &str, year| {
        let mut parameters = parameters(&[name]);
        (parameters.is_ca, parameters.not_after) =
            (IsCa::Ca(BasicConstraints::Unconstrained), date_time_ymd(year, 1, 1));
        parameters
    };
    assert_eq!(
        name_in_handshake(certified("shop.example", 2999), Some("shop.example")).unwrap(),
        "shop.example"
    );
    assert_eq!(name_in_handshake(certified("127.0.0.1", 2999), Some("gone.example")).unwrap(), "");
    assert!(name_in_handshake(certified("127.0.0.1", 2020), None).unwrap_err().contains("Expired"));
}
