//! Adapts a CIB that another engine has written to the installed Pacemaker, and checks that Pacemaker can run it.

use super::tools::Tool;
use super::{former_names, installation};
use crate::{Result, node_state, resources};
use rhapsody_cib::{Cib, Element};
use std::collections::BTreeMap;

/// Pacemaker refuses a feature set above its own, and ignores fail counts in a CIB without one. This value is below
/// that of every 2.1 release; the DC raises it.
const FEATURE_SET: &str = "3.7.1";
/// The highest `N` for which a schema `pacemaker-3.N` is looked for.
const SCHEMA_MINOR_MAX: u32 = 10;
/// The `rc-code` of an operation whose agent is missing.
const RC_NOT_INSTALLED: &str = "5";

/// Sets a feature set, schema and property names that the installed Pacemaker accepts.
pub fn prepare(mut cib: Cib) -> Cib {
    let root = cib.root();
    cib.set_attr(root, "crm_feature_set", FEATURE_SET);
    if !cib.schema().is_some_and(installation::has_schema)
        && let Some(schema) = fallback_schema()
    {
        cib.set_attr(root, "validate-with", &schema);
    }
    former_names::rename_to_former(&mut cib);
    cib
}

/// The newest installed schema of the 3.x series.
fn fallback_schema() -> Option<String> {
    let mut names = (0..=SCHEMA_MINOR_MAX).rev().map(|minor| format!("pacemaker-3.{minor}"));
    names.find(|name| installation::has_schema(name))
}

/// The reasons why Pacemaker could not run `cib` as `node`: missing agents, and errors that `crm_verify` reports.
pub async fn obstacles(cib: Cib, node: &str) -> Result<Vec<String>> {
    let mut obstacles = Vec::new();
    // The embedded core has some agents built in, which Pacemaker may not find.
    for (agent, resource) in agents_in_use(&cib, node) {
        let metadata = Tool::new("crm_resource", &[]).option("--show-metadata", &agent).output().await?;
        if !metadata.is_success() {
            obstacles.push(format!("Pacemaker does not find the agent {agent} of '{resource}'"));
        }
    }
    obstacles.extend(verify_configuration(cib).await?);
    Ok(obstacles)
}

/// Returns the report of `crm_verify` if it has errors.
async fn verify_configuration(cib: Cib) -> Result<Option<String>> {
    let mut cib = prepare(cib);
    let status = cib.status_mut();
    cib.clear(status);
    let output = Tool::new("crm_verify", &["--xml-pipe", "--verbose"]).input(cib.to_xml()).output().await?;
    let report = output.reason();
    // Warnings produce the same exit status as errors.
    let has_errors = !output.is_success() && report.to_lowercase().contains("error");
    Ok(has_errors.then_some(report))
}

/// Maps each OCF or fence agent that has run on a node to the id of one of its resources.
fn agents_in_use(cib: &Cib, node: &str) -> BTreeMap<String, String> {
    node_state::all(cib)
        .filter(|(name, _)| *name == node)
        .flat_map(|(_, state)| cib.descendants(state))
        .filter(|history| has_run_agent(cib, *history))
        .filter_map(|history| Some((agent_name(cib, history), configured_id(cib, history)?.to_owned())))
        .collect()
}

/// Whether an element is the `lrm_resource` of an OCF or fence agent that the node has found.
fn has_run_agent(cib: &Cib, history: Element) -> bool {
    matches!(cib.attr(history, "class"), Some("ocf" | "stonith"))
        && cib.children(history).any(|entry| cib.attr(entry, "rc-code") != Some(RC_NOT_INSTALLED))
}

/// `CLASS:PROVIDER:TYPE`, or `CLASS:TYPE`.
fn agent_name(cib: &Cib, history: Element) -> String {
    let parts: Vec<&str> =
        ["class", "provider", "type"].iter().filter_map(|name| cib.attr(history, name)).collect();
    parts.join(":")
}

/// The id of the resource, without an instance number. `None` for a deleted resource, whose history stays for a while.
fn configured_id(cib: &Cib, history: Element) -> Option<&str> {
    let id = cib.attr(history, "id")?.split(':').next()?;
    resources::elements(cib).any(|element| cib.attr(element, "id") == Some(id)).then_some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_feature_set_is_lowered_and_not_removed() {
        let cib = prepare(Cib::parse("<cib crm_feature_set='3.20.1'><configuration/></cib>").unwrap());
        assert_eq!(cib.attr(cib.root(), "crm_feature_set"), Some(FEATURE_SET));
    }
}
