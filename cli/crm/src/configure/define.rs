//! Commands that define an object.

use crate::check::find_agent;
use crate::language::{self, Fragment, Kind, ParseContext, normalize};
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::node_names;
use rhapsody_agents_catalog::Described;
use rhapsody_xml::Document;

/// Parses a definition, using this cluster's nodes, agents and schema version.
pub fn read(shell: &mut Shell, words: &[String]) -> Result<Fragment, Failure> {
    let work = shell.work()?;
    let nodes = node_names(&work.cib);
    // Schemas before 3.7 have the old names of roles only.
    let new_roles = work.cib.schema_number().is_none_or(|schema| schema >= (3, 7));
    let agents = shell.host.agents();
    let context = ParseContext { nodes: &nodes, agent: &|text| find_agent(agents, text) };
    let mut fragment = language::read(words, &context).map_err(Failure::Syntax)?;
    normalize::apply(&mut fragment, new_roles)?;
    Ok(fragment)
}

/// Adds the object that `words` define to the working copy. `property` without arguments lists the cluster options.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    if words[0] == "property" && words.len() == 1 {
        return list_properties(shell);
    }
    let fragment = read(shell, words)?;
    shell.work()?.attempt(|work| work.define(fragment))?;
    Ok(())
}

/// Prints the names of all cluster options in two columns, the deprecated ones last.
fn list_properties(shell: &mut Shell) -> CommandResult {
    let known = shell.host.agents().described(Described::ClusterProperties);
    let mut names: Vec<(bool, &str)> = known
        .parameters
        .iter()
        .filter(|parameter| !parameter.generated || parameter.name == "have-watchdog")
        .map(|parameter| (parameter.deprecated, parameter.name.as_str()))
        .collect();
    names.sort_unstable();
    for row in names.chunks(2) {
        let row: Vec<String> = row.iter().map(|(_, name)| format!("{name:<40}")).collect();
        crate::say::line(row.concat().trim_end());
    }
    Ok(())
}

/// Rejects `user`, which only the ACLs of obsolete schemas had.
pub fn user(_: &mut Shell, _: &[String]) -> CommandResult {
    Err("user not supported by the RNG schema: type 'role' for permissions and 'acl_target' for who has them"
        .into())
}

/// `xml '<primitive .../>'`.
pub fn xml(shell: &mut Shell, words: &[String]) -> CommandResult {
    let text = words[1..].join(" ");
    let fragments = from_xml(&text).map_err(|problem| format!("syntax in xml: {problem}: {text}"))?;
    shell.work()?.attempt(|work| fragments.into_iter().try_for_each(|fragment| work.define(fragment)))?;
    Ok(())
}

/// Parses XML into objects: the root element itself, or the sets in a section of defaults.
pub fn from_xml(text: &str) -> Result<Vec<Fragment>, String> {
    let doc = Document::parse(text).map_err(|error| error.to_string())?;
    let root = doc.root();
    let tag = doc.name(root).to_owned();
    if let Some(kind) = [Kind::RscDefaults, Kind::OpDefaults].into_iter().find(|kind| kind.section() == tag) {
        let sets = doc.children(root);
        return Ok(sets.map(|set| Fragment { kind, doc: doc.extract(set) }).collect());
    }
    if tag == "meta_attributes" {
        // crmsh shows a set of defaults without its section; the usual ids still tell which it is.
        let id = doc.attr(root, "id").unwrap_or_default();
        let is_for_resources = id.contains("rsc_defaults") || id.contains("rsc-options");
        let is_for_operations = id.contains("op_defaults") || id.contains("op-options");
        let kind = match (is_for_resources, is_for_operations) {
            (true, false) => Kind::RscDefaults,
            (false, true) => Kind::OpDefaults,
            _ => return Err(format!("put <{tag}> into <rsc_defaults> or <op_defaults>, to say which it is")),
        };
        return Ok(vec![Fragment { kind, doc }]);
    }
    let kind =
        Kind::all().find(|kind| !matches!(kind, Kind::RscDefaults | Kind::OpDefaults) && kind.tag() == tag);
    match kind {
        Some(kind) => Ok(vec![Fragment { kind, doc }]),
        None => Err(format!("<{tag}> is no object of the configuration")),
    }
}
