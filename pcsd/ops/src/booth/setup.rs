//! `booth setup`: creates a configuration from sites and arbitrators, whose total number must be odd.

use super::file::BoothConf;
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_reports::messages;
use std::collections::BTreeSet;

const SITES_MIN: usize = 2;

/// The peers and the key of a new booth instance.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// The addresses of the clusters that can hold tickets.
    pub sites: Vec<String>,
    /// The addresses of the hosts that only vote.
    pub arbitrators: Vec<String>,
    /// The path of the key file.
    pub authfile: String,
}

/// Validates the addresses, and returns the new configuration.
pub fn run(request: &Request, reports: &mut Reports) -> Result<BoothConf, Stop> {
    let Request { sites, arbitrators, authfile } = request;
    check_peer_count(sites, arbitrators, reports);
    check_addresses(sites.iter().chain(arbitrators), reports);
    reports.check()?;
    let mut conf = BoothConf::default();
    conf.push("authfile", authfile);
    sites.iter().for_each(|site| conf.push("site", site));
    arbitrators.iter().for_each(|arbitrator| conf.push("arbitrator", arbitrator));
    Ok(conf)
}

/// Requires an odd number of peers, so that one side of a split has a majority.
fn check_peer_count(sites: &[String], arbitrators: &[String], reports: &mut Reports) {
    if sites.len() < SITES_MIN {
        reports.error(messages::booth_lack_of_sites(sites, SITES_MIN));
    }
    let peers = sites.len() + arbitrators.len();
    if peers.is_multiple_of(2) {
        reports.error(messages::booth_even_peers_num(peers));
    }
}

/// Reports addresses that are repeated, or that a line of booth.conf cannot hold.
fn check_addresses<'a>(addresses: impl Iterator<Item = &'a String>, reports: &mut Reports) {
    let mut distinct = BTreeSet::new();
    let duplicates: Vec<&String> = addresses.filter(|address| !distinct.insert(*address)).collect();
    if !duplicates.is_empty() {
        reports.error(messages::booth_address_duplication(&duplicates));
    }
    let is_forbidden = |c: char| c.is_whitespace() || c.is_control() || c == '"';
    for address in distinct {
        if address.is_empty() || address.contains(is_forbidden) {
            reports.error(messages::invalid_option_value_no_address(address));
        }
    }
}
