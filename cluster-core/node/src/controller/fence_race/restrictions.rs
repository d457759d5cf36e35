//! Recognises the changes that only stop resources or leave them alone: disable, unmanage, ban and standby.

use crate::Cib;
use crate::replica::records::edit::{self, Edit};
use rhapsody_cib::{Element, Score, boolean, constraints};

/// Whether `after` differs from `before` in nothing but such changes.
pub(super) fn only_restricts(before: &Cib, after: &Cib) -> bool {
    let (mut before, mut after) = (before.clone(), after.clone());
    [&mut before, &mut after].into_iter().for_each(drop_bookkeeping);
    let (old_bans, new_bans) = (take_bans(&mut before), take_bans(&mut after));
    let (old_monitors, new_monitors) =
        (take_disabled_monitors(&mut before), take_disabled_monitors(&mut after));
    let is_unchanged = before.compact(before.root()) == after.compact(after.root());
    old_bans.iter().all(|ban| new_bans.contains(ban))
        && old_monitors.iter().all(|monitor| new_monitors.contains(monitor))
        && (is_unchanged || edit::between(before, after).is_some_and(|edits| edits.iter().all(restricts)))
}

/// Removes the root's attributes that are no settings. A patch brings them from the client's copy, where the DC and the
/// quorum are those of this moment.
fn drop_bookkeeping(cib: &mut Cib) {
    let root = cib.root();
    let names = cib.attrs(root).map(|(name, _)| name.to_owned());
    let names: Vec<String> =
        names.filter(|name| !matches!(name.as_str(), "admin_epoch" | "validate-with")).collect();
    names.iter().for_each(|name| _ = cib.remove_attr(root, name));
}

fn restricts(edit: &Edit) -> bool {
    let Some(value) = edit.value() else { return false };
    match edit.key.name.as_str() {
        "target-role" => edit.key.is_meta_attribute() && value.eq_ignore_ascii_case("Stopped"),
        "is-managed" => edit.key.is_meta_attribute() && boolean::parse(value) == Some(false),
        "standby" => edit.key.is_node_attribute() && boolean::parse(value) == Some(true),
        _ => false,
    }
}

/// Removes the location constraints that only forbid nodes, and returns their XML. One with `resource-discovery` is left,
/// because it could hide a running resource.
fn take_bans(cib: &mut Cib) -> Vec<String> {
    let forbids = |score: Option<&str>| score.and_then(Score::parse) == Some(Score::MINUS_INFINITY);
    let is_ban = |location: &constraints::Location| {
        let mut scores = location.rules().map(|rule| cib.attr(rule, "score")).peekable();
        let has_only_bans =
            if scores.peek().is_some() { scores.all(forbids) } else { forbids(location.score()) };
        has_only_bans && location.discovery().text().is_none()
    };
    let bans: Vec<Element> =
        constraints::locations(cib).filter(is_ban).map(|location| location.element()).collect();
    let texts = bans.iter().map(|ban| cib.compact(*ban)).collect();
    bans.into_iter().for_each(|ban| cib.remove(ban));
    texts
}

/// Removes `enabled` from all monitors, and returns the ids of those that it had disabled.
fn take_disabled_monitors(cib: &mut Cib) -> Vec<String> {
    let is_monitor = |op: &Element| cib.name(*op) == "op" && cib.attr(*op, "name") == Some("monitor");
    let monitors: Vec<Element> = cib.descendants(cib.root()).filter(is_monitor).collect();
    let is_disabled = |op: &&Element| cib.attr(**op, "enabled").and_then(boolean::parse) == Some(false);
    let ids =
        monitors.iter().filter(is_disabled).filter_map(|op| Some(cib.attr(*op, "id")?.to_owned())).collect();
    monitors.into_iter().for_each(|op| _ = cib.remove_attr(op, "enabled"));
    ids
}

#[cfg(test)]
mod tests {
    use super::*;

    const BAN: &str = "<rsc_location id='ban' rsc='r' node='n1' score='-INFINITY'/>";

    /// The parts are the node's attributes, the resource's meta attributes, its monitor's options, and the constraints.
    fn cib([node, meta, monitor, constraints]: [&str; 4]) -> Cib {
        let set = |element: &str, pair: &str| match pair.split_once('=') {
            Some((name, value)) => {
                format!(
                    "<{element} id='{element}'><nvpair id='{name}' name='{name}' value='{value}'/></{element}>"
                )
            }
            None => String::new(),
        };
        let (node, meta) = (set("instance_attributes", node), set("meta_attributes", meta));
        let xml = format!(
            "<cib admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes><node id='1' uname='n1'>{node}</node></nodes><resources>\
             <primitive id='r'>{meta}<operations><op id='m' name='monitor' {monitor}/></operations></primitive>\
             </resources><constraints>{constraints}</constraints></configuration></cib>"
        );
        Cib::parse(&xml).unwrap()
    }

    #[test]
    fn each_restriction_counts_and_its_removal_does_not() {
        let expiring = "<rsc_location id='ban' rsc='r'><rule id='rule' score='-INFINITY'/></rsc_location>";
        for parts in [
            ["standby=on", "", "", ""],
            ["", "target-role=Stopped", "", ""],
            ["", "is-managed=false", "enabled='false'", ""],
            ["", "", "enabled='false'", ""],
            ["", "", "", BAN],
            ["", "", "", expiring],
        ] {
            assert!(only_restricts(&cib([""; 4]), &cib(parts)), "{parts:?}");
            assert!(only_restricts(&cib(parts), &cib(parts)), "{parts:?}");
            assert!(!only_restricts(&cib(parts), &cib([""; 4])), "{parts:?}");
        }
    }

    #[test]
    fn the_older_form_of_a_promotable_clone_can_be_disabled() {
        let with_master = |meta: &str| {
            let master = format!("<master id='ms'>{meta}<primitive id='db'/></master></resources>");
            Cib::parse(&cib([""; 4]).to_xml().replace("</resources>", &master)).unwrap()
        };
        let meta =
            "<meta_attributes id='a'><nvpair id='b' name='target-role' value='Stopped'/></meta_attributes>";
        assert!(only_restricts(&with_master(""), &with_master(meta)));
    }

    #[test]
    fn a_new_dc_and_epoch_do_not_hide_a_restriction() {
        let mut after = cib(["standby=on", "", "", ""]);
        let root = after.root();
        after.set_attr(root, "dc-uuid", "2");
        after.set_attr(root, "epoch", "2");
        assert!(only_restricts(&cib([""; 4]), &after));
        after.set_attr(root, "admin_epoch", "1");
        assert!(!only_restricts(&cib([""; 4]), &after));
    }

    #[test]
    fn any_other_change_does_not_count_even_beside_a_restriction() {
        let hiding = BAN.replace("score", "resource-discovery='never' score");
        for parts in [
            ["standby=off", "", "", BAN],
            ["is-managed=false", "", "", ""],
            ["", "target-role=Started", "", BAN],
            ["", "priority=1", "", ""],
            ["", "is-managed=false", "interval='5s'", ""],
            ["", "", "", &BAN.replace("-INFINITY", "INFINITY")],
            ["", "", "", &BAN.replace("-INFINITY", "-100")],
            ["", "", "", &hiding],
        ] {
            assert!(!only_restricts(&cib([""; 4]), &cib(parts)), "{parts:?}");
        }
    }
}
