//! Predicts the effects of a CIB, for commands that check before they act: which resources would be affected, and
//! where everything would run afterwards.

use crate::simulation::Text;
use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Request, simulate};
use rhapsody_scheduler::{Options, schedule_document};
use rhapsody_transition::{ActionKind, Transition};
use rhapsody_xml::Document;
use std::collections::BTreeMap;

/// The number of planned actions of each kind on one resource.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Touch {
    pub starts: u32,
    pub stops: u32,
    pub promotes: u32,
    pub demotes: u32,
    /// Live migrations.
    pub moves: u32,
}

impl Touch {
    /// Whether fewer instances would be running or promoted afterwards.
    pub fn loses(self) -> bool {
        // A live migration includes a stop on its source, and a promoted instance is demoted before it stops.
        let loses_instance = self.stops > self.starts + self.moves;
        let loses_promotion = self.demotes > self.promotes + self.stops;
        loses_instance || loses_promotion
    }
}

/// The predicted result of the transition for a CIB.
#[derive(Debug, Clone)]
pub struct Effects {
    /// The resources that would be started, stopped, promoted, demoted or migrated.
    /// Keyed by the resource's id, without an instance number.
    pub touched: BTreeMap<String, Touch>,
    /// Status before, actions, status after, as `simulate` prints them.
    pub text: String,
    /// The upgraded CIB after all actions have completed.
    pub after: Document,
}

/// Computes the transition for a CIB and simulates it on a copy. `now` is in seconds since 1970.
pub fn of(cib: &Document, now: i64) -> Result<Effects, String> {
    let outcome = schedule_document(cib, &Options { now, ..Options::default() });
    let request = Request { now, plan: true, simulate: true, ..Request::default() };
    let mut text = Text::default();
    let simulated = simulate(cib, &request, &mut text)?;
    let after = simulated.document.ok_or("the simulation gave no CIB")?;
    Ok(Effects { touched: count_actions(&outcome.transition), text: text.text, after })
}

/// Counts the actions by resource. Resources with only monitors or notifications are left out.
fn count_actions(transition: &Transition) -> BTreeMap<String, Touch> {
    let mut by_resource: BTreeMap<String, Touch> = BTreeMap::new();
    for action in transition.actions.iter().filter(|action| action.kind == ActionKind::Resource) {
        let Some(resource) = &action.resource else { continue };
        let touch = by_resource.entry(resource.id.clone()).or_default();
        match action.task.as_str() {
            "start" => touch.starts += 1,
            "stop" => touch.stops += 1,
            "promote" => touch.promotes += 1,
            "demote" => touch.demotes += 1,
            "migrate_from" => touch.moves += 1,
            _ => {}
        }
    }
    by_resource.retain(|_, touch| *touch != Touch::default());
    by_resource
}

/// A copy of the CIB in which every `resource-stickiness` is 0.
pub fn without_stickiness(cib: &Document) -> Document {
    // An older schema has the default in a cluster property.
    let mut copy = Cib::upgraded_copy(cib).unwrap_or_else(|| cib.clone());
    let pairs: Vec<_> = copy
        .descendants(copy.root())
        .filter(|&element| copy.name(element) == "nvpair")
        .filter(|&pair| copy.attr(pair, "name") == Some("resource-stickiness"))
        .collect();
    for pair in pairs {
        copy.set_attr(pair, "value", "0");
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::*;

    const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";
    const ONLINE: &str = "in_ccm='true' crmd='online' join='member' expected='member'";
    /// The digest of an operation without parameters.
    const EMPTY_DIGEST: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

    /// The history of a resource that was started.
    fn started(id: &str, call_id: u32) -> String {
        format!(
            "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_start_0'
               operation='start' interval='0' call-id='{call_id}' rc-code='0' op-status='0'
               transition-key='{call_id}:1:0:u' transition-magic='0:0;{call_id}:1:0:u'
               op-digest='{EMPTY_DIGEST}'/></lrm_resource>"
        )
    }

    /// The history of a resource that a probe found stopped.
    fn probed(id: &str, call_id: u32) -> String {
        format!(
            "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_monitor_0'
               operation='monitor' interval='0' call-id='{call_id}' rc-code='7' op-status='0'
               transition-key='{call_id}:1:7:u' transition-magic='0:7;{call_id}:1:7:u'/></lrm_resource>"
        )
    }

    /// Two nodes. The sticky resource `a` runs on n1, and `b` is colocated with it.
    fn cib(constraints: &str) -> Document {
        let on_n1 = [started("a", 1), started("b", 2)].concat();
        let on_n2 = [probed("a", 3), probed("b", 4)].concat();
        let xml = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0'
                  admin_epoch='0' have-quorum='1' dc-uuid='1'>
              <configuration>
                <crm_config><cluster_property_set id='options'>
                  <nvpair id='fencing' name='stonith-enabled' value='false'/>
                </cluster_property_set></crm_config>
                <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
                <resources>
                  <primitive id='a' {AGENT}><meta_attributes id='a-meta'>
                    <nvpair id='a-stickiness' name='resource-stickiness' value='1000'/>
                  </meta_attributes></primitive>
                  <primitive id='b' {AGENT}/>
                </resources>
                <constraints>
                  <rsc_colocation id='b-with-a' rsc='b' with-rsc='a' score='INFINITY'/>{constraints}
                </constraints>
              </configuration>
              <status>
                <node_state id='1' uname='n1' {ONLINE}>
                  <lrm id='1'><lrm_resources>{on_n1}</lrm_resources></lrm>
                </node_state>
                <node_state id='2' uname='n2' {ONLINE}>
                  <lrm id='2'><lrm_resources>{on_n2}</lrm_resources></lrm>
                </node_state>
              </status>
            </cib>"
        );
        Document::parse(&xml).unwrap()
    }

    fn effects(cib: &Document) -> Effects {
        of(cib, 0).unwrap()
    }

    #[test]
    fn a_stable_cluster_has_no_effects() {
        assert!(effects(&cib("")).touched.is_empty());
    }

    #[test]
    fn colocated_resources_move_together() {
        let moved = effects(&cib("<rsc_location id='l' rsc='a' node='n1' score='-INFINITY'/>"));
        let one_move = Touch { starts: 1, stops: 1, ..Touch::default() };
        assert_eq!(moved.touched, BTreeMap::from([("a".to_owned(), one_move), ("b".to_owned(), one_move)]));
        assert!(!one_move.loses());
        // After the transition, nothing is left to do.
        assert!(effects(&moved.after).touched.is_empty());
    }

    #[test]
    fn stickiness_can_be_ignored() {
        let prefers_n2 = cib("<rsc_location id='l' rsc='a' node='n2' score='10'/>");
        assert!(effects(&prefers_n2).touched.is_empty());
        assert_eq!(effects(&without_stickiness(&prefers_n2)).touched.len(), 2);
    }

    #[test]
    fn a_stop_without_a_start_counts_as_a_loss() {
        let mut disabled = cib("");
        let pair = disabled.by_id("a-stickiness").unwrap();
        disabled.set_attr(pair, "name", "target-role");
        disabled.set_attr(pair, "value", "Stopped");
        let stopped = effects(&disabled);
        assert!(stopped.touched["a"].loses() && stopped.touched["b"].loses());
    }
}
