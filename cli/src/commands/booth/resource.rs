//! `booth create`, `booth remove`, `booth restart`: booth as a resource of the cluster.

use super::file::{instance, read};
use crate::Done;
use crate::commands::config::export;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::booth::{cib, config_path};
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::dto::resources::{Primitive, Resources};
use rhapsody_ops::table;
use rhapsody_rest as rest;
use rhapsody_rest::resource::Restart;

pub fn create(context: &mut Context, words: &[String]) -> Done {
    let ["ip", ip] = words.iter().map(String::as_str).collect::<Vec<_>>()[..] else { return Err(usage()) };
    let name = instance(context)?;
    // Without its configuration file the resource could not start on any node.
    read(&config_path(&name))?;
    let request = cib::Create {
        instance_name: name,
        ip: ip.to_owned(),
        allow_absent_resource_agent: context.options.force(),
    };
    context.change(table::BOOTH_CREATE, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let request = cib::Remove { instance_name: instance(context)?, force_flags: context.force_flags() };
    context.change(table::BOOTH_REMOVE, &request)
}

pub fn restart(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let name = instance(context)?;
    let resources = export::get(context)?.resources.unwrap_or_default();
    let instances: Vec<&Primitive> = daemons(&resources, &name).collect();
    if instances.is_empty() {
        return Err(Failure::Message(format!("booth instance '{name}' not found in cib")));
    }
    for daemon in instances {
        // Restart the whole group, so that the address before the daemon is restarted too.
        let id = group_of(&resources, &daemon.id).map_or(&daemon.id, |(id, _)| id);
        context.run(rest::RESOURCE_RESTART, &Restart { resource_id: id.clone(), ..Restart::default() })?;
    }
    Ok(())
}

/// Returns the IP address of this cluster's booth resource.
pub fn site_address(context: &mut Context) -> Result<String, Failure> {
    let name = instance(context)?;
    let resources = export::get(context)?.resources.unwrap_or_default();
    let address = address_of(&resources, &name).map(str::to_owned);
    address.ok_or_else(|| Failure::message("cannot determine local site ip, please specify site parameter"))
}

/// Returns whether a cluster resource uses the instance. It is false if no cluster runs here.
pub fn is_used(context: &mut Context, name: &str) -> bool {
    let response = context.run_raw(table::CONFIGURATION_GET, &Default::default());
    let config = response.ok().and_then(|response| table::CONFIGURATION_GET.answer(response.result).ok());
    let resources = config.and_then(|config| config.resources).unwrap_or_default();
    daemons(&resources, name).next().is_some()
}

/// Returns the `booth-site` resources that use the instance's configuration.
fn daemons<'a>(resources: &'a Resources, name: &str) -> impl Iterator<Item = &'a Primitive> {
    let config = config_path(name);
    resources.primitives.iter().filter(move |primitive| {
        primitive.agent_name.kind == "booth-site" && parameter(primitive, "config") == Some(config.as_str())
    })
}

/// The group that a resource is in, and its members.
fn group_of<'a>(resources: &'a Resources, id: &str) -> Option<(&'a String, &'a [String])> {
    let group = resources.groups.iter().find(|group| group.member_ids.iter().any(|member| member == id))?;
    Some((&group.id, &group.member_ids))
}

/// Returns the `ip` of the `IPaddr2` resource in the group of the instance's daemon.
fn address_of<'a>(resources: &'a Resources, name: &str) -> Option<&'a str> {
    let daemon = daemons(resources, name).next()?;
    let (_, members) = group_of(resources, &daemon.id)?;
    let mut others = resources.primitives.iter().filter(|primitive| members.contains(&primitive.id));
    others.find(|member| member.agent_name.kind == "IPaddr2").and_then(|member| parameter(member, "ip"))
}

fn parameter<'a>(resource: &'a Primitive, name: &str) -> Option<&'a str> {
    let mut pairs = resource.instance_attributes.iter().flat_map(|block: &Nvset| &block.nvpairs);
    pairs.find(|pair| pair.name == name).map(|pair| pair.value.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::Options;
    use crate::target::Target;
    use crate::target_file::FileTarget;

    #[test]
    fn site_address_is_the_ip_in_the_daemons_group() {
        let cib = r#"<cib epoch="1"><configuration><crm_config/><nodes/><resources>
            <group id="g"><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="v"><nvpair id="v-ip" name="ip" value="10.0.0.9"/></instance_attributes></primitive>
            <primitive id="d" class="ocf" provider="pacemaker" type="booth-site"><instance_attributes id="i">
            <nvpair id="i-c" name="config" value="/etc/booth/booth.conf"/></instance_attributes></primitive></group>
            </resources><constraints/></configuration><status/></cib>"#;
        let mut context = Context::new(Options::default());
        let cib = rhapsody_cib::Cib::parse(cib).unwrap();
        context.target = Some(Target::File(Box::new(FileTarget::read_only(cib))));
        assert_eq!(site_address(&mut context).unwrap(), "10.0.0.9");
        assert!(is_used(&mut context, "booth") && !is_used(&mut context, "other"));
        let all = export::get(&mut context).unwrap().resources.unwrap();
        assert_eq!(group_of(&all, "d").unwrap().0, "g");
    }
}
