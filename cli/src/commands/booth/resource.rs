//! `booth create`, `booth remove`, `booth restart`: booth as a resource of the cluster.

use super::instance;
use crate::Done;
use crate::commands::config::export;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::booth::{cib, config_path};
use rhapsody_ops::dto::resources::{Group, Primitive, Resources};
use rhapsody_ops::table;
use rhapsody_requests as requests;
use rhapsody_requests::resource::Restart;

pub fn create(context: &mut Context, words: &[String]) -> Done {
    let ip = match words {
        [keyword, ip] if keyword == "ip" => ip,
        _ => return Err(usage()),
    };
    let name = instance::name(context)?;
    // Without its configuration file the resource could not start on any node.
    if context.remote.is_some() && !context.options.has("-f") {
        super::nodes::config_text(context, None)?;
    } else {
        instance::read_conf(&config_path(&name))?;
    }
    let request = cib::Create {
        instance_name: name,
        ip: ip.clone(),
        allow_absent_resource_agent: context.options.force(),
    };
    context.change(table::BOOTH_CREATE, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let request = cib::Remove { instance_name: instance::name(context)?, force_flags: context.force_flags() };
    context.change(table::BOOTH_REMOVE, &request)
}

pub fn restart(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let name = instance::name(context)?;
    let resources = export::get(context)?.resources.unwrap_or_default();
    let daemons: Vec<&Primitive> = daemons(&resources, &name).collect();
    if daemons.is_empty() {
        return Err(Failure::Message(format!("booth instance '{name}' not found in cib")));
    }
    for daemon in daemons {
        // Restart the whole group, so that the address before the daemon is restarted too.
        let id = group_of(&resources, &daemon.id).map_or(&daemon.id, |group| &group.id);
        context
            .run(requests::RESOURCE_RESTART, &Restart { resource_id: id.clone(), ..Restart::default() })?;
    }
    Ok(())
}

/// Returns the IP address of this cluster's booth resource.
pub fn site_address(context: &mut Context) -> Result<String, Failure> {
    let name = instance::name(context)?;
    let resources = export::get(context)?.resources.unwrap_or_default();
    let address = address_of(&resources, &name).map(str::to_owned);
    address.ok_or_else(|| Failure::message("cannot determine local site ip, please specify site parameter"))
}

/// Returns whether a cluster resource uses the instance, or the reason why the configuration cannot be read.
pub fn is_used(context: &mut Context, name: &str) -> Result<bool, Failure> {
    let response = context.run_raw(table::CONFIGURATION_GET, &Default::default())?;
    if let Some(error) = response.reports.into_iter().find(|report| report.is_error()) {
        return Err(Failure::Message(error.message.message));
    }
    let config = table::CONFIGURATION_GET.answer(response.result).map_err(Failure::Message)?;
    let resources = config.resources.unwrap_or_default();
    Ok(daemons(&resources, name).next().is_some())
}

/// Returns the `booth-site` resources that use the instance's configuration.
fn daemons<'a>(resources: &'a Resources, name: &str) -> impl Iterator<Item = &'a Primitive> {
    let config = config_path(name);
    resources.primitives.iter().filter(move |primitive| {
        primitive.agent_name.kind == "booth-site" && parameter(primitive, "config") == Some(config.as_str())
    })
}

fn group_of<'a>(resources: &'a Resources, id: &str) -> Option<&'a Group> {
    resources.groups.iter().find(|group| group.member_ids.iter().any(|member| member == id))
}

/// Returns the `ip` of the `IPaddr2` resource in the group of the instance's daemon.
fn address_of<'a>(resources: &'a Resources, name: &str) -> Option<&'a str> {
    let daemon = daemons(resources, name).next()?;
    let group = group_of(resources, &daemon.id)?;
    let mut members =
        resources.primitives.iter().filter(|primitive| group.member_ids.contains(&primitive.id));
    let address = members.find(|member| member.agent_name.kind == "IPaddr2")?;
    parameter(address, "ip")
}

fn parameter<'a>(resource: &'a Primitive, name: &str) -> Option<&'a str> {
    resource.instance_attributes.iter().find_map(|set| set.get(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::Options;
    use crate::target::Target;
    use crate::target::file::FileTarget;

    const CIB: &str = r#"<cib epoch="1"><configuration><crm_config/><nodes/><resources>
        <group id="site">
          <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="vip-options">
              <nvpair id="vip-ip" name="ip" value="10.0.0.9"/>
            </instance_attributes>
          </primitive>
          <primitive id="daemon" class="ocf" provider="pacemaker" type="booth-site">
            <instance_attributes id="daemon-options">
              <nvpair id="daemon-config" name="config" value="/etc/booth/booth.conf"/>
            </instance_attributes>
          </primitive>
        </group>
        </resources><constraints/></configuration><status/></cib>"#;

    fn site_context() -> Context {
        let cib = rhapsody_cib::Cib::parse(CIB).unwrap();
        let mut context = Context::new(Options::default());
        context.target = Some(Target::File(Box::new(FileTarget::read_only(cib))));
        context
    }

    #[test]
    fn site_address_is_the_ip_in_the_daemons_group() {
        assert_eq!(site_address(&mut site_context()).unwrap(), "10.0.0.9");
    }

    #[test]
    fn only_the_instance_that_the_daemon_reads_is_used() {
        let mut context = site_context();
        assert!(is_used(&mut context, "booth").unwrap());
        assert!(!is_used(&mut context, "other").unwrap());
    }

    #[test]
    fn a_member_leads_to_its_group() {
        let resources = export::get(&mut site_context()).unwrap().resources.unwrap();
        assert_eq!(group_of(&resources, "daemon").unwrap().id, "site");
    }
}
