//! Reads the dates of the certificates that a service's files name.

use super::reader::Reader;
use super::spares::usage::{PathKind, Usage};
use super::{files, settings};
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_tls::names_as_issuer;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::collections::BTreeSet;

/// A file with more certificates is a list of authorities, in which some have usually expired.
const CHAIN_MAX: usize = 4;
const FILE_BYTES_MAX: u64 = 64 << 10;

pub struct Expiring {
    pub finding: Condition,
    pub has_expired: bool,
}

/// The certificates on this node that expire soon. This node's files may name others than those of the active node.
pub fn expiring(reader: &Reader, usage: &Usage, id: &str, here: &str, now: i64) -> Vec<Expiring> {
    let mut paths = BTreeSet::new();
    for used in usage.paths.iter().filter(|used| used.kind == PathKind::File) {
        let text = if used.digests.is_empty() { None } else { reader.comparable(&used.path) };
        let named = settings::named_paths(&text.unwrap_or_default(), Some(files::parent(&used.path)));
        paths.extend(named.into_iter().map(|named| named.path).chain([used.path.clone()]));
    }
    let examine = |path: &String| {
        // Some files in these directories block a reader, or are consumed by it.
        let is_small = |metadata: super::reader::Metadata| (1..=FILE_BYTES_MAX).contains(&metadata.len());
        if files::is_below(path, &["/proc", "/sys", "/dev"]) || !reader.metadata(path).is_some_and(is_small) {
            return None;
        }
        let left_s = chain_expiry(&reader.head(path, FILE_BYTES_MAX)?)?.saturating_sub(now);
        let text =
            format!("The certificate {path} of {id} on {here} {}", rhapsody_readiness::text::expiry(left_s)?);
        let finding = Kind::CertificateFile.says(text).item(path).on(here).fix(format!("renew it on {here}"));
        Some(Expiring { finding, has_expired: left_s <= 0 })
    };
    paths.iter().filter_map(examine).collect()
}

/// A chain is refused as soon as one of its certificates has expired. Any other file, such as one with an old and a new
/// authority, serves until the last has.
pub fn chain_expiry(pem: &[u8]) -> Option<i64> {
    let all: Vec<_> = CertificateDer::pem_slice_iter(pem).map_while(Result::ok).collect();
    let first = all.first().filter(|_| all.len() <= CHAIN_MAX)?;
    let is_chain = !names_as_issuer(first, first) && all.iter().any(|other| names_as_issuer(first, other));
    let ends = all.iter().filter_map(|certificate| rhapsody_tls::validity(certificate)).map(|(_, end)| end);
    if is_chain { ends.min() } else { ends.max() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, CertifiedIssuer, DnType, KeyPair, date_time_ymd};

    #[test]
    fn a_chain_ends_with_its_first_certificate_and_a_list_of_authorities_with_its_last() {
        let parameters = |name: &str, year| {
            let mut parameters = CertificateParams::default();
            parameters.distinguished_name.push(DnType::CommonName, name);
            parameters.not_after = date_time_ymd(year, 1, 1);
            parameters
        };
        let key = || KeyPair::generate().unwrap();
        let [old, new] =
            [2020, 2040].map(|year| CertifiedIssuer::self_signed(parameters("ca", year), key()).unwrap());
        let leaf = parameters("shop", 2030).signed_by(&key(), &old).unwrap();
        let end = |pems: &[String]| chain_expiry(pems.concat().as_bytes()).unwrap();
        assert_eq!(end(&[old.pem(), new.pem()]), end(&[new.pem()]));
        assert_eq!(end(&[leaf.pem(), old.pem()]), end(&[old.pem()]));
    }
}
