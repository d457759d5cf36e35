//! Parses the metadata of a resource agent and of a fence agent.

use crate::{Metadata, Named};
use std::fmt;

const OCF_1_0_AGENT: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Thing" version="0.1">
  <version>1.0</version>
  <longdesc lang="en"> Long </longdesc>
  <shortdesc lang="en">Short</shortdesc>
  <parameters>
    <parameter name="ip" unique="1" required="1">
      <shortdesc>IP</shortdesc>
      <content type="string" default=""/>
    </parameter>
    <parameter name="mode">
      <content type="select" default="a"><option value="a"/><option value="b"/></content>
    </parameter>
  </parameters>
  <actions>
    <action name="monitor" interval="10s" timeout="20s" role="Master" depth="0"/>
    <action name="notify"/>
  </actions>
</resource-agent>"#;

const FENCE_AGENT: &str = r#"<resource-agent name="fence_x">
  <parameters>
    <parameter name="action" required="1"><content type="string" default="reboot"/></parameter>
    <parameter name="plug" required="1" obsoletes="port"><content type="string"/></parameter>
    <parameter name="port" required="1" deprecated="1"><content type="string"/></parameter>
    <parameter name="ip" obsoletes="ipaddr"><content type="string"/></parameter>
    <parameter name="ipaddr" deprecated="1"><content type="string"/></parameter>
  </parameters>
  <actions><action name="on" automatic="1" on_target="1"/></actions>
</resource-agent>"#;

/// The name of an agent, of which only the standard matters.
struct Standard(&'static str);

impl Named for Standard {
    fn standard(&self) -> &str {
        self.0
    }

    fn provider(&self) -> Option<&str> {
        None
    }
}

impl fmt::Display for Standard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:test", self.0)
    }
}

fn resource_agent() -> Metadata {
    Metadata::parse(&Standard("ocf"), OCF_1_0_AGENT).unwrap()
}

fn fence_agent() -> Metadata {
    Metadata::parse(&Standard("stonith"), FENCE_AGENT).unwrap()
}

#[test]
fn descriptions_are_trimmed() {
    assert_eq!(resource_agent().longdesc.as_deref(), Some("Long"));
}

#[test]
fn a_unique_parameter_of_ocf_1_0_has_a_group_and_is_not_reloadable() {
    let metadata = resource_agent();
    let ip = metadata.parameter("ip").unwrap();
    assert!(ip.required && ip.unique_group.is_some() && !ip.reloadable);
}

#[test]
fn a_select_lists_its_values() {
    let metadata = resource_agent();
    assert_eq!(metadata.parameter("mode").unwrap().enum_values, Some(vec!["a".to_owned(), "b".to_owned()]));
}

#[test]
fn actions_are_read_with_current_role_names() {
    let metadata = resource_agent();
    assert_eq!(metadata.actions[0].role.as_deref(), Some("Promoted"));
    assert!(metadata.has_action("notify"));
}

#[test]
fn obsoleted_fence_options_name_their_replacement() {
    assert_eq!(fence_agent().parameter("ipaddr").unwrap().deprecated_by, ["ip"]);
}

#[test]
fn fence_options_that_the_cluster_fills_in_are_not_required() {
    let metadata = fence_agent();
    for name in ["action", "plug", "port"] {
        assert!(!metadata.parameter(name).unwrap().required, "{name}");
    }
}

#[test]
fn an_automatic_on_action_on_the_target_provides_unfencing() {
    assert!(fence_agent().provides_unfencing());
}

#[test]
fn malformed_metadata_is_refused() {
    assert!(Metadata::parse_any("").is_err());
    assert!(Metadata::parse_any("<a/>").is_err());
    assert!(Metadata::parse_any("<!DOCTYPE a [<!ENTITY x 'y'>]><resource-agent/>").is_err());
}
