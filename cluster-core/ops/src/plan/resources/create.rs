//! The steps that create resources.

use super::{change_meta, change_utilization, describe, is_device, operation, section_of};
use crate::dto::resources::{Bundle, Primitive, Resources};
use crate::plan::compare::attributes;
use crate::plan::constraints::{digit, options};
use crate::plan::sections::Difference;
use crate::plan::{Request, Section, omissions};
use crate::resource::{bundle, bundle_config, clone, create, group};
use crate::stonith;
use std::collections::HashSet;

/// Adds the steps that create the `new` resources: fence devices, bundles, other primitives, groups, and then clones.
pub fn all(steps: &mut Difference, new: Resources) {
    steps.impossible.extend(omissions::of_resources(&new).into_iter().map(|text| (None, text)));
    let (devices, others): (Vec<&Primitive>, Vec<_>) =
        new.primitives.iter().partition(|resource| is_device(resource));
    devices.iter().for_each(|device| primitive(steps, device, None));
    let devices: HashSet<&String> = devices.into_iter().map(|device| &device.id).collect();
    // Returns the subject of a new group, clone or bundle, and refuses a fence device as its member.
    let container_subject = |steps: &mut Difference, id: &str, members: &[String]| {
        let subject = Section::Resources.created(id);
        if let Some(device) = members.iter().find(|member| devices.contains(member)) {
            steps.refuse(&subject, &format!("the fence device '{device}' as a member"));
        }
        subject
    };
    for bundle in &new.bundles {
        let subject = container_subject(steps, &bundle.id, bundle.member_id.as_slice());
        steps.push(&subject, Request::CreateBundle(bundle_request(bundle)));
        describe(steps, &subject, &None, &bundle.description);
        if let Some(member) = others.iter().find(|resource| bundle.member_id.as_ref() == Some(&resource.id)) {
            primitive(steps, member, Some(&bundle.id));
        }
    }
    let in_bundles: HashSet<&String> = new.bundles.iter().flat_map(|bundle| &bundle.member_id).collect();
    others
        .iter()
        .filter(|resource| !in_bundles.contains(&resource.id))
        .for_each(|resource| primitive(steps, resource, None));
    for group in &new.groups {
        let subject = container_subject(steps, &group.id, &group.member_ids);
        let request = group::AddRequest {
            group_id: group.id.clone(),
            resource_id_list: group.member_ids.clone(),
            adjacent_resource_id: None,
            put_after_adjacent: Some(true),
        };
        steps.push(&subject, Request::AddToGroup(request));
        change_meta(steps, &subject, (&[], &group.meta_attributes));
        describe(steps, &subject, &None, &group.description);
    }
    for clone in &new.clones {
        let subject = container_subject(steps, &clone.id, std::slice::from_ref(&clone.member_id));
        let request = clone::Request {
            resource_id: clone.member_id.clone(),
            clone_id: Some(clone.id.clone()),
            meta_attributes: attributes(&clone.meta_attributes),
            ..Default::default()
        };
        steps.push(&subject, Request::CreateClone(request));
        describe(steps, &subject, &None, &clone.description);
    }
}

/// Adds the steps that create one primitive, in `bundle` if that is given.
pub fn primitive(steps: &mut Difference, new: &Primitive, bundle: Option<&str>) {
    let subject = section_of(new).created(&new.id);
    let primitive = create::Request {
        resource_id: new.id.clone(),
        resource_agent_name: new.agent_name.to_string(),
        operation_list: new.operations.iter().map(operation).collect(),
        meta_attributes: attributes(&new.meta_attributes),
        instance_attributes: attributes(&new.instance_attributes),
        use_default_operations: Some(false),
        ..Default::default()
    };
    let request = match bundle {
        Some(id) => Request::CreateInBundle(bundle::CreateInRequest {
            primitive,
            bundle_id: id.to_owned(),
            allow_not_accessible_resource: false,
        }),
        None if is_device(new) => Request::CreateFenceDevice(stonith::create::Request {
            stonith_id: primitive.resource_id,
            stonith_agent_name: new.agent_name.kind.clone(),
            operations: primitive.operation_list,
            meta_attributes: primitive.meta_attributes,
            instance_attributes: primitive.instance_attributes,
            use_default_operations: Some(false),
            ..Default::default()
        }),
        None => Request::CreateResource(primitive),
    };
    steps.push(&subject, request);
    change_utilization(steps, &subject, (&[], &new.utilization));
    describe(steps, &subject, &None, &new.description);
}

fn bundle_request(bundle: &Bundle) -> bundle_config::Request {
    let number = |number: Option<i64>| number.map(|number| number.to_string());
    let container = bundle.container_options.clone().map(|settings| {
        options([
            ("image", Some(settings.image)),
            ("replicas", number(settings.replicas)),
            ("replicas-per-host", number(settings.replicas_per_host)),
            ("promoted-max", number(settings.promoted_max)),
            ("run-command", settings.run_command),
            ("network", settings.network),
            ("options", settings.options),
        ])
    });
    let network = bundle.network.clone().map(|settings| {
        options([
            ("ip-range-start", settings.ip_range_start),
            ("control-port", number(settings.control_port)),
            ("host-interface", settings.host_interface),
            ("host-netmask", number(settings.host_netmask)),
            ("add-host", digit(settings.add_host)),
        ])
    });
    let ports = bundle.port_mappings.iter().cloned().map(|settings| {
        options([
            ("port", number(settings.port)),
            ("internal-port", number(settings.internal_port)),
            ("range", settings.range),
        ])
    });
    let storage = bundle.storage_mappings.iter().cloned().map(|settings| {
        options([
            ("source-dir", settings.source_dir),
            ("source-dir-root", settings.source_dir_root),
            ("target-dir", Some(settings.target_dir)),
            ("options", settings.options),
        ])
    });
    bundle_config::Request {
        bundle_id: bundle.id.clone(),
        container_type: bundle.container_type.clone(),
        container_options: container.unwrap_or_default(),
        network_options: network.unwrap_or_default(),
        port_map_add: ports.collect(),
        storage_map_add: storage.collect(),
        meta_attributes: attributes(&bundle.meta_attributes),
        ..Default::default()
    }
}
