//! Keeps a resource stopped or unmanaged when it leaves the group or the clone that has made it so.

use super::tree;
use crate::nvset;
use crate::work::Work;
use rhapsody_cib::{boolean, ties};
use rhapsody_reports::messages;
use rhapsody_xml::Element;

const META: &str = "meta_attributes";

/// The attribute, whether a value holds the resource back, and the command that undoes that.
type Restraint = (&'static str, fn(&str) -> bool, fn(&str) -> String);

const RESTRAINTS: [Restraint; 3] = [
    ("target-role", |value| value.eq_ignore_ascii_case("Stopped"), |id| format!("resource enable {id}")),
    ("maintenance", boolean::is_true, |id| format!("resource meta {id} maintenance=")),
    ("is-managed", |value| !boolean::is_true(value), |id| format!("resource manage {id}")),
];

/// Call it before `resource` moves into `destination`. A file is left as pcs leaves it, because it starts nothing.
pub(super) fn pass_down(work: &mut Work<'_>, resource: Element, destination: Element) {
    if !work.env.live {
        return;
    }
    let lineage = ties::lineage(&work.cib, resource);
    let left = Vec::from_iter(lineage.take_while(|it| !work.cib.is_within(destination, *it)));
    for (name, restrains, undo) in RESTRAINTS {
        let innermost = left.iter().find_map(|&it| Some((it, nvset::value(&work.cib, it, META, name)?)));
        let Some((owner, value)) = innermost.filter(|(owner, value)| *owner != resource && restrains(value))
        else {
            continue;
        };
        let (id, owner, value) =
            (tree::id(&work.cib, resource), tree::id(&work.cib, owner), value.to_owned());
        crate::guards::set_meta(&mut work.cib, resource, name, &value);
        work.reports.info(messages::meta_attribute_passed_down(
            &id,
            &owner,
            &format!("{name}={value}"),
            &undo(&id),
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Env;
    use rhapsody_agents_catalog::NoAgents;
    use rhapsody_cib::Cib;
    use serde_json::{Value, json};

    /// The clone `c` is in maintenance. Its group `g` is disabled, and has `a` and the enabled `b`.
    fn settings_after(command: &str, params: Value, live: bool) -> String {
        let meta = |id: &str, name: &str, value: &str| {
            format!(
                "<meta_attributes id='{id}-m'><nvpair id='{id}-p' name='{name}' value='{value}'/></meta_attributes>"
            )
        };
        let [c, g, b] = [
            meta("c", "maintenance", "true"),
            meta("g", "target-role", "Stopped"),
            meta("b", "target-role", "Started"),
        ];
        let agent = "class='systemd' type='x'";
        let mut cib = Cib::parse(&format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>\
             <nodes/><resources><clone id='c'><group id='g'><primitive id='a' {agent}/><primitive id='b' {agent}>{b}\
             </primitive>{g}</group>{c}</clone></resources><constraints/></configuration><status/></cib>"
        ))
        .unwrap();
        let outcome = crate::run(
            command,
            params,
            &mut cib,
            &Env { agents: &NoAgents, now: 0, live, nodes: Vec::new() },
        );
        assert!(outcome.done, "{:?}", outcome.reports);
        let settings = |id: &str| {
            let resource = tree::find(&cib, id).unwrap();
            let values = ["target-role", "maintenance"].map(|name| nvset::value(&cib, resource, META, name));
            format!("{id}:{}", Vec::from_iter(values.into_iter().flatten()).join(","))
        };
        ["g", "a", "b"].map(settings).join(" ")
    }

    #[test]
    fn a_resource_keeps_what_has_held_it_back_only_on_a_live_cluster() {
        let ungroup =
            |id| (crate::table::RESOURCE_UNGROUP.name, json!({"group_id": "g", "resource_ids": [id]}));
        let unclone = (crate::table::RESOURCE_UNCLONE.name, json!({"resource_id": "c"}));
        let regroup =
            (crate::table::RESOURCE_GROUP_ADD.name, json!({"group_id": "h", "resource_id_list": ["a"]}));
        for ((command, params), live, expected) in [
            (ungroup("a"), true, "g:Stopped a:Stopped,true b:Started"),
            (ungroup("b"), true, "g:Stopped a: b:Started,true"),
            (regroup, true, "g:Stopped a:Stopped,true b:Started"),
            (unclone, true, "g:Stopped,true a: b:Started"),
            (ungroup("a"), false, "g:Stopped a: b:Started"),
        ] {
            assert_eq!(settings_after(command, params, live), expected, "{command}");
        }
    }
}
