//! The public key of a certificate of any X.509 version.
//!
//! rustls parses only version 3, while `openssl x509 -req` makes version 1 unless it is given extensions. Pinning
//! needs nothing of a certificate but its key.

use rustls::pki_types::SubjectPublicKeyInfoDer;
use rustls::{CertificateError, Error};
use yasna::{ASN1Result, Tag};

/// RFC 5280, 4.1: serial number, signature algorithm, issuer, validity and subject precede the key.
const FIELDS_BEFORE_KEY: usize = 5;

pub fn public_key(certificate: &[u8]) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    let key = || {
        let fields = elements(elements(certificate).ok()?.first()?).ok()?;
        let first = yasna::parse_der(fields.first()?, |reader| reader.read_tagged_der()).ok()?;
        let has_version = first.tag() == Tag::context(0);
        fields.into_iter().nth(FIELDS_BEFORE_KEY + usize::from(has_version))
    };
    key().map(Into::into).ok_or(Error::InvalidCertificate(CertificateError::BadEncoding))
}

fn elements(sequence: &[u8]) -> ASN1Result<Vec<Vec<u8>>> {
    yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der()))
}
