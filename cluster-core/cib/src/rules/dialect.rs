//! How a cluster reads its rules: in which time zone, and whether it tolerates malformed values.
//!
//! Each member of the embedded engine publishes its version and its zone as transient attributes. So the scheduler, a
//! prediction on another machine and the replay of a saved input all read a CIB alike.

use crate::{nvpair, time};
use jiff::tz::TimeZone;
use rhapsody_xml::{Document, Element};
use serde::{Deserialize, Serialize};
use std::sync::{PoisonError, RwLock};

/// The transient attribute with a member's version, such as `0.9.0-rhapsody`.
pub const PROGRAM_ATTRIBUTE: &str = "#program";
/// The transient attribute with the `TZ` that a member has found in Pacemaker's file of variables.
pub const ZONE_ATTRIBUTE: &str = "#time-zone";

type Source = Box<dyn Fn() -> Dialect + Send + Sync>;
static ASSUMED: RwLock<Option<Source>> = RwLock::new(None);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dialect {
    /// A value of `TZ`. Without one, the zone of this machine applies.
    pub zone: Option<String>,
    /// A condition with a malformed value fails, as in Pacemaker 3. Otherwise that value is skipped, as in Pacemaker 2.1.5.
    pub is_strict: bool,
}

/// A [`Dialect`] at one time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    /// The UTC offset in which `date_spec` counts hours and days, and in which times without an offset are read.
    pub utc_offset_s: i32,
    pub is_strict: bool,
}

/// What a member of the embedded engine has published.
#[derive(Debug, Clone, Copy)]
pub struct Member<'a> {
    pub name: &'a str,
    pub program: &'a str,
    pub zone: Option<&'a str>,
}

impl Dialect {
    /// The dialect of the cluster that the document describes.
    pub fn of(doc: &Document) -> Dialect {
        Dialect::of_members(&members(doc)).unwrap_or_else(|| {
            let assumed = Dialect::assumed();
            let is_pacemaker_3 = pacemaker_version(doc).is_some_and(|(major, _)| major >= 3);
            Dialect { is_strict: assumed.is_strict || is_pacemaker_3, ..assumed }
        })
    }

    /// The dialect of these members, if there are any. Any of them can become the DC, so the first zone counts for all.
    pub fn of_members(members: &[Member<'_>]) -> Option<Dialect> {
        let zone = members.iter().find_map(|member| member.zone).map(str::to_owned);
        (!members.is_empty()).then_some(Dialect { zone, is_strict: false })
    }

    /// Sets the dialect for the documents that list no such members: a configuration without its status, or the CIB
    /// of Pacemaker. It holds for the whole process, as its time zone does.
    pub fn assume(source: impl Fn() -> Dialect + Send + Sync + 'static) {
        *ASSUMED.write().unwrap_or_else(PoisonError::into_inner) = Some(Box::new(source));
    }

    /// See [`Dialect::assume`].
    pub fn assumed() -> Dialect {
        ASSUMED
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .as_ref()
            .map(|source| source())
            .unwrap_or_default()
    }

    /// As for Pacemaker, an unknown zone is UTC. The status names it.
    pub fn time_zone(&self) -> TimeZone {
        self.zone
            .as_deref()
            .map_or_else(time::local_zone, |name| time::named_zone(name).unwrap_or(TimeZone::UTC))
    }

    pub fn at(&self, now: i64) -> Reading {
        Reading { utc_offset_s: time::offset_s(&self.time_zone(), now), is_strict: self.is_strict }
    }
}

impl Reading {
    /// Parses a time of a rule or an operation into seconds since 1970.
    pub fn time(self, text: &str, now: i64) -> Option<i64> {
        let tolerated = || time::lenient::parse(text, now, self.utc_offset_s).filter(|_| !self.is_strict);
        time::parse(text, now, self.utc_offset_s).or_else(|| Some(tolerated()?.seconds))
    }
}

/// The online nodes that run the embedded engine, in the order of the status.
pub fn members(doc: &Document) -> Vec<Member<'_>> {
    let member = |state: Element| {
        let set = doc.child(doc.child(state, "transient_attributes")?, "instance_attributes")?;
        Some(Member {
            program: nvpair::get(doc, set, PROGRAM_ATTRIBUTE)?,
            name: doc.attr(state, "uname").unwrap_or_default(),
            zone: nvpair::get(doc, set, ZONE_ATTRIBUTE),
        })
    };
    let states = doc.child(doc.root(), "status").into_iter().flat_map(|status| doc.children(status));
    states.filter(|state| doc.attr(*state, "crmd") == Some("online")).filter_map(member).collect()
}

/// The version of the DC, if that runs Pacemaker.
pub(crate) fn pacemaker_version(doc: &Document) -> Option<(u32, u32)> {
    let section = doc.child(doc.child(doc.root(), "configuration")?, "crm_config")?;
    let version = nvpair::value(doc, section, "cluster_property_set", "dc-version")?;
    major_and_minor(version).filter(|_| !version.ends_with("-rhapsody"))
}

fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split(['.', '-']).map(|part| part.parse().ok());
    Some((numbers.next()??, numbers.next()??))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each node is `crmd`, its version and its zone.
    fn dialect(dc_version: &str, nodes: &[[&str; 3]]) -> Dialect {
        let state = |[crmd, program, zone]: &[&str; 3]| {
            let name = if zone.is_empty() { "other" } else { ZONE_ATTRIBUTE };
            format!(
                "<node_state crmd='{crmd}'><transient_attributes><instance_attributes>
                   <nvpair name='#program' value='{program}-rhapsody'/><nvpair name='{name}' value='{zone}'/>
                 </instance_attributes></transient_attributes></node_state>"
            )
        };
        let xml = format!(
            "<cib><configuration><crm_config><cluster_property_set><nvpair name='dc-version' value='{dc_version}'/>
             </cluster_property_set></crm_config></configuration><status>{}</status></cib>",
            String::from_iter(nodes.iter().map(state))
        );
        Dialect::of(&Document::parse(&xml).unwrap())
    }

    #[test]
    fn the_first_zone_of_an_online_member_counts() {
        let nodes = [["offline", "0.9.0", "EST5"], ["online", "0.10.0", ""], ["online", "0.9.0", "JST-9"]];
        let reading = dialect("0.9.0-rhapsody", &nodes).at(0);
        assert_eq!(reading, Reading { utc_offset_s: 9 * 3600, is_strict: false });
    }

    #[test]
    fn pacemaker_is_strict_from_version_3() {
        assert_eq!(["2.1.5-a3f44794f94", "3.0.0-1"].map(|it| dialect(it, &[]).is_strict), [false, true]);
    }
}
