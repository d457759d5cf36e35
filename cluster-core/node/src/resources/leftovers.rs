//! Decides whether a stop also kills the processes that a systemd unit leaves behind.

use super::primitives;
use super::settings::{meta, parents};
use crate::Cib;
use crate::fencing::devices;
use rhapsody_cib::boolean;

/// The meta attribute that spares them.
pub const KILL_LEFTOVERS: &str = "kill-leftovers";

/// Whether resources have this unit, and none of them is cloned or spares it. The settings of a deleted resource are
/// not known, so its unit is spared. So is one whose setting cannot be read.
pub fn kills_leftovers(cib: &Cib, unit: &str, now: i64) -> bool {
    let mut users = primitives(cib)
        .map(|(_, primitive)| primitive)
        .filter(|primitive| {
            let attr = |name| cib.attr(devices::kind(cib, *primitive), name).unwrap_or_default();
            matches!(attr("class"), "systemd" | "service")
                && attr("type").trim_end_matches(".service") == unit.trim_end_matches(".service")
        })
        .peekable();
    users.peek().is_some()
        && users.all(|primitive| {
            parents(cib, primitive).all(|parent| cib.name(parent) == "group")
                && meta(cib, primitive, KILL_LEFTOVERS, now)
                    .is_none_or(|it| boolean::parse(&it) == Some(true))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_uncloned_unit_without_the_attribute_loses_its_leftovers() {
        let unit = "<primitive id='a' class='systemd' type='web'/>";
        let spares =
            "<meta_attributes id='m'><nvpair id='n' name='kill-leftovers' value='no'/></meta_attributes>";
        for (resources, expected) in [
            (unit.to_owned(), true),
            (format!("<group id='g'>{unit}</group>"), true),
            (
                "<template id='t' class='service' type='web'/><primitive id='a' template='t'/>".to_owned(),
                true,
            ),
            (format!("<group id='g'>{spares}{unit}</group>"), false),
            (format!("<clone id='c'><group id='g'>{unit}</group></clone>"), false),
            (String::new(), false),
        ] {
            let xml = format!("<cib><configuration><resources>{resources}</resources></configuration></cib>");
            assert_eq!(
                kills_leftovers(&Cib::parse(&xml).unwrap(), "web.service", 0),
                expected,
                "{resources}"
            );
        }
    }
}
