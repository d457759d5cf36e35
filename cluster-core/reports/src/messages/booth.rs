//! Messages about booth: its sites, arbitrators and tickets, its resources in the CIB, and its files.

use super::{as_strs, quoted, reason_only};
use crate::Message;
use crate::code;
use std::fmt::Display;

pub fn booth_invalid_name(name: &str) -> Message {
    let characters = "/";
    let text =
        format!("booth name '{name}' is not valid, it cannot be empty or contain {characters} characters");
    Message::new(code::BOOTH_INVALID_NAME, text).with("name", name).with("forbidden_characters", characters)
}

/// `min` is the required number of sites.
pub fn booth_lack_of_sites(sites: &[impl AsRef<str>], min: usize) -> Message {
    let have = if sites.is_empty() { "missing".to_owned() } else { quoted(sites) };
    let text = format!("lack of sites for booth configuration (need {min} at least): sites {have}");
    Message::new(code::BOOTH_LACK_OF_SITES, text).with("sites", as_strs(sites)).with("min_count", min)
}

pub fn booth_even_peers_num(number: usize) -> Message {
    let text = format!("odd number of peers is required (entered {number} peers)");
    Message::new(code::BOOTH_EVEN_PEERS_NUM, text).with("number", number)
}

pub fn booth_address_duplication(addresses: &[impl AsRef<str>]) -> Message {
    let text = format!("duplicate address for booth configuration: {}", quoted(addresses));
    Message::new(code::BOOTH_ADDRESS_DUPLICATION, text).with("duplicate_addresses", as_strs(addresses))
}

pub fn booth_ticket_name_invalid(name: &str, max_length: usize) -> Message {
    let text = format!(
        "booth ticket name '{name}' is not valid, use up to {max_length} alphanumeric characters or dash"
    );
    Message::new(code::BOOTH_TICKET_NAME_INVALID, text)
        .with("ticket_name", name)
        .with("max_length", max_length)
}

pub fn booth_ticket_duplicate(name: &str) -> Message {
    let text = format!("booth ticket name '{name}' already exists in configuration");
    Message::new(code::BOOTH_TICKET_DUPLICATE, text).with("ticket_name", name)
}

pub fn booth_ticket_does_not_exist(name: &str) -> Message {
    let text = format!("booth ticket name '{name}' does not exist");
    Message::new(code::BOOTH_TICKET_DOES_NOT_EXIST, text).with("ticket_name", name)
}

pub fn booth_already_in_cib(name: &str) -> Message {
    let text = format!("booth instance '{name}' is already created as cluster resource");
    Message::new(code::BOOTH_ALREADY_IN_CIB, text).with("name", name)
}

pub fn booth_not_exists_in_cib(name: &str) -> Message {
    Message::new(code::BOOTH_NOT_EXISTS_IN_CIB, format!("booth instance '{name}' not found in cib"))
        .with("name", name)
}

pub fn booth_multiple_times_in_cib(name: &str) -> Message {
    let text = format!("found more than one booth instance '{name}' in cib");
    Message::new(code::BOOTH_MULTIPLE_TIMES_IN_CIB, text).with("name", name)
}

// Configuration files.

pub fn booth_config_accepted_by_node() -> Message {
    Message::new(code::BOOTH_CONFIG_ACCEPTED_BY_NODE, "Booth config saved")
}

pub fn booth_config_write_error(reason: impl Display) -> Message {
    reason_only(code::BOOTH_CONFIG_WRITE_ERROR, reason)
}

pub fn booth_config_read_error(reason: impl Display) -> Message {
    reason_only(code::BOOTH_CONFIG_READ_ERROR, reason)
}

pub fn booth_config_read_error_none(name: &str) -> Message {
    let text = format!("there is no booth configuration '{name}' on this node");
    Message::new(code::BOOTH_CONFIG_READ_ERROR, text).with("name", name)
}
