//! `booth setup`: creates a configuration from sites and arbitrators, whose total number must be odd.

use super::file::BoothConf;
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_api::messages;
use std::collections::BTreeSet;

const SITES_MIN: usize = 2;

#[derive(Debug, Clone, Default)]
pub struct Request {
    pub sites: Vec<String>,
    pub arbitrators: Vec<String>,
    /// The path of the key file.
    pub authfile: String,
}

/// Validates the addresses, and returns the new configuration.
pub fn run(request: &Request, reports: &mut Reports) -> Result<BoothConf, Stop> {
    let Request { sites, arbitrators, authfile } = request;
    if sites.len() < SITES_MIN {
        reports.error(messages::booth_lack_of_sites(sites, SITES_MIN));
    }
    let peers = sites.len() + arbitrators.len();
    if peers % 2 == 0 {
        reports.error(messages::booth_even_peers_num(peers));
    }
    let mut seen = BTreeSet::new();
    let duplicates: Vec<&String> =
        sites.iter().chain(arbitrators).filter(|peer| !seen.insert(*peer)).collect();
    if !duplicates.is_empty() {
        reports.error(messages::booth_address_duplication(&duplicates));
    }
    for peer in seen {
        if peer.is_empty() || peer.contains(|c: char| c.is_whitespace() || c.is_control() || c == '"') {
            reports.error(messages::invalid_option_value_no_address(peer));
        }
    }
    reports.check()?;
    let mut conf = BoothConf::default();
    conf.push("authfile", authfile);
    sites.iter().for_each(|site| conf.push("site", site));
    arbitrators.iter().for_each(|arbitrator| conf.push("arbitrator", arbitrator));
    Ok(conf)
}
