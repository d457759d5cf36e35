//! Finds the settings that the cluster would not read as they were meant: a value that does not fit its type in the
//! table of options, or a name that is nearly one of the table's. Other names may belong to agents or to the site.

use crate::{Cib, Role, Score, boolean, duration, nvpair};
use rhapsody_options::{CLONE_META, FENCING, OPERATION, OTHER_META, PRIMITIVE_META, PROPERTIES, Setting};
use rhapsody_xml::Element;
use std::collections::HashSet;
use std::fmt;

/// A longer value is cut in a message.
const SHOWN_CHARS_MAX: usize = 40;
/// A shorter name is too common a word to be taken for a known name without its first word.
const SUFFIX_CHARS_MIN: usize = 7;
const META_TABLES: &[&[Setting]] = &[PRIMITIVE_META, CLONE_META, OTHER_META];

/// A setting that the cluster would ignore, or read differently than its author meant.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Misread {
    /// The id of the resource, the name of the node, or `crm_config`, `rsc_defaults` or `op_defaults`.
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
    let mut search = Search { cib, found: Vec::new() };
    for (section, sets, place, tables) in [
        ("crm_config", "cluster_property_set", "the cluster properties", &[PROPERTIES][..]),
        ("rsc_defaults", "meta_attributes", "the resource defaults", META_TABLES),
        ("op_defaults", "meta_attributes", "the operation defaults", &[OPERATION][..]),
    ] {
        if let Some(element) = cib.section(section) {
            search.check_sets(element, sets, &Owner { id: section, place: &|| place.to_owned(), tables });
        }
    }
    cib.nodes().into_iter().flat_map(|nodes| cib.children(nodes)).for_each(|node| search.check_node(node));
    for element in cib.resources().into_iter().flat_map(|section| cib.descendants(section)) {
        if matches!(cib.name(element), "primitive" | "template" | "group" | "clone" | "master" | "bundle") {
            search.check_resource(element);
        }
    }
    search.found
}

/// Finds those settings of `new` that `old` does not have.
pub fn since(old: &Cib, new: &Cib) -> Vec<Misread> {
    let mut found = all(new);
    if !found.is_empty() {
        let known: HashSet<Misread> = all(old).into_iter().collect();
        found.retain(|misread| !known.contains(misread));
    }
    found
}

/// The object whose settings are checked, with the tables of the names that it may have.
struct Owner<'a> {
    id: &'a str,
    /// Describes the owner for a message.
    place: &'a dyn Fn() -> String,
    tables: &'a [&'a [Setting]],
}

struct Search<'a> {
    cib: &'a Cib,
    found: Vec<Misread>,
}

impl Search<'_> {
    fn check_resource(&mut self, resource: Element) {
        let cib = self.cib;
        let id = cib.attr(resource, "id").unwrap_or_default();
        let place = || format!("'{}'", id.escape_debug());
        self.check_sets(resource, "meta_attributes", &Owner { id, place: &place, tables: META_TABLES });
        if cib.attr(resource, "class") == Some("stonith") {
            let owner = Owner { id, place: &place, tables: &[FENCING] };
            // Misspelt `pcmk_*` names are found by `unsupported`.
            self.visit_pairs(resource, "instance_attributes", |search, name, value| {
                _ = search.check_value(&owner, name, value)
            });
        }
        for op in cib.children_named(resource, "operations").flat_map(|all| cib.children_named(all, "op")) {
            let place = || {
                format!(
                    "the {} operation of {}",
                    cib.attr(op, "name").unwrap_or_default().escape_debug(),
                    place()
                )
            };
            let owner = Owner { id, place: &place, tables: &[OPERATION] };
            cib.attrs(op).for_each(|(name, value)| _ = self.check_value(&owner, name, value));
            self.check_sets(op, "meta_attributes", &owner);
        }
    }

    fn check_node(&mut self, node: Element) {
        let id = self.cib.attr(node, "uname").unwrap_or_default();
        let owner = Owner { id, place: &|| format!("node '{}'", id.escape_debug()), tables: &[] };
        self.visit_pairs(node, "instance_attributes", |search, name, value| {
            if matches!(name, "standby" | "maintenance") {
                search.check_type(&owner, "boolean", name, value);
            }
        });
    }

    fn visit_pairs(&mut self, parent: Element, kind: &str, mut visit: impl FnMut(&mut Self, &str, &str)) {
        let cib = self.cib;
        for set in cib.children_named(parent, kind) {
            nvpair::values_of(cib, set, &mut |name, value| visit(self, name, value));
        }
    }

    fn check_sets(&mut self, parent: Element, kind: &str, owner: &Owner<'_>) {
        self.visit_pairs(parent, kind, |search, name, value| {
            if !search.check_value(owner, name, value)
                && let Some(meant) = nearest_known_name(name, owner.tables)
            {
                let text = format!(
                    "'{}' in {} has no effect; did you mean '{meant}'?",
                    shorten_and_quote(name),
                    (owner.place)()
                );
                search.found.push(Misread { owner: owner.id.to_owned(), name: name.to_owned(), text });
            }
        });
    }

    /// Checks a value, and returns whether its name is known.
    fn check_value(&mut self, owner: &Owner<'_>, name: &str, value: &str) -> bool {
        let setting =
            owner.tables.iter().copied().flatten().find(|row| row.names().any(|known| known == name));
        setting.inspect(|setting| self.check_type(owner, setting.kind, name, value)).is_some()
    }

    fn check_type(&mut self, owner: &Owner<'_>, kind: &str, name: &str, value: &str) {
        if let Some(problem) = problem(kind, name, value) {
            let text = format!("{name}={} in {} {problem}", shorten_and_quote(value), (owner.place)());
            self.found.push(Misread { owner: owner.id.to_owned(), name: name.to_owned(), text });
        }
    }
}

fn shorten_and_quote(text: &str) -> String {
    let cut: String = text.chars().take(SHOWN_CHARS_MAX).collect();
    let shown = format!("{}{}", cut.escape_debug(), if cut.len() < text.len() { "..." } else { "" });
    if shown.is_empty() || shown.contains(' ') { format!("\"{shown}\"") } else { shown }
}

/// If the value does not fit its type, returns the end of the sentence that says so.
fn problem(kind: &str, name: &str, value: &str) -> Option<String> {
    let unreadable = |advice: &str| Some(format!("cannot be read; use {advice}"));
    let is_boolean_or_word = kind == "boolean" || kind.starts_with("select:");
    if (value.is_empty() && !is_boolean_or_word) || value.eq_ignore_ascii_case("default") {
        return None;
    }
    match kind {
        "boolean" if boolean::parse(value).is_none() => unreadable("true or false"),
        "score" => score_problem(value),
        // A negative value means that the wait is computed from the watchdog's timeout.
        "timeout" if name.ends_with("watchdog-timeout") => {
            time_problem(value.strip_prefix('-').unwrap_or(value))
        }
        "timeout" if matches!(name, "timeout" | "start-delay") && value.starts_with('P') => {
            Some("is ignored by Pacemaker; use a time such as 30s".to_owned())
        }
        "duration" | "time" | "timeout" => time_problem(value),
        "integer" | "nonnegative_integer" | "port" if !is_integer(value, kind == "integer") => {
            unreadable("a whole number")
        }
        _ => {
            let words = kind.strip_prefix("select:")?;
            let is_known =
                words.split(',').any(|word| word.eq_ignore_ascii_case(value)) || is_legacy_value(name, value);
            if is_known { None } else { unreadable(&format!("one of {}", words.replace(',', ", "))) }
        }
    }
}

fn is_integer(value: &str, may_be_negative: bool) -> bool {
    value.trim().parse::<i64>().is_ok_and(|number| may_be_negative || number >= 0)
}

/// Whether this is a legacy value that the cluster reads but that commands do not offer.
fn is_legacy_value(name: &str, value: &str) -> bool {
    match name {
        "target-role" | "role" => Role::parse(value).is_some_and(|role| role != Role::Unknown),
        "on-fail" => matches!(value, "nothing" | "migrate"),
        "stonith-action" | "fencing-action" => value == "poweroff",
        "fence-reaction" | "fencing-reaction" => value == "suicide",
        _ => false,
    }
}

fn score_problem(value: &str) -> Option<String> {
    const ADVICE: &str = "use a whole number, INFINITY or -INFINITY";
    let is_number = value.contains(|c: char| c.is_ascii_digit());
    let is_colour = ["red", "yellow", "green"].iter().any(|colour| colour.eq_ignore_ascii_case(value));
    match (Score::parse(value), Score::read(value)) {
        _ if is_colour => None,
        (Some(_), _) if is_number || matches!(value, "INFINITY" | "+INFINITY" | "-INFINITY") => None,
        (Some(score), _) => Some(format!("is 0 for Pacemaker; write {score}")),
        (None, Some(score)) => Some(format!("is read as {score}; {ADVICE}")),
        (None, None) => Some(format!("cannot be read; {ADVICE}")),
    }
}

fn time_problem(value: &str) -> Option<String> {
    const ADVICE: &str = "use a whole number with ms, s, min or h";
    if let Some(calendar) =
        duration::iso(value).filter(|parts| (parts.years, parts.months, parts.days) != (0, 0, 0))
    {
        let seconds = calendar.approximate_seconds();
        return Some(match calendar.months {
            0 => format!("is {seconds}s, but not for Pacemaker, which drops a day; {ADVICE}"),
            _ => format!("is {seconds}s, because an M before the T means months; {ADVICE}"),
        });
    }
    match (duration::parse_exact_ms(value), duration::parse_ms(value)) {
        (Some(_), _) => None,
        (None, Some(ms)) if ms.is_multiple_of(1000) => Some(format!("is read as {}s; {ADVICE}", ms / 1000)),
        (None, Some(ms)) => Some(format!("is read as {ms}ms; {ADVICE}")),
        (None, None) => Some(format!("cannot be read; {ADVICE}")),
    }
}

/// The known name that differs only by case, by `_` for `-`, by up to two typos, or by a missing first word.
fn nearest_known_name(name: &str, tables: &[&[Setting]]) -> Option<&'static str> {
    let name = name.trim().to_ascii_lowercase().replace('_', "-");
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
mod tests {
    use super::*;

    fn with_meta(name: &str, value: &str) -> Cib {
        Cib::parse(&format!(
            "<cib><configuration><resources><primitive id='a'><meta_attributes><nvpair name='{name}' value='{value}'/>\
             </meta_attributes></primitive></resources></configuration></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn values_and_names_that_would_be_misread_are_named() {
        for (name, value, expected) in [
            ("target-role", "Stoped", "target-role=Stoped in 'a' cannot be read; use one of Stopped,"),
            ("migration-threshold", "three", "migration-threshold=three in 'a' cannot be read"),
            ("resource-stickiness", "1,000", "resource-stickiness=1,000 in 'a' is read as 1;"),
            ("resource-stickiness", "infinity", "resource-stickiness=infinity in 'a' is 0 for Pacemaker"),
            ("failure-timeout", "1.5min", "failure-timeout=1.5min in 'a' is read as 60s;"),
            ("failure-timeout", "P1DT1S", "failure-timeout=P1DT1S in 'a' is 86401s, but not for Pacemaker"),
            ("failure-timeout", "P5M", "failure-timeout=P5M in 'a' is 12960000s, because an M"),
            ("is-managed", "", "is-managed=\"\" in 'a' cannot be read"),
            ("promoteable", "true", "'promoteable' in 'a' has no effect; did you mean 'promotable'?"),
            ("Target_Role", "Stopped", "'Target_Role' in 'a' has no effect; did you mean 'target-role'?"),
            ("stickiness", "5", "'stickiness' in 'a' has no effect; did you mean 'resource-stickiness'?"),
        ] {
            let cib = with_meta(name, value);
            let found = all(&cib);
            assert!(found.len() == 1 && found[0].text.starts_with(expected), "{found:?}");
            assert_eq!((since(&Cib::empty(), &cib), since(&cib, &cib)), (found, Vec::new()));
        }
    }

    #[test]
    fn valid_spellings_and_the_sites_own_names_pass() {
        for (name, value) in [
            ("target-role", "master"),
            ("failure-timeout", "5minutes"),
            ("failure-timeout", "PT25H"),
            ("priority", "-INFINITY"),
            ("owner", "x"),
        ] {
            assert_eq!(all(&with_meta(name, value)), []);
        }
        for setting in [PROPERTIES, FENCING, OPERATION].iter().chain(META_TABLES).copied().flatten() {
            let default = setting.default.and_then(|default| problem(setting.kind, setting.name, default));
            assert_eq!(default, None, "{}", setting.name);
        }
    }

    #[test]
    fn defaults_operations_devices_and_nodes_are_checked() {
        let cib = Cib::parse(
            "<cib><configuration><crm_config><cluster_property_set><nvpair name='stonith-enabled' value='flase'/>\
             </cluster_property_set></crm_config><nodes><node uname='n1'><instance_attributes>\
             <nvpair name='standby' value='ture'/></instance_attributes></node></nodes><resources>\
             <primitive id='f' class='stonith'><instance_attributes><nvpair name='pcmk_delay_max' value='x'/>\
             </instance_attributes><operations><op name='monitor' interval='1d'/></operations></primitive></resources>\
             <op_defaults><meta_attributes><nvpair name='timout' value='5'/></meta_attributes></op_defaults>\
             </configuration></cib>",
        );
        let names: Vec<String> = all(&cib.unwrap()).into_iter().map(|found| found.name).collect();
        assert_eq!(names, ["stonith-enabled", "timout", "standby", "pcmk_delay_max", "interval"]);
    }
}
