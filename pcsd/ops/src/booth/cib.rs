//! `booth create ip` and `booth delete`: the group with a site's IP address and booth daemon.

use super::config_path;
use crate::resource::create::{self, Kind};
use crate::resource::tree;
use crate::work::{ForceFlags, Stop, Work};
use crate::{cib_elements, ids, nvset, sections};
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const BOOTH_AGENT: &str = "ocf:pacemaker:booth-site";
const ADDRESS_AGENT: &str = "ocf:heartbeat:IPaddr2";

/// A booth instance to run in this cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Create {
    pub instance_name: String,
    /// The address of this site, as in the instance's configuration file.
    pub ip: String,
    /// Creates the resources even if their agents are not installed.
    pub allow_absent_resource_agent: bool,
}

/// A booth instance whose resources are removed.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Remove {
    pub instance_name: String,
    /// `FORCE` allows removing several booth resources of the instance.
    pub force_flags: ForceFlags,
}

/// Creates a group of the site's IP address and its booth daemon.
pub fn create(work: &mut Work<'_>, request: Create) -> Result<(), Stop> {
    let name = &request.instance_name;
    let config = config_path(name);
    if !find_booth_resources(work, &config).is_empty() {
        return work.stop(messages::booth_already_in_cib(name));
    }
    let primitive = |id_suffix: &str, agent: &str, option: &str, value: &str| create::Request {
        resource_id: ids::free(&work.cib, &format!("booth-{name}-{id_suffix}")),
        resource_agent_name: agent.to_owned(),
        instance_attributes: [(option.to_owned(), value.to_owned())].into(),
        allow_absent_agent: request.allow_absent_resource_agent,
        ..create::Request::default()
    };
    let address = primitive("ip", ADDRESS_AGENT, "ip", &request.ip);
    let service = primitive("service", BOOTH_AGENT, "config", &config);
    let group_id = ids::free(&work.cib, &format!("booth-{name}-group"));
    let prepared_address = create::prepare(work, &address, Kind::Resource)?;
    let prepared_service = create::prepare(work, &service, Kind::Resource)?;
    let section = sections::make(&mut work.cib, "resources");
    let group = work.cib.append(section, "group");
    work.cib.set_attr(group, "id", &group_id);
    create::append(work, group, None, &address, &prepared_address);
    create::append(work, group, None, &service, &prepared_service);
    Ok(())
}

/// Removes the instance's booth resource, and its IP address if the group has no other member.
pub fn remove(work: &mut Work<'_>, request: Remove) -> Result<(), Stop> {
    let name = &request.instance_name;
    let booth_resources = find_booth_resources(work, &config_path(name));
    if booth_resources.is_empty() {
        // A successful removal from a file has this warning too, from `cib_elements::remove`.
        if !work.env.live {
            work.warning(messages::stopping_resources_before_deleting_skipped());
        }
        return work.stop(messages::booth_not_exists_in_cib(name));
    }
    if booth_resources.len() > 1 {
        work.forceable(request.force_flags.force(), messages::booth_multiple_times_in_cib(name));
        work.check()?;
    }
    let ids = booth_resources.into_iter().flat_map(|service| ids_to_remove(work, service)).collect();
    cib_elements::remove(work, cib_elements::Request { ids, force_flags: request.force_flags })
}

/// The booth resources that use this configuration file.
fn find_booth_resources(work: &Work<'_>, config: &str) -> Vec<Element> {
    let doc = &work.cib;
    let uses_config = |primitive: &Element| {
        tree::agent_of(doc, *primitive) == BOOTH_AGENT
            && nvset::value(doc, *primitive, "instance_attributes", "config") == Some(config)
    };
    tree::primitives(doc).into_iter().filter(uses_config).collect()
}

/// The id of the booth resource, and that of its IP address if their group has no other member.
fn ids_to_remove(work: &Work<'_>, service: Element) -> Vec<String> {
    let doc = &work.cib;
    let mut ids = vec![tree::id(doc, service)];
    if let Some(group) = tree::parent(doc, service).filter(|parent| doc.name(*parent) == "group") {
        let others: Vec<Element> =
            tree::members(doc, group).into_iter().filter(|member| *member != service).collect();
        if let [address] = others.as_slice()
            && tree::agent_of(doc, *address) == ADDRESS_AGENT
        {
            ids.push(tree::id(doc, *address));
        }
    }
    ids
}
