//! Interprets one node's keepalived.conf. Every keyword is used, listed as not needed, or refused.

use super::Omissions;
use super::syntax::Item;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Keywords that only concern the VRRP protocol or the keepalived daemon.
const UNNEEDED: &str = "accept advert_int authentication debug dynamic_interfaces enable_script_security global_tracking \
    init_fail lvs_id max_auto_priority mcast_src_ip no_email_faults preempt process_names router_id unicast_peer \
    unicast_src_ip version virtual_router_id vrrp_check_unicast_src vrrp_gna_interval vrrp_iptables vrrp_mcast_group4 \
    vrrp_mcast_group6 vrrp_no_swap vrrp_priority vrrp_skip_check_adv_addr vrrp_startup_delay vrrp_strict vrrp_version";
const MAIL: [&str; 6] = [
    "notification_email",
    "notification_email_from",
    "smtp_alert",
    "smtp_connect_timeout",
    "smtp_helo_name",
    "smtp_server",
];

/// keepalived's priority for an instance that sets none.
const DEFAULT_PRIORITY: i64 = 100;

pub type Parameters = BTreeMap<&'static str, String>;

pub struct Node {
    pub name: String,
    pub groups: Vec<Group>,
}

/// A sync group, or an instance that is in none.
#[derive(Clone, Default)]
pub struct Group {
    pub name: String,
    /// `FILE:LINE` of the section, for messages.
    pub location: String,
    pub priority: i64,
    pub preempts: bool,
    pub addresses: Vec<Address>,
    /// Each check with its weight; 0 is a ban.
    pub tracked: Vec<(Check, i64)>,
    /// The parameters of `ocf:rhapsody:Hook`.
    pub hooks: Vec<Parameters>,
}

#[derive(Clone)]
pub struct Address {
    pub ip: IpAddr,
    pub prefix: u8,
    pub interface: Option<String>,
    /// The part of the address's label after the colon.
    pub label: Option<String>,
}

#[derive(Clone, PartialEq)]
pub struct Check {
    pub name: String,
    pub interval: String,
    /// The parameters of `ocf:rhapsody:NodeCheck`.
    pub parameters: Parameters,
}

struct Reader<'a> {
    omissions: &'a mut Omissions,
    script_user: Option<String>,
    scripts: BTreeMap<String, (Check, i64)>,
}

pub fn read(name: &str, items: &[Item], omissions: &mut Omissions) -> Node {
    let mut reader = Reader { omissions, script_user: None, scripts: BTreeMap::new() };
    let sections = |keyword: &'static str| items.iter().filter(move |item| item.keyword == keyword);
    for item in sections("global_defs").flat_map(|section| &section.block) {
        match item.keyword.as_str() {
            "script_user" => reader.script_user = reader.user(item, &item.values),
            _ => reader.handle_unused(item),
        }
    }
    sections("vrrp_script").for_each(|item| reader.script(item));
    let mut groups: Vec<Group> = sections("vrrp_instance").map(|item| reader.instance(item)).collect();
    for item in sections("vrrp_sync_group") {
        let group = reader.sync_group(item, &mut groups);
        groups.push(group);
    }
    let handled = ["global_defs", "vrrp_script", "vrrp_instance", "vrrp_sync_group"];
    items
        .iter()
        .filter(|item| !handled.contains(&item.keyword.as_str()))
        .for_each(|item| reader.handle_unused(item));
    for group in groups.extract_if(.., |group| group.addresses.is_empty()) {
        omissions.refused.push(format!("{}: '{}' has no address", group.location, group.name));
    }
    Node { name: name.to_owned(), groups }
}

fn first_value(item: &Item) -> String {
    item.values.first().cloned().unwrap_or_default()
}

/// Returns the check that corresponds to tracking a network interface.
fn interface_check(name: &str) -> Check {
    let parameters =
        [("interface", name), ("fall", "1"), ("rise", "1")].map(|(name, value)| (name, value.to_owned()));
    Check { name: name.to_owned(), interval: "2s".to_owned(), parameters: parameters.into() }
}

impl Reader<'_> {
    fn refuse(&mut self, item: &Item, problem: &str) {
        self.omissions.refused.push(format!("{}: '{}' {problem}", item.location, item.keyword));
    }

    fn note(&mut self, text: impl Into<String>) {
        self.omissions.notes.insert(text.into());
    }

    /// Records a keyword that is not converted: as unneeded, in a note, or as refused.
    fn handle_unused(&mut self, item: &Item) {
        let keyword = item.keyword.as_str();
        if UNNEEDED.split_whitespace().any(|entry| entry == keyword)
            || keyword.trim_start_matches("vrrp_").starts_with("garp_")
        {
            self.omissions.unneeded.insert(keyword.to_owned());
        } else if MAIL.contains(&keyword) {
            self.note("The settings for mail are left out. Create an alert with the program /usr/lib/rhapsody/alerts/mail.");
        } else {
            self.refuse(item, "has no equivalent");
        }
    }

    /// Parses a number in `range`. An invalid one is refused and replaced by 1, so that reading continues.
    fn number(&mut self, item: &Item, text: &str, range: std::ops::RangeInclusive<i64>) -> i64 {
        text.parse().ok().filter(|number| range.contains(number)).unwrap_or_else(|| {
            self.refuse(
                item,
                &format!("needs a whole number from {} to {}, not '{text}'", range.start(), range.end()),
            );
            1
        })
    }

    fn weight(&mut self, item: &Item, words: &[String]) -> i64 {
        if words.len() > 1 && words[1..] != ["noreverse"] {
            self.refuse(item, &format!("has '{}', which has no equivalent", words[1..].join(" ")));
        }
        self.number(item, words.first().map_or("", String::as_str), -254..=254)
    }

    /// Parses `USER [GROUP]`, and returns the user.
    fn user(&mut self, item: &Item, words: &[String]) -> Option<String> {
        if words.len() > 2 {
            self.refuse(item, "has too many words; put a command with arguments in quotes");
        } else if words.len() == 2 && words[0] != words[1] {
            self.note(format!(
                "Scripts of the user {} run with that user's own group, not {}.",
                words[0], words[1]
            ));
        }
        words.first().cloned()
    }

    /// Returns the item's command, and refuses one that needs a shell. Versions of keepalived before 2 used a shell.
    fn command(&mut self, item: &Item) -> String {
        let text = first_value(item);
        let needs_shell =
            |word: &String| word.starts_with(['|', '&', '<', '>', ';']) || word.starts_with("2>");
        match shlex::split(&text).filter(|words| !words.is_empty()) {
            None => self.refuse(item, "has no command, or one with an unclosed quote"),
            Some(words) if words.iter().any(needs_shell) => {
                self.refuse(item, "needs a shell; write it as \"/bin/sh -c '...'\"")
            }
            Some(_) => {}
        }
        text
    }

    /// Reads a `vrrp_script`, and stores it for the `track_script` blocks that name it.
    fn script(&mut self, section: &Item) {
        let mut parameters = Parameters::from([("fall", "1".to_owned()), ("rise", "1".to_owned())]);
        parameters.extend(self.script_user.clone().map(|user| ("user", user)));
        let (mut interval, mut weight) = ("1s".to_owned(), 0);
        for item in &section.block {
            let mut count = || self.number(item, &first_value(item), 1..=86_400);
            match item.keyword.as_str() {
                "interval" => interval = format!("{}s", count()),
                "timeout" => drop(parameters.insert("timeout", format!("{}s", count()))),
                "fall" => drop(parameters.insert("fall", count().to_string())),
                "rise" => drop(parameters.insert("rise", count().to_string())),
                "weight" => weight = self.weight(item, &item.values),
                "user" => parameters.extend(self.user(item, &item.values).map(|user| ("user", user))),
                "script" if item.values.len() > 1 => self.refuse(item, "has arguments outside its quotes"),
                "script" => drop(parameters.insert("command", self.command(item))),
                _ => self.handle_unused(item),
            }
        }
        if parameters.contains_key("command") {
            self.scripts.insert(
                first_value(section),
                (Check { name: first_value(section), interval, parameters }, weight),
            );
        }
    }

    fn add_tracked(&mut self, list: &Item, group: &mut Group) {
        for item in &list.block {
            let tracker = match list.keyword.as_str() {
                "track_script" => self.scripts.get(&item.keyword).cloned(),
                _ => Some((interface_check(&item.keyword), 0)),
            };
            match (tracker, &item.values[..]) {
                (None, _) => self.refuse(item, "is no vrrp_script with a command"),
                (Some(tracked), []) => group.tracked.push(tracked),
                (Some((check, _)), [word, rest @ ..]) if word == "weight" => {
                    group.tracked.push((check, self.weight(item, rest)))
                }
                _ => self.refuse(item, "may be followed only by a weight"),
            }
        }
    }

    fn address(&mut self, item: &Item, interface: Option<&String>) -> Option<Address> {
        let (ip, prefix) =
            item.keyword.split_once('/').map_or((&*item.keyword, None), |(ip, bits)| (ip, Some(bits)));
        let Ok(ip) = ip.parse::<IpAddr>() else {
            self.refuse(item, "is not an address");
            return None;
        };
        let bits = if ip.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.map_or(bits, |text| self.number(item, text, 1..=bits)) as u8;
        let mut address = Address { ip, prefix, interface: interface.cloned(), label: None };
        for pair in item.values.chunks(2) {
            match (pair[0].as_str(), pair.get(1)) {
                ("dev", Some(name)) => address.interface = Some(name.clone()),
                ("label", Some(label)) => address.label = label.rsplit(':').next().map(str::to_owned),
                ("scope", Some(scope)) if scope == "global" => {}
                ("brd", Some(_)) => self.note(format!("{ip} gets the broadcast address of its network.")),
                (word, _) => self.refuse(item, &format!("has '{word}', which has no equivalent")),
            }
        }
        Some(address)
    }

    /// The keywords that instances and sync groups share. `kind` is the first argument of a `notify` script.
    fn read_shared_keywords(&mut self, items: Vec<&Item>, kind: &str, group: &mut Group) {
        let mut scripts = BTreeMap::new();
        for item in items {
            match item.keyword.as_str() {
                "track_script" | "track_interface" => self.add_tracked(item, group),
                name @ ("notify" | "notify_master" | "notify_backup" | "notify_fault" | "notify_stop") => {
                    let user = self.user(item, item.values.get(1..).unwrap_or_default());
                    scripts.insert(name, (self.command(item), user.or(self.script_user.clone())));
                }
                _ => self.handle_unused(item),
            }
        }
        let mut leaving = ["notify_backup", "notify_fault", "notify_stop"]
            .into_iter()
            .filter(|entry| scripts.contains_key(entry));
        let used = leaving.next().unwrap_or_default();
        for unused in leaving.filter(|name| scripts[name] != scripts[used]) {
            self.note(format!(
                "{}: {used} runs whenever the addresses leave a node, and {unused} never.",
                group.name
            ));
        }
        let mut add = |name: &'static str, script: Option<&(String, Option<String>)>, arguments: &str| {
            let Some((command, user)) = script else { return };
            let user = user.clone().map(|user| ("user", user));
            group.hooks.push([(name, format!("{command}{arguments}"))].into_iter().chain(user).collect());
        };
        // A group stops in reverse order, and `notify` must run last in both directions.
        let name = shlex::try_quote(&group.name).unwrap_or_default();
        add("on_stop", scripts.get("notify"), &format!(" {kind} {name} BACKUP 0"));
        add("on_stop", scripts.get(used), "");
        add("on_start", scripts.get("notify_master"), "");
        add("on_start", scripts.get("notify"), &format!(" {kind} {name} MASTER 0"));
    }

    fn instance(&mut self, section: &Item) -> Group {
        let value =
            |keyword: &str| section.block.iter().rfind(|item| item.keyword == keyword).map(first_value);
        let (device, mut rest) = (value("interface"), Vec::new());
        // keepalived ignores nopreempt in an instance that begins as master.
        let preempts = value("nopreempt").is_none() || value("state").as_deref() == Some("MASTER");
        let mut group = Group {
            name: first_value(section),
            location: section.location.clone(),
            priority: DEFAULT_PRIORITY,
            preempts,
            ..Group::default()
        };
        for item in &section.block {
            match item.keyword.as_str() {
                "interface" | "state" | "nopreempt" | "dont_track_primary" => {}
                "priority" => group.priority = self.number(item, &first_value(item), 1..=255),
                "virtual_ipaddress" | "virtual_ipaddress_excluded" => {
                    group
                        .addresses
                        .extend(item.block.iter().filter_map(|line| self.address(line, device.as_ref())));
                }
                _ => rest.push(item),
            }
        }
        self.read_shared_keywords(rest, "INSTANCE", &mut group);
        let is_tracked =
            |name: &String| group.tracked.iter().any(|(check, _)| *check == interface_check(name));
        let device = device.filter(|name| value("dont_track_primary").is_none() && !is_tracked(name));
        group.tracked.extend(device.map(|name| (interface_check(&name), 0)));
        group
    }

    /// Builds a sync group, and removes its members from `instances`. The group has the priority of its first member.
    fn sync_group(&mut self, section: &Item, instances: &mut Vec<Group>) -> Group {
        let mut group =
            Group { name: first_value(section), location: section.location.clone(), ..Group::default() };
        let (lists, mut rest): (Vec<&Item>, Vec<&Item>) =
            section.block.iter().partition(|item| item.keyword == "group");
        rest.retain(|item| item.keyword != "sync_group_tracking_weight");
        for item in lists.into_iter().flat_map(|list| &list.block) {
            for name in [&item.keyword].into_iter().chain(&item.values) {
                let Some(at) = instances.iter().position(|instance| instance.name == *name) else {
                    self.refuse(section, &format!("names '{name}', which is no free vrrp_instance"));
                    continue;
                };
                let member = instances.remove(at);
                if group.addresses.is_empty() {
                    (group.priority, group.preempts) = (member.priority, member.preempts);
                }
                if member.tracked.iter().any(|(_, weight)| *weight != 0) {
                    self.note(format!("{}: the weights of {name} apply to the whole group.", group.name));
                }
                group.addresses.extend(member.addresses);
                group.tracked.extend(member.tracked);
                group.hooks.extend(member.hooks);
            }
        }
        self.read_shared_keywords(rest, "GROUP", &mut group);
        group
    }
}
