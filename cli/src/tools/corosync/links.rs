//! The links of a member, by their numbers in corosync.conf.

use rhapsody_reports::core::Member;
use std::collections::BTreeMap;

/// One link of a member, as this node sees it.
pub struct Link<'a> {
    /// The member's address on this link.
    pub address: &'a str,
    pub is_up: bool,
}

/// Returns a link for each of the member's addresses. A link whose number is not reported is numbered by its position,
/// and one whose state is not reported is up while the member is online.
pub fn links_of(member: &Member) -> BTreeMap<u8, Link<'_>> {
    let mut links = BTreeMap::new();
    for (index, address) in member.addresses.iter().enumerate() {
        let number = member.link_numbers.get(index).copied().unwrap_or(index as u8);
        let is_up = member.online && member.links.get(index).copied().unwrap_or(true);
        links.insert(number, Link { address, is_up });
    }
    links
}
