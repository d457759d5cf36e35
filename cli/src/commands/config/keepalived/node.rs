//! Interprets one node's keepalived.conf. Every keyword is used, listed as not needed, or refused.

use super::model::{
    Address, BAN_WEIGHT, Check, Group, IPV4_HOST_PREFIX, IPV6_HOST_PREFIX, Node, Parameters, Tracked,
};
use super::notify::{self, Script, Scripts, SectionKind};
use super::syntax::Item;
use super::{Omissions, keywords};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::RangeInclusive;

/// The top-level sections that are converted.
const SECTIONS: &[&str] = &["global_defs", "vrrp_script", "vrrp_instance", "vrrp_sync_group"];

/// The quotes that word processors and web pages put in place of `"` and `'`.
const TYPOGRAPHIC_QUOTES: [char; 6] = ['“', '”', '„', '‘', '’', '«'];

/// keepalived's priority for an instance that sets none.
const DEFAULT_PRIORITY: i64 = 100;
/// Likewise for one with `state MASTER`.
const DEFAULT_MASTER_PRIORITY: i64 = 255;
const PRIORITIES: RangeInclusive<i64> = 1..=255;
const WEIGHTS: RangeInclusive<i64> = -254..=254;
/// The valid values of a script's `interval` and `timeout` in seconds, and of its `fall` and `rise`.
const SCRIPT_NUMBERS: RangeInclusive<i64> = 1..=86_400;

/// The interval of a `vrrp_script` that sets none.
const DEFAULT_SCRIPT_INTERVAL: &str = "1s";
/// The interval of the check that replaces the tracking of an interface.
const INTERFACE_INTERVAL: &str = "2s";

struct Reader<'a> {
    omissions: &'a mut Omissions,
    /// The user of the scripts that name none.
    script_user: Option<String>,
    /// Each `vrrp_script` with its default weight, by name.
    scripts: BTreeMap<String, Tracked>,
}

/// Interprets the file of the node `name`. Sections may appear in any order, so each kind is read before those that
/// refer to it.
pub fn read(name: &str, items: &[Item], omissions: &mut Omissions) -> Node {
    let mut reader = Reader { omissions, script_user: None, scripts: BTreeMap::new() };
    let sections = |keyword: &'static str| items.iter().filter(move |item| item.keyword == keyword);
    sections("global_defs").for_each(|section| reader.read_global_defs(section));
    sections("vrrp_script").for_each(|section| reader.read_script(section));
    let mut groups: Vec<Group> =
        sections("vrrp_instance").map(|section| reader.read_instance(section)).collect();
    for section in sections("vrrp_sync_group") {
        let group = reader.read_sync_group(section, &mut groups);
        groups.push(group);
    }
    for item in items.iter().filter(|item| !SECTIONS.contains(&item.keyword.as_str())) {
        reader.record_unused(item);
    }
    for group in groups.extract_if(.., |group| group.addresses.is_empty()) {
        omissions.refused.push(format!("{}: '{}' has no address", group.location, group.name));
    }
    Node { name: name.to_owned(), groups }
}

fn first_value(item: &Item) -> String {
    item.values.first().cloned().unwrap_or_default()
}

/// Returns the value of the last line of `section` that has `keyword`.
fn last_setting(section: &Item, keyword: &str) -> Option<String> {
    section.block.iter().rfind(|item| item.keyword == keyword).map(first_value)
}

/// Returns the parameters with which a single result changes the state of a check, as it does in keepalived.
fn default_thresholds() -> Parameters {
    Parameters::from([("fall", "1".to_owned()), ("rise", "1".to_owned())])
}

/// Returns the check that corresponds to tracking a network interface without a weight.
fn tracked_interface(name: &str) -> Tracked {
    let mut parameters = default_thresholds();
    parameters.insert("interface", name.to_owned());
    let check = Check { name: name.to_owned(), interval: INTERFACE_INTERVAL.to_owned(), parameters };
    Tracked { check, weight: BAN_WEIGHT }
}

/// The sections.
impl Reader<'_> {
    fn read_global_defs(&mut self, section: &Item) {
        for item in &section.block {
            match item.keyword.as_str() {
                "script_user" => self.script_user = self.parse_user(item, &item.values),
                _ => self.record_unused(item),
            }
        }
    }

    /// Reads a `vrrp_script`, and stores it for the `track_script` blocks that name it.
    fn read_script(&mut self, section: &Item) {
        let mut parameters = default_thresholds();
        parameters.extend(self.script_user.clone().map(|user| ("user", user)));
        let mut interval = DEFAULT_SCRIPT_INTERVAL.to_owned();
        let mut weight = BAN_WEIGHT;
        for item in &section.block {
            let mut number = || self.parse_number(item, &first_value(item), SCRIPT_NUMBERS);
            match item.keyword.as_str() {
                "interval" => interval = format!("{}s", number()),
                "timeout" => _ = parameters.insert("timeout", format!("{}s", number())),
                "fall" => _ = parameters.insert("fall", number().to_string()),
                "rise" => _ = parameters.insert("rise", number().to_string()),
                "weight" => weight = self.parse_weight(item, &item.values),
                "user" => parameters.extend(self.parse_user(item, &item.values).map(|user| ("user", user))),
                "script" if item.values.len() > 1 && !first_value(item).starts_with(TYPOGRAPHIC_QUOTES) => {
                    self.refuse(item, "has arguments outside its quotes")
                }
                "script" => _ = parameters.insert("command", self.parse_command(item)),
                _ => self.record_unused(item),
            }
        }
        if parameters.contains_key("command") {
            let check = Check { name: first_value(section), interval, parameters };
            self.scripts.insert(check.name.clone(), Tracked { check, weight });
        }
    }

    fn read_instance(&mut self, section: &Item) -> Group {
        let interface = last_setting(section, "interface");
        // keepalived ignores nopreempt in an instance that begins as master.
        let begins_as_master = last_setting(section, "state").as_deref() == Some("MASTER");
        let mut group = Group {
            name: first_value(section),
            location: section.location.clone(),
            priority: if begins_as_master { DEFAULT_MASTER_PRIORITY } else { DEFAULT_PRIORITY },
            preempts: begins_as_master || last_setting(section, "nopreempt").is_none(),
            ..Group::default()
        };
        let mut other_items = Vec::new();
        for item in &section.block {
            match item.keyword.as_str() {
                // These are read with `last_setting`.
                "interface" | "state" | "nopreempt" | "dont_track_primary" => {}
                "priority" => group.priority = self.parse_number(item, &first_value(item), PRIORITIES),
                "virtual_ipaddress" | "virtual_ipaddress_excluded" => {
                    for line in &item.block {
                        group.addresses.extend(self.parse_address(line, interface.as_deref()));
                    }
                }
                _ => other_items.push(item),
            }
        }
        self.read_shared_keywords(&other_items, SectionKind::Instance, &mut group);
        // An instance tracks its own interface too.
        if let Some(primary) = interface.as_deref().map(tracked_interface)
            && last_setting(section, "dont_track_primary").is_none()
            && !group.tracked.iter().any(|tracked| tracked.check == primary.check)
        {
            group.tracked.push(primary);
        }
        group
    }

    /// Builds a sync group, and removes its members from `instances`.
    fn read_sync_group(&mut self, section: &Item, instances: &mut Vec<Group>) -> Group {
        let mut group =
            Group { name: first_value(section), location: section.location.clone(), ..Group::default() };
        let (lists, mut other_items): (Vec<&Item>, Vec<&Item>) =
            section.block.iter().partition(|item| item.keyword == "group");
        // The members' weights are always applied to the group, with or without this keyword.
        other_items.retain(|item| item.keyword != "sync_group_tracking_weight");
        let lines = lists.into_iter().flat_map(|list| &list.block);
        for name in lines.flat_map(|line| std::iter::once(&line.keyword).chain(&line.values)) {
            match instances.iter().position(|instance| instance.name == *name) {
                Some(index) => self.add_member(&mut group, instances.remove(index)),
                None => self.refuse(section, &format!("names '{name}', which is not a free vrrp_instance")),
            }
        }
        self.read_shared_keywords(&other_items, SectionKind::SyncGroup, &mut group);
        group
    }

    /// Merges an instance into its sync group. The group has the priority of its first member with an address.
    fn add_member(&mut self, group: &mut Group, member: Group) {
        if group.addresses.is_empty() {
            group.priority = member.priority;
            group.preempts = member.preempts;
        }
        if member.tracked.iter().any(|tracked| tracked.weight != BAN_WEIGHT) {
            self.warn(format!("{}: the weights of {} apply to the whole group.", group.name, member.name));
        }
        group.addresses.extend(member.addresses);
        group.tracked.extend(member.tracked);
        group.hooks.extend(member.hooks);
        group.backup_hooks.extend(member.backup_hooks);
    }

    /// Reads the keywords that instances and sync groups have in common.
    fn read_shared_keywords(&mut self, items: &[&Item], kind: SectionKind, group: &mut Group) {
        let mut scripts = Scripts::new();
        for &item in items {
            match item.keyword.as_str() {
                "track_script" | "track_interface" => self.read_tracked(item, group),
                keyword if notify::is_keyword(keyword) => {
                    scripts.insert(keyword, self.parse_notify_script(item));
                }
                _ => self.record_unused(item),
            }
        }
        group.hooks.extend(notify::hooks(&scripts, kind, &group.name, self.omissions));
        group.backup_hooks.extend(notify::backup_hooks(&scripts, kind, &group.name));
    }

    /// Reads a `track_script` or `track_interface` block, whose lines are `NAME [weight WEIGHT]`.
    fn read_tracked(&mut self, list: &Item, group: &mut Group) {
        for item in &list.block {
            let tracked = match list.keyword.as_str() {
                "track_script" => self.scripts.get(&item.keyword).cloned(),
                _ => Some(tracked_interface(&item.keyword)),
            };
            match (tracked, &item.values[..]) {
                (None, _) => self.refuse(item, "is not a vrrp_script with a command"),
                (Some(tracked), []) => group.tracked.push(tracked),
                (Some(tracked), [word, rest @ ..]) if word == "weight" => {
                    group.tracked.push(Tracked { weight: self.parse_weight(item, rest), ..tracked });
                }
                _ => self.refuse(item, "may be followed only by a weight"),
            }
        }
    }
}

/// The values of single lines. An invalid value is recorded in the omissions, and reading continues.
impl Reader<'_> {
    /// Parses a number in `range`. An invalid one is replaced by 1, which is in every range.
    fn parse_number(&mut self, item: &Item, text: &str, range: RangeInclusive<i64>) -> i64 {
        text.parse().ok().filter(|number| range.contains(number)).unwrap_or_else(|| {
            let (min, max) = (range.start(), range.end());
            self.refuse(item, &format!("needs a whole number from {min} to {max}, not '{text}'"));
            1
        })
    }

    /// Parses `WEIGHT [noreverse]`.
    fn parse_weight(&mut self, item: &Item, words: &[String]) -> i64 {
        if words.len() > 1 && words[1..] != ["noreverse"] {
            self.refuse(item, &format!("has '{}', which has no equivalent", words[1..].join(" ")));
        }
        self.parse_number(item, words.first().map_or("", String::as_str), WEIGHTS)
    }

    /// Parses `USER [GROUP]`, and returns the user.
    fn parse_user(&mut self, item: &Item, words: &[String]) -> Option<String> {
        match words {
            [user, group] if user != group => {
                self.warn(format!("Scripts of the user {user} run with that user's own group, not {group}."));
            }
            [_, _, _, ..] => self.refuse(item, "has too many words; put a command with arguments in quotes"),
            _ => {}
        }
        words.first().cloned()
    }

    /// Returns the item's command, and refuses one that needs a shell. Versions of keepalived before 2 used a shell.
    fn parse_command(&mut self, item: &Item) -> String {
        let text = first_value(item);
        let needs_shell =
            |word: &String| word.starts_with(['|', '&', '<', '>', ';']) || word.starts_with("2>");
        match shlex::split(&text).filter(|words| !words.is_empty()) {
            _ if text.starts_with(TYPOGRAPHIC_QUOTES) => {
                self.refuse(item, "has typographic quotes; write \" instead")
            }
            None => self.refuse(item, "has no command, or one with an unclosed quote"),
            Some(words) if words.iter().any(needs_shell) => {
                self.refuse(item, "needs a shell; write it as \"/bin/sh -c '...'\"")
            }
            Some(_) => {}
        }
        text
    }

    /// Parses `COMMAND [USER [GROUP]]`.
    fn parse_notify_script(&mut self, item: &Item) -> Script {
        let user = self.parse_user(item, item.values.get(1..).unwrap_or_default());
        Script { command: self.parse_command(item), user: user.or_else(|| self.script_user.clone()) }
    }

    /// Parses `IP[/PREFIX] [OPTION VALUE]...`. `interface` is that of the instance, which the option `dev` overrides.
    fn parse_address(&mut self, item: &Item, interface: Option<&str>) -> Option<Address> {
        let (ip, prefix) = match item.keyword.split_once('/') {
            Some((ip, prefix)) => (ip, Some(prefix)),
            None => (item.keyword.as_str(), None),
        };
        let Ok(ip) = ip.parse::<IpAddr>() else {
            self.refuse(item, "is not an address");
            return None;
        };
        let host_prefix = if ip.is_ipv4() { IPV4_HOST_PREFIX } else { IPV6_HOST_PREFIX };
        let prefix = prefix
            .map_or(host_prefix, |text| self.parse_number(item, text, 1..=i64::from(host_prefix)) as u8);
        let mut address = Address { ip, prefix, interface: interface.map(str::to_owned), label: None };
        for pair in item.values.chunks(2) {
            match (pair[0].as_str(), pair.get(1)) {
                ("dev", Some(name)) => address.interface = Some(name.clone()),
                ("label", Some(label)) => address.label = label.rsplit(':').next().map(str::to_owned),
                ("scope", Some(scope)) if scope == "global" => {}
                ("brd", Some(_)) => self.warn(format!("{ip} gets the broadcast address of its network.")),
                (word, _) => self.refuse(item, &format!("has '{word}', which has no equivalent")),
            }
        }
        Some(address)
    }

    /// Records a keyword that is not converted: as unneeded, in a warning, or as refused.
    fn record_unused(&mut self, item: &Item) {
        let keyword = item.keyword.as_str();
        if keywords::is_unneeded(keyword) {
            self.omissions.unneeded.insert(keyword.to_owned());
        } else if keywords::MAIL.contains(&keyword) {
            self.warn(
                "The settings for mail are left out. \
                 Create an alert with the program /usr/lib/rhapsody/alerts/mail.",
            );
        } else {
            self.refuse(item, "has no equivalent");
        }
    }

    fn refuse(&mut self, item: &Item, problem: &str) {
        self.omissions.refused.push(format!("{}: '{}' {problem}", item.location, item.keyword));
    }

    fn warn(&mut self, text: impl Into<String>) {
        self.omissions.warnings.insert(text.into());
    }
}
