//! Reads the fence devices from a CIB.

use super::Device;
use crate::assignment;
use rhapsody_cib::bans::node_attributes;
use rhapsody_cib::{Cib, Element, RuleContext, Values, nvpair, sbd};
use std::collections::BTreeMap;

/// The devices of a CIB, in order, with the parameters that they have when `node` runs the agent. Disabled ones
/// are left out.
pub fn devices(cib: &Cib, node: &str, now: i64) -> Vec<Device> {
    let attributes = node_attributes(cib, node, now);
    let context = RuleContext { node: Some(&attributes), ..RuleContext::at(now) };
    let enabled = elements(cib).filter(|primitive| !is_disabled(cib, *primitive, now));
    let mut devices: Vec<Device> = enabled.map(|primitive| read_device(cib, primitive, &context)).collect();
    assignment::attach(cib, &mut devices, now);
    devices.extend(implicit_watchdog(cib, now));
    devices
}

/// Like [`devices`], for the one device with this id.
pub fn device(cib: &Cib, id: &str, node: &str, now: i64) -> Option<Device> {
    let Some(primitive) = element(cib, id) else {
        return implicit_watchdog(cib, now).filter(|device| device.id == id);
    };
    if is_disabled(cib, primitive, now) {
        return None;
    }
    let attributes = node_attributes(cib, node, now);
    let context = RuleContext { node: Some(&attributes), ..RuleContext::at(now) };
    let mut device = read_device(cib, primitive, &context);
    assignment::attach(cib, [&mut device], now);
    Some(device)
}

/// The `primitive` elements of all stonith resources, including disabled ones.
pub fn elements(cib: &Cib) -> impl Iterator<Item = Element> + '_ {
    cib.resources()
        .into_iter()
        .flat_map(|resources| cib.descendants(resources))
        .filter(|e| is_device(cib, *e))
}

/// The one of the [`elements`] that has this id.
pub fn element(cib: &Cib, id: &str) -> Option<Element> {
    cib.with_attr(cib.resources()?, "id", id, |e| is_device(cib, e)).next()
}

fn is_device(cib: &Cib, e: Element) -> bool {
    cib.name(e) == "primitive" && cib.attr(kind(cib, e), "class") == Some("stonith")
}

/// The element that names a resource's agent: its template, or else the resource itself.
pub fn kind(cib: &Cib, resource: Element) -> Element {
    cib.template_of(resource).unwrap_or(resource)
}

/// The device that stands for `stonith-watchdog-timeout`, unless one is configured for it.
pub(crate) fn implicit_watchdog(cib: &Cib, now: i64) -> Option<Device> {
    sbd::watchdog_wait_ms(cib, now)?;
    let (id, agent) = (sbd::WATCHDOG_DEVICE, sbd::WATCHDOG_AGENT);
    let is_configured =
        elements(cib).any(|e| cib.attr(e, "id") == Some(id) || cib.attr(kind(cib, e), "type") == Some(agent));
    (!is_configured).then(|| Device {
        id: id.to_owned(),
        agent: agent.to_owned(),
        params: BTreeMap::new(),
        unfences: false,
        assignment: None,
    })
}

/// The name/value pairs in a resource's sets with the element name `set_name`, which is `meta_attributes` or
/// `instance_attributes`. They override those of its template.
pub(crate) fn resolved_values(cib: &Cib, resource: Element, set_name: &str, context: &RuleContext) -> Values {
    let mut values = nvpair::resolve(cib, kind(cib, resource), set_name, context);
    values.extend(nvpair::resolve(cib, resource, set_name, context));
    values
}

/// Whether the parameters of a device may differ between nodes.
pub(crate) fn has_rules(cib: &Cib, device: Element) -> bool {
    let owners = [device, kind(cib, device)].into_iter();
    let sets: Vec<Element> =
        owners.flat_map(|owner| cib.children_named(owner, "instance_attributes")).collect();
    nvpair::have_rules(cib, &sets)
}

/// The device without its assignment, which depends on the other devices.
pub(crate) fn read_device(cib: &Cib, primitive: Element, context: &RuleContext) -> Device {
    let meta = resolved_values(cib, primitive, "meta_attributes", context);
    let params = resolved_values(cib, primitive, "instance_attributes", context);
    Device {
        id: cib.attr(primitive, "id").unwrap_or_default().to_owned(),
        agent: cib.attr(kind(cib, primitive), "type").unwrap_or_default().to_owned(),
        params: params.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        unfences: meta.get("provides").is_some_and(|provided| provided.eq_ignore_ascii_case("unfencing")),
        assignment: None,
    }
}

/// Whether the primitive or one of its ancestors has `target-role=Stopped`.
pub(crate) fn is_disabled(cib: &Cib, primitive: Element, now: i64) -> bool {
    let context = RuleContext::at(now);
    let mut lineage = std::iter::successors(Some(primitive), |e| cib.parent(*e));
    lineage.any(|resource| {
        let meta = resolved_values(cib, resource, "meta_attributes", &context);
        meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(nodes: &str, resources: &str) -> Cib {
        let sections = format!("<nodes>{nodes}</nodes><resources>{resources}</resources>");
        Cib::parse(&format!("<cib><configuration>{sections}</configuration></cib>")).unwrap()
    }

    #[test]
    fn device_inherits_from_its_template() {
        let resources = "
            <template id='t' class='stonith' type='fence_x'>
              <instance_attributes id='ti'>
                <nvpair name='user' value='all'/><nvpair name='ip' value='any'/>
              </instance_attributes>
            </template>
            <primitive id='f' template='t'>
              <instance_attributes id='fi'><nvpair name='ip' value='own'/></instance_attributes>
            </primitive>";
        let params = BTreeMap::from([("user".into(), "all".into()), ("ip".into(), "own".into())]);
        let expected =
            Device { id: "f".into(), agent: "fence_x".into(), params, unfences: false, assignment: None };
        assert_eq!(devices(&cib("", resources), "n1", 0), [expected]);
    }

    #[test]
    fn rules_in_parameters_are_evaluated_for_the_executing_node() {
        let nodes = "
            <node id='2' uname='n2'>
              <instance_attributes><nvpair name='site' value='far'/></instance_attributes>
            </node>
            <node id='3' uname='n3'/>";
        let set_with_rule = |expression: &str, ip: &str| {
            format!(
                "<instance_attributes score='1'>
                   <rule score='INFINITY'><expression operation='eq' {expression}/></rule>
                   <nvpair name='ip' value='{ip}'/>
                 </instance_attributes>"
            )
        };
        let sets = [
            set_with_rule("attribute='#uname' value='n1'", "by-name"),
            set_with_rule("attribute='site' value='far'", "by-attribute"),
            set_with_rule("attribute='#id' value='3'", "by-id"),
            "<instance_attributes><nvpair name='ip' value='other'/></instance_attributes>".to_owned(),
        ];
        let primitive =
            format!("<primitive id='f' class='stonith' type='fence_x'>{}</primitive>", sets.concat());
        let cib = cib(nodes, &primitive);
        let ip = |node| device(&cib, "f", node, 0).unwrap().params["ip"].clone();
        assert_eq!(["n1", "n2", "n3", "n4"].map(ip), ["by-name", "by-attribute", "by-id", "other"]);
    }
}
