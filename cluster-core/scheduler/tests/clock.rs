//! Rules about hours are evaluated in the time zone of the given time.

use rhapsody_scheduler::simulate::{Request, simulate};
use rhapsody_status::simulation::Text;
use rhapsody_xml::Document;

const OFFICE_HOURS: &str = "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>
    <nvpair id='o1' name='stonith-enabled' value='false'/><nvpair id='o2' name='symmetric-cluster' value='false'/>
  </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes>
  <resources><primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/></resources>
  <constraints><rsc_location id='l' rsc='web'><rule id='r' score='1'><date_expression id='d' operation='date_spec'>
    <date_spec id='s' hours='9-16'/></date_expression></rule></rsc_location></constraints></configuration>
  <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";

#[test]
fn date_rules_use_the_offset_of_the_given_time() {
    let cib = Document::parse(OFFICE_HOURS).unwrap();
    for (time, is_open) in [
        ("2026-07-01 09:30:00Z", true),
        ("2026-07-01 07:30:00Z", false),
        ("2026-07-01 09:30:00 +02:00", true),
        ("2026-07-01 07:30:00 -02:00", false),
    ] {
        let request =
            Request { set_datetime: Some(time.to_owned()), plan: true, graph: true, ..Request::default() };
        let answer = simulate(&cib, &request, &mut Text::default()).unwrap();
        let starts = answer.graph.unwrap().contains("operation=\"start\"");
        assert_eq!(starts, is_open, "{time}");
    }
}
