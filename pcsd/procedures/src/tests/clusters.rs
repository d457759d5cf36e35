//! Simulated clusters of three nodes.

use super::{View, records};
use rhapsody_cib::Cib;
use rhapsody_readiness::{Site, outlook};

pub const WEB: &str = "<primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/>";
/// A promotable clone. Its longest monitor interval is 7 s.
pub const DB: &str = "<clone id='db-clone'><meta_attributes id='dm'>\
    <nvpair id='dp' name='promotable' value='true'/>\
    </meta_attributes><primitive id='db' class='ocf' provider='pacemaker' type='Stateful'><operations>\
    <op id='du' name='monitor' interval='7s'/><op id='dq' name='monitor' interval='5s' role='Promoted'/>\
    </operations></primitive></clone>";
pub const WEB_WITH_DB: &str =
    "<rsc_colocation id='c' rsc='web' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>";

/// The time of all tests, in 2026.
pub const NOW: i64 = 1_790_000_000;

pub fn site() -> Site {
    Site::new(NOW, None)
}

pub fn location(resource: &str, node: &str, score: &str) -> String {
    format!("<rsc_location id='{resource}-{node}' rsc='{resource}' node='{node}' score='{score}'/>")
}

/// Builds a settled cluster. The agent of `db` prefers n1, and so does `web` if nothing else decides.
pub fn cluster(resources: &str, constraints: &str) -> View {
    let mut cib = Cib::parse(&format!(
        "<cib validate-with='pacemaker-3.9' epoch='1' admin_epoch='0' num_updates='0'>\
         <configuration><crm_config>\
         <cluster_property_set id='options'><nvpair id='f' name='stonith-enabled' value='false'/>\
         </cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes>\
         <resources>{resources}</resources><constraints>{constraints}</constraints><rsc_defaults>\
         <meta_attributes id='d'><nvpair id='s' name='resource-stickiness' value='10'/></meta_attributes>\
         </rsc_defaults></configuration><status/></cib>"
    ))
    .unwrap();
    for (node, score) in [("n1", "1001"), ("n2", "1000"), ("n3", "990")] {
        records::set(&mut cib, node, "master-db", score);
    }
    View::new(outlook(&cib, &site()).cib, NOW)
}

/// The cluster right after an edit, before it has reacted.
pub fn edited(view: &View, edit: impl FnOnce(&mut Cib)) -> View {
    let mut cib = view.cib.clone();
    edit(&mut cib);
    View::new(cib, NOW)
}

/// The cluster after it has reacted to an edit.
pub fn settled(view: &View, edit: impl FnOnce(&mut Cib)) -> View {
    View::new(outlook(&edited(view, edit).cib, &site()).cib, NOW)
}

pub fn with_attribute(view: &View, node: &str, name: &str, value: &str) -> View {
    settled(view, |cib| records::set(cib, node, name, value))
}

pub fn offline(view: &View, node: &str) -> View {
    edited(view, |cib| {
        let state = cib.node_state(node).unwrap();
        for (name, value) in
            [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")]
        {
            cib.set_attr(state, name, value);
        }
    })
}

pub fn set_transient(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let state = cib.node_state(node).unwrap();
    let attributes =
        cib.child(state, "transient_attributes").unwrap_or_else(|| cib.append(state, "transient_attributes"));
    let block = rhapsody_cib::nvpair::block_mut(cib, attributes, "instance_attributes");
    rhapsody_cib::nvpair::set(cib, block, name, value);
}

pub fn set_property(cib: &mut Cib, name: &str, value: &str) {
    let set = rhapsody_cib::ids::find(cib, "options").unwrap();
    rhapsody_cib::nvpair::set(cib, set, name, value);
}

/// The settled cluster of the group `shop`, its check and `db`, in which these operations have failed for good.
pub fn failed_shop(meta: &str, constraints: &str, failures: &[(&str, &str)]) -> Cib {
    const AGENT: &str = "class='ocf' provider='heartbeat' type='Dummy'";
    let cib = Cib::parse(&format!(
        "<cib validate-with='pacemaker-3.9' epoch='1' admin_epoch='0' num_updates='0'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
         <primitive id='db' {AGENT}/><group id='shop'><meta_attributes id='m'>{meta}</meta_attributes>\
         <primitive id='address' {AGENT}/><primitive id='unit' {AGENT}/></group>\
         <primitive id='check' class='ocf' provider='rhapsody' type='ServiceCheck'>\
         <instance_attributes id='p'><nvpair id='p1' name='fail_open' value='true'/></instance_attributes>\
         <meta_attributes id='c'><nvpair id='c1' name='container' value='unit'/></meta_attributes></primitive>\
         </resources><constraints>{constraints}</constraints></configuration><status/></cib>"
    ));
    let site = Site::new(1_800_000_000, None);
    let mut cib = outlook(&cib.unwrap(), &site).cib;
    for (operation, node) in failures {
        let state = cib.node_state(node).unwrap();
        let attributes = cib
            .child(state, "transient_attributes")
            .unwrap_or_else(|| cib.append(state, "transient_attributes"));
        let block = rhapsody_cib::nvpair::block_mut(&mut cib, attributes, "instance_attributes");
        rhapsody_cib::nvpair::set(&mut cib, block, &format!("fail-count-{operation}"), "INFINITY");
    }
    let settled = rhapsody_status::effects::of(cib.document(), site.now).unwrap().after;
    Cib::parse(&settled.to_xml()).unwrap()
}
