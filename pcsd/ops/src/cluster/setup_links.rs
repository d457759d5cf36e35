//! Checks the options of links, and assigns link numbers.

use crate::conf::tables;
use crate::options::{Check, Options};
use crate::reports::Reports;
use crate::values::repeated;
use rhapsody_conf::{Transport, defaults};
use rhapsody_reports::messages;
use std::collections::BTreeSet;

/// Checks the link options of a new cluster. `link_count` is the number of addresses of each node.
pub(super) fn check(links: &[Options], transport: Transport, link_count: usize, reports: &mut Reports) {
    for link in links {
        check_link(link, transport, reports);
    }
    if transport == Transport::Knet {
        check_numbers(links, link_count, reports);
    }
    if links.len() > link_count {
        reports.error(messages::corosync_too_many_links_options(links.len(), link_count));
    }
}

/// Checks the options of one new link.
pub(super) fn check_link(link: &Options, transport: Transport, reports: &mut Reports) {
    Check::new("link", tables::link(transport)).run(link, reports);
    warn_of_sctp(link, transport, reports);
    check_combination(link, transport, reports);
}

/// Warns of the deprecated knet link transport `sctp`.
pub(super) fn warn_of_sctp(link: &Options, transport: Transport, reports: &mut Reports) {
    if transport == Transport::Knet && link.get("transport").is_some_and(|transport| transport == "sctp") {
        reports.deprecation(messages::deprecated_option_value_to_be_removed("transport", "sctp"));
    }
}

/// Checks the options that require or exclude each other. `link` must have all options that the link will have.
pub(super) fn check_combination(link: &Options, transport: Transport, reports: &mut Reports) {
    if transport == Transport::Knet {
        for (option, prerequisite) in [("ping_interval", "ping_timeout"), ("ping_timeout", "ping_interval")] {
            if link.contains_key(option) && !link.contains_key(prerequisite) {
                reports.error(messages::prerequisite_option_is_missing("link", option, prerequisite));
            }
        }
    } else if link.contains_key("mcastaddr") && link.get("broadcast").is_some_and(|on| on == "1") {
        reports.error(messages::prerequisite_option_must_be_disabled("link", "mcastaddr", "broadcast"));
    }
}

/// Reports duplicate link numbers, and numbers of links for which the nodes have no address.
fn check_numbers(links: &[Options], link_count: usize, reports: &mut Reports) {
    let given = links.iter().filter_map(|link| link.get("linknumber"));
    let duplicates = repeated(given.clone().map(String::as_str));
    if !duplicates.is_empty() {
        reports.error(messages::corosync_link_number_duplication(&duplicates));
    }
    for number in given {
        // An invalid link number has already been reported.
        if number.parse::<usize>().is_ok_and(|n| n < usize::from(defaults::LINKS) && n >= link_count) {
            let existing: Vec<String> = (0..link_count).map(|n| n.to_string()).collect();
            reports.error(messages::corosync_link_does_not_exist_cannot_update(number, &existing));
        }
    }
}

/// Gives each link without a number the lowest free one.
pub(super) fn assign_numbers(links: Vec<Options>) -> Vec<Options> {
    let taken: BTreeSet<String> = links.iter().filter_map(|link| link.get("linknumber").cloned()).collect();
    // At most `links.len()` numbers are taken, so twice as many always leave enough free ones.
    let mut free = (0..links.len() * 2).map(|number| number.to_string()).filter(|n| !taken.contains(n));
    let with_number = |mut link: Options| {
        if !link.contains_key("linknumber")
            && let Some(number) = free.next()
        {
            link.insert("linknumber".to_owned(), number);
        }
        link
    };
    links.into_iter().map(with_number).collect()
}
