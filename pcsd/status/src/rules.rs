//! Warnings about the time zone of rules, and about rules that an unfinished upgrade will change.

use rhapsody_cib::rules::dialect::{self, Dialect, Member};
use rhapsody_cib::{Cib, rules, time};
use rhapsody_reports::conditions::{Condition, Kind, by_value};

/// The limit of changed rules that get a warning of their own.
const CHANGED_MAX: usize = 10;

pub(crate) fn warnings(cib: &Cib, now: i64) -> Vec<Condition> {
    let members = dialect::members(cib);
    let zone = members.iter().find_map(|member| member.zone);
    let texts = match Dialect::of_members(&members) {
        None => Vec::new(),
        Some(current) if current == Dialect::FORMER => pending_changes(cib, zone, now),
        Some(_) => zone.map(|zone| zone_problems(&members, zone)).unwrap_or_default(),
    };
    texts.into_iter().map(|text| Kind::SettingMisread.says(text)).collect()
}

fn pending_changes(cib: &Cib, zone: Option<&str>, now: i64) -> Vec<String> {
    let changes = rules::changed_by_upgrade(cib, zone, now);
    let named = changes.iter().take(CHANGED_MAX);
    let mut texts = Vec::from_iter(named.map(|change| format!("Once all members have 0.9.0, {change}")));
    if let Some(remaining @ 1..) = changes.len().checked_sub(CHANGED_MAX) {
        texts.push(format!(
            "The upgrade changes {remaining} more rules; 'rhapsody-core check-upgrade' lists all"
        ));
    }
    texts
}

fn zone_problems(members: &[Member<'_>], zone: &str) -> Vec<String> {
    const REPAIR: &str = "in Pacemaker's file of variables, and restart the cluster there";
    let mut texts = Vec::new();
    let shown = zone.escape_debug();
    if time::named_zone(zone).is_none() {
        texts.push(format!(
            "TZ={shown} names no time zone, so rules use UTC; correct it on each node {REPAIR}"
        ));
    }
    let others = members.iter().filter(|member| member.zone != Some(zone));
    for (other, names) in by_value(others.map(|member| (member.name, member.zone.unwrap_or_default()))) {
        let other =
            if other.is_empty() { "no TZ".to_owned() } else { format!("TZ={}", other.escape_debug()) };
        texts.push(format!(
            "Rules use TZ={shown}, but there is {other} on {}, so their times can shift when a node leaves; \
             set the same TZ {REPAIR}",
            names.join(", ")
        ));
    }
    texts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The warnings for members with these versions and zones, beside a ban during certain hours.
    fn texts(members: &[(&str, &str)]) -> Vec<String> {
        let states = members.iter().zip(1..).map(|((version, zone), number)| {
            format!(
                "<node_state uname='n{number}' crmd='online'><transient_attributes><instance_attributes>
                   <nvpair name='#program' value='{version}-rhapsody'/><nvpair name='{}' value='{zone}'/>
                 </instance_attributes></transient_attributes></node_state>",
                if zone.is_empty() { "other" } else { dialect::ZONE_ATTRIBUTE }
            )
        });
        let xml = format!(
            "<cib><configuration><constraints><rsc_location id='ban'><rule id='r'>
               <date_expression operation='date_spec'><date_spec hours='9'/></date_expression>
             </rule></rsc_location></constraints></configuration><status>{}</status></cib>",
            String::from_iter(states)
        );
        warnings(&Cib::parse(&xml).unwrap(), 0).iter().map(Condition::sentence).collect()
    }

    #[test]
    fn a_zone_is_named_only_if_it_is_pending_unknown_or_not_shared() {
        const ZONE: &str = "ODD-3:07";
        assert!(texts(&[("0.9.0", ZONE), ("0.9.0", ZONE)]).is_empty());
        assert!(texts(&[("0.9.0", ""), ("0.8.0", "")]).is_empty());
        for (members, expected) in [
            ([("0.9.0", ZONE), ("0.8.0", "")], "rule 'r' of 'ban' will use the time zone TZ=ODD-3:07"),
            ([("0.9.0", ""), ("0.9.0", ZONE)], "Rules use TZ=ODD-3:07, but there is no TZ on n1"),
            ([("0.9.0", "Asia/Tokio"); 2], "TZ=Asia/Tokio names no time zone"),
        ] {
            let texts = texts(&members);
            assert!(texts.len() == 1 && texts[0].contains(expected), "{texts:?}");
        }
    }
}
