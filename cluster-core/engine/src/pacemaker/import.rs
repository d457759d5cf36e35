//! Adapts a CIB that another engine has written to the installed Pacemaker, and checks that Pacemaker can run it.

use super::patch::former_name;
use super::tools::{self, Tool};
use crate::{Result, node_state};
use rhapsody_cib::{Cib, Element, nvpair};
use std::collections::BTreeMap;

/// Pacemaker refuses a feature set above its own, and ignores fail counts in a CIB without one. This value is below
/// that of every 2.1 release; the DC raises it.
const FEATURE_SET: &str = "3.7.1";

/// Sets a feature set, schema and property names that the installed Pacemaker accepts.
pub fn prepare(mut cib: Cib) -> Cib {
    let root = cib.root();
    cib.set_attr(root, "crm_feature_set", FEATURE_SET);
    if !cib.schema().is_some_and(tools::has_schema)
        && let Some(schema) =
            (0..=10).rev().map(|minor| format!("pacemaker-3.{minor}")).find(|name| tools::has_schema(name))
    {
        cib.set_attr(root, "validate-with", &schema);
    }
    use_former_names(&mut cib);
    cib
}

/// Renames properties to their older names. Every Pacemaker knows `stonith-enabled`, but only the newest knows
/// `fencing-enabled`.
fn use_former_names(cib: &mut Cib) {
    let sets: Vec<Element> = cib.crm_config().into_iter().flat_map(|section| cib.children(section)).collect();
    let pairs = sets.iter().flat_map(|set| cib.children_named(*set, "nvpair"));
    let renamed: Vec<_> =
        pairs.filter_map(|pair| Some((pair, former_name(cib.attr(pair, "name")?)?))).collect();
    // If both names are set, the value under the newer name takes precedence.
    for (_, former) in &renamed {
        sets.iter().for_each(|set| _ = nvpair::remove(cib, *set, former));
    }
    renamed.into_iter().for_each(|(pair, former)| cib.set_attr(pair, "name", former));
}

/// The reasons why Pacemaker could not run `cib` as `node`: missing agents, and errors that `crm_verify` reports.
pub async fn obstacles(cib: Cib, node: &str) -> Result<Vec<String>> {
    let mut obstacles = Vec::new();
    for (agent, resource) in agents_in_use(&cib, node) {
        if Tool::new("crm_resource", &[]).option("--show-metadata", Some(&agent)).output().await?.code
            != Some(0)
        {
            obstacles.push(format!("Pacemaker does not find the agent {agent} of '{resource}'"));
        }
    }
    let mut cib = prepare(cib);
    let status = cib.status_mut();
    cib.clear(status);
    let verification =
        Tool::new("crm_verify", &["--xml-pipe", "--verbose"]).input(cib.to_xml()).output().await?;
    // Warnings produce the same exit status as errors.
    if verification.code != Some(0) && verification.reason().to_lowercase().contains("error") {
        obstacles.push(verification.reason());
    }
    Ok(obstacles)
}

/// The agents that have run on a node, each with one of its resources. The embedded core has some agents built in,
/// which Pacemaker may not find.
fn agents_in_use(cib: &Cib, node: &str) -> BTreeMap<String, String> {
    const NOT_INSTALLED: &str = "5";
    let states = node_state::all(cib).filter(|(name, _)| *name == node);
    let histories = states.flat_map(|(_, state)| cib.descendants(state)).filter(|history| {
        matches!(cib.attr(*history, "class"), Some("ocf" | "stonith"))
            && cib.children(*history).any(|entry| cib.attr(entry, "rc-code") != Some(NOT_INSTALLED))
    });
    let agent = |history| {
        let parts: Vec<&str> =
            ["class", "provider", "type"].iter().filter_map(|name| cib.attr(history, name)).collect();
        let id = cib.attr(history, "id")?.split(':').next()?;
        // The history of a deleted resource stays for a while.
        cib.descendants(cib.resources()?).find(|element| cib.attr(*element, "id") == Some(id))?;
        Some((parts.join(":"), id.to_owned()))
    };
    histories.filter_map(agent).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_feature_set_is_lowered_and_not_removed() {
        let cib = prepare(Cib::parse("<cib crm_feature_set='3.20.1'><configuration/></cib>").unwrap());
        assert_eq!(cib.attr(cib.root(), "crm_feature_set"), Some(FEATURE_SET));
    }

    #[test]
    fn the_value_under_the_newer_name_wins() {
        let text = "<cib><configuration><crm_config><cluster_property_set id='s'>\
            <nvpair id='a' name='stonith-enabled' value='false'/><nvpair id='b' name='fencing-enabled' value='true'/>\
            </cluster_property_set></crm_config></configuration></cib>";
        let xml = prepare(Cib::parse(text).unwrap()).to_xml();
        assert!(xml.contains("name='stonith-enabled' value='true'") && !xml.contains("false"), "{xml}");
    }
}
