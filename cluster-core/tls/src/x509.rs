//! Single fields of a certificate of any X.509 version, and of a request for one.
//!
//! rustls parses only version 3, while `openssl x509 -req` makes version 1 unless it is given extensions. Pinning
//! needs nothing of a certificate but its key.

use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::{CertificateError, Error};
use yasna::{ASN1Result, Tag};

// RFC 5280, 4.1: serial number, signature algorithm, issuer, validity, subject, key.
const ISSUER_FIELD: usize = 2;
const VALIDITY_FIELD: usize = 3;
const SUBJECT_FIELD: usize = 4;
const KEY_FIELD: usize = 5;

/// The `subjectPublicKeyInfo` of a certificate in DER.
pub fn public_key(certificate: &[u8]) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    field(certificate, KEY_FIELD)
        .map(Into::into)
        .ok_or(Error::InvalidCertificate(CertificateError::BadEncoding))
}

/// The first and the last second, since 1970, in which a certificate is valid.
pub fn validity(certificate: &[u8]) -> Option<(i64, i64)> {
    let times = elements(&field(certificate, VALIDITY_FIELD)?).ok()?;
    Some((unix_time(times.first()?)?, unix_time(times.get(1)?)?))
}

/// Whether the issuer of `certificate` is the subject of `other`. No signature is checked.
pub fn names_as_issuer(certificate: &[u8], other: &[u8]) -> bool {
    field(certificate, ISSUER_FIELD).is_some_and(|issuer| Some(issuer) == subject(other))
}

/// The subject of a certificate in DER.
pub fn subject(certificate: &[u8]) -> Option<Vec<u8>> {
    field(certificate, SUBJECT_FIELD)
}

/// The `subjectPublicKeyInfo` of a PKCS#10 request.
pub fn requested_key_info(request: &[u8]) -> Option<Vec<u8>> {
    // RFC 2986: in the signed part, the key follows the version and the subject.
    elements(elements(request).ok()?.first()?).ok()?.into_iter().nth(2)
}

/// The key in a `subjectPublicKeyInfo`, where it follows its algorithm.
pub fn key_bits(key_info: &[u8]) -> Option<Vec<u8>> {
    yasna::parse_der(elements(key_info).ok()?.get(1)?, |reader| Ok(reader.read_bitvec_bytes()?.0)).ok()
}

/// Parses a time, which is a `UTCTime` until 2049 and a `GeneralizedTime` after that.
fn unix_time(der: &[u8]) -> Option<i64> {
    yasna::parse_der(der, |reader| Ok(reader.read_utctime()?.datetime().unix_timestamp()))
        .or_else(|_| {
            yasna::parse_der(der, |reader| Ok(reader.read_generalized_time()?.datetime().unix_timestamp()))
        })
        .ok()
}

/// The DER of a field of the `tbsCertificate`. `index` does not count the optional version field.
fn field(certificate: &[u8], index: usize) -> Option<Vec<u8>> {
    let fields = elements(elements(certificate).ok()?.first()?).ok()?;
    let first = yasna::parse_der(fields.first()?, |reader| reader.read_tagged_der()).ok()?;
    let has_version = first.tag() == Tag::context(0);
    fields.into_iter().nth(index + usize::from(has_version))
}

/// The DER of each element of a SEQUENCE.
fn elements(sequence: &[u8]) -> ASN1Result<Vec<Vec<u8>>> {
    yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der()))
}
