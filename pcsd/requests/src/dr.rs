//! Disaster recovery: a second cluster that takes over when this one is lost.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The disaster recovery configuration of one site, in pcs's format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Sites {
    pub local: Local,
    pub remote_sites: Vec<Site>,
}

/// The site that holds this configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Local {
    pub role: Role,
}

/// Another site, with its nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Site {
    pub role: Role,
    pub nodes: Vec<Node>,
}

/// A node of another site.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SiteNode")]
pub struct Node {
    pub name: String,
}

/// Whether a site normally runs the services, or takes them over after a disaster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(rename = "SiteRole")]
pub enum Role {
    Primary,
    Recovery,
}

impl Sites {
    /// Builds the configuration of a site that has `role`. `other_nodes` form its only remote site, in the other role.
    pub fn seen_by(role: Role, other_nodes: &[String]) -> Sites {
        let other_role = match role {
            Role::Primary => Role::Recovery,
            Role::Recovery => Role::Primary,
        };
        let nodes = other_nodes.iter().map(|name| Node { name: name.clone() }).collect();
        Sites { local: Local { role }, remote_sites: vec![Site { role: other_role, nodes }] }
    }

    /// Lists the nodes of all other sites.
    pub fn remote_nodes(&self) -> Vec<String> {
        self.remote_sites.iter().flat_map(|site| &site.nodes).map(|node| node.name.clone()).collect()
    }
}

/// Makes another cluster the recovery site of this one.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSite {
    /// Any node of the other cluster.
    pub node: String,
}

/// The status of every site.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Statuses {
    pub local: SiteStatus,
    pub remote: Vec<SiteStatus>,
}

/// The status of one site.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SiteStatus {
    pub role: Role,
    /// The site's status as text. Null if none of its nodes responds.
    pub text: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_sites_configuration_names_the_other_site_in_pcs_format() {
        let sites = Sites::seen_by(Role::Recovery, &["n1".to_owned(), "n2".to_owned()]);
        assert_eq!(
            json!(sites),
            json!({"local": {"role": "RECOVERY"},
                   "remote_sites": [{"role": "PRIMARY", "nodes": [{"name": "n1"}, {"name": "n2"}]}]})
        );
        assert_eq!(sites.remote_nodes(), ["n1", "n2"]);
    }

    #[test]
    fn an_unknown_role_is_rejected() {
        assert!(serde_json::from_str::<Sites>(r#"{"local":{"role":"other"},"remote_sites":[]}"#).is_err());
    }
}
