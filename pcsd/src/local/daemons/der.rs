//! Extracts single fields from certificates and certificate requests in DER.

/// The `SubjectPublicKeyInfo` of a PKCS#10 request.
pub fn requested_key_info(request: &[u8]) -> Option<Vec<u8>> {
    // RFC 2986: in the signed part, the key follows the version and the subject.
    element(&signed_part(request)?, 2)
}

/// The key in a `SubjectPublicKeyInfo`.
pub fn key_bits(key_info: &[u8]) -> Option<Vec<u8>> {
    // RFC 5280: the key follows its algorithm.
    let (bytes, _bit_count) =
        yasna::parse_der(&element(key_info, 1)?, |reader| reader.read_bitvec_bytes()).ok()?;
    Some(bytes)
}

/// The subject of an X.509 v3 certificate.
pub fn subject(certificate: &[u8]) -> Option<Vec<u8>> {
    // RFC 5280: the subject is the sixth field of the signed part.
    element(&signed_part(certificate)?, 5)
}

/// The first element of a certificate or request. The signature's algorithm and the signature follow.
fn signed_part(document: &[u8]) -> Option<Vec<u8>> {
    element(document, 0)
}

fn element(sequence: &[u8], index: usize) -> Option<Vec<u8>> {
    let elements =
        yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der()));
    elements.ok()?.into_iter().nth(index)
}
