//! Warnings about the time zone of rules.

use rhapsody_cib::rules::dialect::{self, Member};
use rhapsody_cib::{Cib, time};
use rhapsody_reports::conditions::{Condition, Kind, by_value};

pub(crate) fn warnings(cib: &Cib) -> Vec<Condition> {
    let members = dialect::members(cib);
    let zone = members.iter().find_map(|member| member.zone);
    let texts = zone.map(|zone| zone_problems(&members, zone)).unwrap_or_default();
    texts.into_iter().map(|text| Kind::SettingMisread.says(text)).collect()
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

    /// The warnings for members with these zones.
    fn texts(zones: [&str; 2]) -> Vec<String> {
        let states = zones.iter().zip(1..).map(|(zone, number)| {
            format!(
                "<node_state uname='n{number}' crmd='online'><transient_attributes><instance_attributes>
                   <nvpair name='#program' value='0.9.0-rhapsody'/><nvpair name='{}' value='{zone}'/>
                 </instance_attributes></transient_attributes></node_state>",
                if zone.is_empty() { "other" } else { dialect::ZONE_ATTRIBUTE }
            )
        });
        let xml = format!("<cib><configuration/><status>{}</status></cib>", String::from_iter(states));
        warnings(&Cib::parse(&xml).unwrap()).iter().map(Condition::sentence).collect()
    }

    #[test]
    fn a_zone_is_named_only_if_it_is_unknown_or_not_shared() {
        const ZONE: &str = "ODD-3:07";
        assert!(texts([ZONE; 2]).is_empty() && texts([""; 2]).is_empty());
        for (zones, expected) in [
            (["", ZONE], "Rules use TZ=ODD-3:07, but there is no TZ on n1"),
            (["Asia/Tokio"; 2], "TZ=Asia/Tokio names no time zone"),
        ] {
            let texts = texts(zones);
            assert!(texts.len() == 1 && texts[0].contains(expected), "{texts:?}");
        }
    }
}
