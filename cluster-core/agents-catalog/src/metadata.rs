//! Re-exports the metadata parser, and lets it take an `AgentName`.

use crate::AgentName;
pub use rhapsody_agents_metadata::*;

impl Named for AgentName {
    fn standard(&self) -> &str {
        &self.standard
    }

    fn provider(&self) -> Option<&str> {
        self.provider.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Thing" version="0.1"><version>1.0</version>
<longdesc lang="en"> Long </longdesc><shortdesc lang="en">Short</shortdesc>
<parameters><parameter name="ip" unique="1" required="1"><shortdesc>IP</shortdesc><content type="string" default=""/></parameter>
<parameter name="mode"><content type="select" default="a"><option value="a"/><option value="b"/></content></parameter></parameters>
<actions><action name="monitor" interval="10s" timeout="20s" role="Master" depth="0"/><action name="notify"/></actions></resource-agent>"#;

    #[test]
    fn ocf_1_0_metadata_is_parsed() {
        let metadata = Metadata::parse(&AgentName::parse("ocf:x:Thing").unwrap(), OLD).unwrap();
        assert_eq!(metadata.longdesc.as_deref(), Some("Long"));
        let ip = metadata.parameter("ip").unwrap();
        assert!(ip.required && ip.unique_group.is_some() && !ip.reloadable);
        let mode = metadata.parameter("mode").unwrap();
        assert_eq!(mode.enum_values.as_deref(), Some(["a".to_owned(), "b".to_owned()].as_slice()));
        assert_eq!(metadata.actions[0].role.as_deref(), Some("Promoted"));
        assert!(metadata.has_action("notify"));
    }

    #[test]
    fn obsoleted_fence_options_name_their_replacement() {
        let text = r#"<resource-agent name="fence_x"><parameters>
            <parameter name="action" required="1"><content type="string" default="reboot"/></parameter>
            <parameter name="plug" required="1" obsoletes="port"><content type="string"/></parameter>
            <parameter name="port" required="1" deprecated="1"><content type="string"/></parameter>
            <parameter name="ip" obsoletes="ipaddr"><content type="string"/></parameter>
            <parameter name="ipaddr" deprecated="1"><content type="string"/></parameter></parameters>
            <actions><action name="on" automatic="1" on_target="1"/></actions></resource-agent>"#;
        let metadata = Metadata::parse(&AgentName::stonith("fence_x"), text).unwrap();
        assert_eq!(metadata.parameter("ipaddr").unwrap().deprecated_by, ["ip"]);
        for filled_in in ["action", "plug", "port"] {
            assert!(!metadata.parameter(filled_in).unwrap().required, "{filled_in}");
        }
        assert!(metadata.provides_unfencing());
    }

    #[test]
    fn malformed_metadata_is_refused() {
        assert!(Metadata::parse_any("").is_err());
        assert!(Metadata::parse_any("<a/>").is_err());
        assert!(Metadata::parse_any("<!DOCTYPE a [<!ENTITY x 'y'>]><resource-agent/>").is_err());
    }
}
