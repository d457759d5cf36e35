//! Finds the settings that the cluster would not read as they were meant: a value that does not fit its type in the
//! table of options, or a name that is nearly one of the table's. Other names may belong to agents or to the site. It
//! also finds fencing levels and patterns that cannot work.

mod alerts;
mod relations;

pub use relations::of_levels;

use crate::cib::RESOURCE_ELEMENTS;
use crate::score::HEALTH_COLOURS;
use crate::{Cib, Role, Score, boolean, duration, nvpair};
use rhapsody_options::{CLONE_META, FENCING, OPERATION, OTHER_META, PRIMITIVE_META, PROPERTIES, Setting};
use rhapsody_xml::Element;
use std::collections::HashSet;
use std::fmt;

/// A longer value is cut in a message.
const SHOWN_CHARS_MAX: usize = 40;
/// A name such as `stickiness` is taken for an abbreviation of `resource-stickiness` only from this length on, because
/// shorter words are too common.
const SUFFIX_CHARS_MIN: usize = 7;
const META_TABLES: &[&[Setting]] = &[PRIMITIVE_META, CLONE_META, OTHER_META];

/// A setting that the cluster would ignore, or read differently than its author meant.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Misread {
    /// The id of the resource, constraint, alert or recipient, the name of the node, or else that of the section, such
    /// as `crm_config`.
    pub owner: String,
    pub name: String,
    /// One sentence, without its full stop.
    pub text: String,
}

impl fmt::Display for Misread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Finds all such settings, including those in sets that a rule applies only at times.
pub fn all(cib: &Cib) -> Vec<Misread> {
    let mut search = Search { cib, misreads: Vec::new() };
    if let Some(section) = cib.crm_config() {
        search.check_sets(section, "cluster_property_set", Owner::ClusterProperties, &[PROPERTIES]);
    }
    if let Some(section) = cib.rsc_defaults() {
        search.check_sets(section, "meta_attributes", Owner::ResourceDefaults, META_TABLES);
    }
    if let Some(section) = cib.op_defaults() {
        search.check_sets(section, "meta_attributes", Owner::OperationDefaults, &[OPERATION]);
    }
    for node in cib.nodes().into_iter().flat_map(|section| cib.children(section)) {
        search.check_node(node);
    }
    for element in cib.resources().into_iter().flat_map(|section| cib.descendants(section)) {
        if RESOURCE_ELEMENTS.contains(&cib.name(element)) {
            search.check_resource(element);
        }
    }
    for alert in cib.alerts().into_iter().flat_map(|section| cib.children_named(section, "alert")) {
        search.check_alert(alert);
    }
    search.misreads.extend(relations::all(cib));
    search.misreads
}

/// Finds those settings of `new` that `old` does not have.
pub fn since(old: &Cib, new: &Cib) -> Vec<Misread> {
    let mut misreads = all(new);
    if !misreads.is_empty() {
        let existing: HashSet<Misread> = all(old).into_iter().collect();
        misreads.retain(|misread| !existing.contains(misread));
    }
    misreads
}

/// The object that has a setting. It is displayed as a part of a sentence.
#[derive(Clone, Copy)]
enum Owner<'a> {
    ClusterProperties,
    ResourceDefaults,
    OperationDefaults,
    Node(&'a str),
    /// A resource, an alert or a recipient.
    Resource(&'a str),
    Operation {
        resource: &'a str,
        name: &'a str,
    },
}

impl<'a> Owner<'a> {
    /// The value for [`Misread::owner`].
    fn id(self) -> &'a str {
        match self {
            Owner::ClusterProperties => "crm_config",
            Owner::ResourceDefaults => "rsc_defaults",
            Owner::OperationDefaults => "op_defaults",
            Owner::Node(id) | Owner::Resource(id) | Owner::Operation { resource: id, .. } => id,
        }
    }
}

impl fmt::Display for Owner<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Owner::ClusterProperties => f.write_str("the cluster properties"),
            Owner::ResourceDefaults => f.write_str("the resource defaults"),
            Owner::OperationDefaults => f.write_str("the operation defaults"),
            Owner::Node(name) => write!(f, "node '{}'", name.escape_debug()),
            Owner::Resource(id) => write!(f, "'{}'", id.escape_debug()),
            Owner::Operation { resource, name } => {
                write!(f, "the {} operation of '{}'", name.escape_debug(), resource.escape_debug())
            }
        }
    }
}

struct Search<'a> {
    cib: &'a Cib,
    misreads: Vec<Misread>,
}

impl Search<'_> {
    fn check_resource(&mut self, resource: Element) {
        let cib = self.cib;
        let id = cib.attr(resource, "id").unwrap_or_default();
        self.check_sets(resource, "meta_attributes", Owner::Resource(id), META_TABLES);
        if cib.attr(resource, "class") == Some("stonith") {
            // Misspelt `pcmk_*` names are found by `unsupported`.
            visit_pairs(cib, resource, "instance_attributes", |name, value| {
                if let Some(setting) = find_setting(&[FENCING], name) {
                    self.check_value(Owner::Resource(id), setting.kind, name, value);
                }
            });
        }
        for op in cib.children_named(resource, "operations").flat_map(|ops| cib.children_named(ops, "op")) {
            let owner = Owner::Operation { resource: id, name: cib.attr(op, "name").unwrap_or_default() };
            for (name, value) in cib.attrs(op) {
                if let Some(setting) = find_setting(&[OPERATION], name) {
                    self.check_value(owner, setting.kind, name, value);
                }
            }
            self.check_sets(op, "meta_attributes", owner, &[OPERATION]);
        }
    }

    fn check_node(&mut self, node: Element) {
        let cib = self.cib;
        let owner = Owner::Node(cib.attr(node, "uname").unwrap_or_default());
        visit_pairs(cib, node, "instance_attributes", |name, value| {
            if matches!(name, "standby" | "maintenance") {
                self.check_value(owner, "boolean", name, value);
            }
        });
    }

    /// Checks the names and values in the `set_tag` children of `parent` against the settings in `tables`.
    fn check_sets(&mut self, parent: Element, set_tag: &str, owner: Owner<'_>, tables: &[&[Setting]]) {
        let cib = self.cib;
        visit_pairs(cib, parent, set_tag, |name, value| {
            if let Some(setting) = find_setting(tables, name) {
                self.check_value(owner, setting.kind, name, value);
            } else if let Some(meant) = nearest_known_name(name, tables) {
                let shown = shorten_and_quote(name);
                let text = format!("'{shown}' in {owner} has no effect; did you mean '{meant}'?");
                self.record(owner, name, text);
            }
        });
    }

    fn check_value(&mut self, owner: Owner<'_>, kind: &str, name: &str, value: &str) {
        if let Some(problem) = value_problem(kind, name, value) {
            self.record(owner, name, format!("{name}={} in {owner} {problem}", shorten_and_quote(value)));
        }
    }

    fn record(&mut self, owner: Owner<'_>, name: &str, text: String) {
        self.misreads.push(Misread { owner: owner.id().to_owned(), name: name.to_owned(), text });
    }
}

fn visit_pairs(cib: &Cib, parent: Element, set_tag: &str, mut visit: impl FnMut(&str, &str)) {
    for set in cib.children_named(parent, set_tag) {
        nvpair::values_of(cib, set, &mut visit);
    }
}

fn find_setting<'a>(tables: &[&'a [Setting]], name: &str) -> Option<&'a Setting> {
    tables.iter().copied().flatten().find(|setting| setting.names().any(|known| known == name))
}

/// Prepares a text for a message: cuts and escapes it, and quotes it if it is empty or has a space.
fn shorten_and_quote(text: &str) -> String {
    let cut: String = text.chars().take(SHOWN_CHARS_MAX).collect();
    let shown = format!("{}{}", cut.escape_debug(), if cut.len() < text.len() { "..." } else { "" });
    if shown.is_empty() || shown.contains(' ') { format!("\"{shown}\"") } else { shown }
}

/// If the value does not fit `kind`, a [`Setting::kind`], returns the end of the sentence that says so. Kinds that
/// are not listed here, such as `string`, accept every value.
fn value_problem(kind: &str, name: &str, value: &str) -> Option<String> {
    let unreadable = |advice: &str| Some(format!("cannot be read; use {advice}"));
    let is_boolean_or_word = kind == "boolean" || kind.starts_with("select:");
    // `default` is accepted for every setting. So is an empty value, unless one of a few fixed words is expected.
    let asks_for_default = (value.is_empty() && !is_boolean_or_word) || value.eq_ignore_ascii_case("default");
    if asks_for_default {
        return None;
    }
    match kind {
        "boolean" if boolean::parse(value).is_none() => unreadable("true or false"),
        "score" => score_problem(value),
        // A negative value means that the wait is computed from the watchdog's timeout.
        "timeout" if name.ends_with("watchdog-timeout") => {
            time_problem(value.strip_prefix('-').unwrap_or(value))
        }
        // Pacemaker reads no ISO 8601 duration in these two options of an operation.
        "timeout" if matches!(name, "timeout" | "start-delay") && value.starts_with('P') => {
            Some("is ignored by Pacemaker; use a time such as 30s".to_owned())
        }
        "duration" | "time" | "timeout" => time_problem(value),
        "integer" if value.trim().parse::<i64>().is_err() => unreadable("a whole number"),
        "nonnegative_integer" | "port" if !is_nonnegative_integer(value) => unreadable("a whole number"),
        _ => {
            let words = kind.strip_prefix("select:")?;
            let is_known =
                words.split(',').any(|word| word.eq_ignore_ascii_case(value)) || is_legacy_value(name, value);
            if is_known { None } else { unreadable(&format!("one of {}", words.replace(',', ", "))) }
        }
    }
}

fn is_nonnegative_integer(value: &str) -> bool {
    value.trim().parse::<i64>().is_ok_and(|number| number >= 0)
}

/// Whether this is a legacy value that the cluster reads but that commands do not offer.
fn is_legacy_value(name: &str, value: &str) -> bool {
    match name {
        "target-role" | "role" => Role::parse(value).is_some_and(|role| role != Role::Unknown),
        "early-monitor" => boolean::parse(value).is_some(),
        "on-fail" => matches!(value, "nothing" | "migrate"),
        "stonith-action" | "fencing-action" => value == "poweroff",
        "fence-reaction" | "fencing-reaction" => value == "suicide",
        _ => false,
    }
}

/// As [`value_problem`], for a score.
fn score_problem(value: &str) -> Option<String> {
    const ADVICE: &str = "use a whole number, INFINITY or -INFINITY";
    if HEALTH_COLOURS.iter().any(|colour| colour.eq_ignore_ascii_case(value)) {
        return None;
    }
    let is_number = value.contains(|c: char| c.is_ascii_digit());
    match (Score::parse(value), Score::read(value)) {
        (Some(_), _) if is_number || matches!(value, "INFINITY" | "+INFINITY" | "-INFINITY") => None,
        // Pacemaker knows no other spelling of infinity.
        (Some(score), _) => Some(format!("is 0 for Pacemaker; write {score}")),
        (None, Some(score)) => Some(format!("is read as {score}; {ADVICE}")),
        (None, None) => Some(format!("cannot be read; {ADVICE}")),
    }
}

/// As [`value_problem`], for an interval or a timeout.
fn time_problem(value: &str) -> Option<String> {
    const ADVICE: &str = "use a whole number with ms, s, min or h";
    // An ISO 8601 duration with a date part is reported although it is valid. `P5M` is usually a mistake for `PT5M`,
    // and Pacemaker reads a duration with days as one day shorter.
    if let Some(calendar) =
        duration::iso(value).filter(|parts| (parts.years, parts.months, parts.days) != (0, 0, 0))
    {
        let seconds = calendar.approximate_seconds();
        return Some(match calendar.months {
            0 => format!("is {seconds}s, but not for Pacemaker, which drops a day; {ADVICE}"),
            _ => format!("is {seconds}s, because an M before the T means months; {ADVICE}"),
        });
    }
    if duration::parse_exact_ms(value).is_some() {
        return None;
    }
    Some(match duration::parse_ms(value) {
        Some(ms) if ms.is_multiple_of(1000) => format!("is read as {}s; {ADVICE}", ms / 1000),
        Some(ms) => format!("is read as {ms}ms; {ADVICE}"),
        None => format!("cannot be read; {ADVICE}"),
    })
}

/// The known name that differs only by case, by `_` for `-`, by up to two typos, or by a missing first word.
fn nearest_known_name(name: &str, tables: &[&[Setting]]) -> Option<&'static str> {
    let name = name.trim().to_ascii_lowercase().replace('_', "-");
    // A short name tolerates fewer typos, because it would otherwise resemble unrelated names.
    let typos_max = match name.len() {
        0..5 => 0,
        5..10 => 1,
        _ => 2,
    };
    let known = || tables.iter().copied().flatten().flat_map(Setting::names);
    let similar = known().filter(|known| known.len().abs_diff(name.len()) <= typos_max);
    let closest = similar.map(|known| (strsim::osa_distance(&name, known), known)).min();
    let has_name_as_suffix = |known: &&str| {
        name.len() >= SUFFIX_CHARS_MIN && known.split_once('-').is_some_and(|(_, end)| end == name)
    };
    closest
        .filter(|(typos, _)| *typos <= typos_max)
        .map(|(_, known)| known)
        .or_else(|| known().find(has_name_as_suffix))
}

#[cfg(test)]
mod tests;
