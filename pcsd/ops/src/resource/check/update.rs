//! `resource update` of a group that has a check. A group has no parameters of its own, so they are the check's.

use super::{attributes, lookup, monitor_timeout, service, start_operation_timeout};
use crate::resource::create::Attributes;
use crate::resource::{tree, update};
use crate::work::{Stop, Work};
use rhapsody_reports::messages;
use rhapsody_xml::{Document, Element};

/// Takes the options of `resource check add`. Meta attributes go to the group.
pub(in crate::resource) fn update_service(
    work: &mut Work<'_>,
    group: Element,
    request: update::Request,
) -> Result<(), Stop> {
    let id = tree::id(&work.cib, group);
    let checks = lookup::within(&work.cib, group);
    let check = match checks[..] {
        [] => return work.stop(messages::id_not_found_to_update(&id)),
        [check] if request.operations.is_empty() => check,
        _ => {
            let parts = tree::members(&work.cib, group).into_iter().chain(checks);
            let ids: Vec<String> = parts.map(|part| tree::id(&work.cib, part)).collect();
            let reason = format!("this change could mean any part of '{id}'; name one of {}", ids.join(", "));
            return work.stop(messages::request_refused(reason));
        }
    };
    let mut options = request.instance_attributes;
    super::durations_to_seconds(&mut options);
    let mut operations = Vec::new();
    if let Some(text) = options.shift_remove("start_timeout") {
        let timeout = start_operation_timeout(work, Some(&text))?;
        operations.push(changed_operation(&work.cib, check, "start", attributes([("timeout", &timeout)])));
        for member in tree::members(&work.cib, group) {
            service::extend_start_of_unit(work, member, &text)?;
        }
    }
    let mut monitor = Attributes::new();
    monitor.extend(options.shift_remove_entry("interval"));
    monitor.extend(options.get("timeout").map(|text| ("timeout".to_owned(), monitor_timeout(Some(text)))));
    if !monitor.is_empty() {
        operations.push(changed_operation(&work.cib, check, "monitor", monitor));
    }
    let of_check = update::Request {
        resource_id: tree::id(&work.cib, check),
        instance_attributes: options,
        meta_attributes: Attributes::new(),
        operations,
        ..request
    };
    update::run(work, of_check)?;
    if request.meta_attributes.is_empty() {
        return Ok(());
    }
    update::meta(
        work,
        update::MetaRequest { resource_id: id, meta_attrs: request.meta_attributes, ..Default::default() },
    )
}

/// The options of a primitive's operation, with these changes.
pub(super) fn changed_operation(
    doc: &Document,
    primitive: Element,
    name: &str,
    changes: Attributes,
) -> Attributes {
    let mut options = attributes([("name", name)]);
    let present = lookup::operation(doc, primitive, name).into_iter().flat_map(|op| doc.attrs(op));
    options.extend(
        present.filter(|(name, _)| *name != "id").map(|(name, value)| (name.to_owned(), value.to_owned())),
    );
    options.extend(changes);
    options
}
