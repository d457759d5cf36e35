//! Encodes `application/x-www-form-urlencoded`, in which pcs's older routes take their parameters.

/// Encodes form pairs for a peer.
pub fn encode(pairs: &[(&str, &str)]) -> String {
    let pairs: Vec<(&str, &[u8])> = pairs.iter().map(|(name, value)| (*name, value.as_bytes())).collect();
    encode_bytes(&pairs)
}

/// Like [`encode`], for binary values.
pub fn encode_bytes(pairs: &[(&str, &[u8])]) -> String {
    let mut out = String::new();
    for (name, value) in pairs {
        if !out.is_empty() {
            out.push('&');
        }
        out.extend(form_urlencoded::byte_serialize(name.as_bytes()));
        out.push('=');
        out.extend(form_urlencoded::byte_serialize(value));
    }
    out
}
