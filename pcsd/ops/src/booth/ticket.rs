//! `booth ticket add`, `remove`: the tickets of a booth configuration.

use super::file::{BoothConf, TICKET_NAME_MAX};
use crate::options::{Kind, Options};
use crate::reports::Reports;
use crate::work::Stop;
use rhapsody_reports::messages;

const TICKET_OPTIONS: &[&str] = &[
    "acquire-after",
    "attr-prereq",
    "before-acquire-handler",
    "expire",
    "mode",
    "renewal-freq",
    "retries",
    "timeout",
    "weights",
];

/// Global options. booth refuses to start if a ticket has one of them.
const GLOBAL_OPTIONS: &[&str] = &[
    "arbitrator",
    "authfile",
    "debug",
    "enable-authfile",
    "maxtimeskew",
    "name",
    "port",
    "site",
    "site-group",
    "site-user",
    "arbitrator-group",
    "arbitrator-user",
    "ticket",
    "transport",
];

/// How long another site waits for the services of a lost ticket to stop. By booth's default it does not wait at all.
pub const ACQUIRE_AFTER_S: u32 = 120;
/// The options of the ticket with this name apply to the tickets after it.
const DEFAULTS: &str = "__defaults__";

/// Gives a new ticket an `acquire-after`, unless its options or the file's defaults have one. Returns whether it did.
pub fn add_acquire_after(conf: &BoothConf, options: &mut Options) -> bool {
    const NAME: &str = "acquire-after";
    let is_missing =
        !options.contains_key(NAME) && !conf.ticket(DEFAULTS).is_some_and(|it| it.has_option(NAME));
    if is_missing {
        options.insert(NAME.to_owned(), ACQUIRE_AFTER_S.to_string());
    }
    is_missing
}

/// Validates and adds a ticket. `force` allows unknown options and modes.
pub fn add(
    conf: &mut BoothConf,
    name: &str,
    options: Options,
    force: bool,
    reports: &mut Reports,
) -> Result<(), Stop> {
    check_name(name, reports);
    if conf.ticket(name).is_some() {
        reports.error(messages::booth_ticket_duplicate(name));
    }
    check_options(&options, force, reports);
    reports.check()?;
    conf.add_ticket(name, options);
    Ok(())
}

/// Removes a ticket. Fails if there is none of this name.
pub fn remove(conf: &mut BoothConf, name: &str, reports: &mut Reports) -> Result<(), Stop> {
    if conf.remove_ticket(name) { Ok(()) } else { reports.stop(messages::booth_ticket_does_not_exist(name)) }
}

/// Reports a ticket name that booth would reject.
pub(crate) fn check_name(name: &str, reports: &mut Reports) {
    let has_valid_characters = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let has_valid_length = (1..=TICKET_NAME_MAX).contains(&name.len());
    if !has_valid_length || !has_valid_characters {
        reports.error(messages::booth_ticket_name_invalid(name, TICKET_NAME_MAX));
    }
}

fn check_options(options: &Options, force: bool, reports: &mut Reports) {
    let (global, unknown): (Vec<&String>, Vec<&String>) = options
        .keys()
        .filter(|name| !TICKET_OPTIONS.contains(&name.as_str()))
        .partition(|name| GLOBAL_OPTIONS.contains(&name.as_str()));
    if !global.is_empty() {
        reports.error(messages::invalid_options("booth ticket", &global, TICKET_OPTIONS));
    }
    if !unknown.is_empty() {
        reports.forceable(force, messages::invalid_options("booth ticket", &unknown, TICKET_OPTIONS));
    }
    for (name, value) in options {
        if value.is_empty() {
            reports.error(messages::option_cannot_be_empty(name));
        } else if value.chars().chain(name.chars()).any(char::is_control) {
            reports.error(messages::option_cannot_contain(name, value, "control"));
        }
    }
    if let Some(mode) = options.get("mode").filter(|mode| !mode.is_empty()) {
        Kind::OneOf(&["auto", "manual"]).check_forceable("mode", mode, force, reports);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acquire_after_is_added_unless_the_site_has_chosen_one() {
        for (file, given, expected) in [
            ("ticket = other\nacquire-after = 5", None, Some("120")),
            ("ticket = \"__defaults__\"\nexpire = 5", None, Some("120")),
            ("ticket = \"__defaults__\"\nacquire-after = 5", None, None),
            ("", Some("0"), Some("0")),
        ] {
            let mut options =
                Options::from_iter(given.map(|it: &str| ("acquire-after".to_owned(), it.to_owned())));
            add_acquire_after(&BoothConf::parse(file).unwrap(), &mut options);
            assert_eq!(options.get("acquire-after").map(String::as_str), expected, "{file}");
        }
    }
}
