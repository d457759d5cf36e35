//! The `crm_resource` commands that set and delete the settings of a resource, and that delete the resource itself.

use super::settings::{SetKind, Setting};
use super::{Call, ancestors, find_resource, is_clone_or_bundle};
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::now;
use crate::tools::xml::add;
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_status::relations::Relations;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Update,
    Delete,
}

/// The new value of a setting, and where to store it.
struct Assignment<'a> {
    setting: Setting<'a>,
    value: &'a str,
}

/// The place where an [`Assignment`] was stored for one resource.
struct Stored {
    resource_id: String,
    /// The name of the resource's element, such as `primitive`.
    resource_kind: String,
    /// `None` if an existing `nvpair` was updated without naming its set.
    set_id: Option<String>,
    pair_id: String,
}

/// Runs `--set-parameter` and `--set-property`.
pub(super) fn set(call: &mut Call) -> Outcome {
    let id = call.resource()?.to_owned();
    let name = call.args.value("set-parameter").or(call.args.value("set-property"));
    let name = name.unwrap_or_default().to_owned();
    let Some(value) = call.args.value("parameter-value").map(str::to_owned) else {
        return Err(Problem::usage(format!("You need to supply a value for '{name}' with the -v option")));
    };
    if call.args.has_any(&["element", "set-property"]) {
        call.store.change(|cib| {
            let resource = existing_resource(cib, &id)?;
            cib.set_attr(resource, &name, &value);
            Ok(())
        })?;
        call.inform(&format!("Set attribute: name={name} value={value}"));
        return call.print_success();
    }
    let assignment = Assignment { setting: Setting::new(&call.args, &name), value: &value };
    let cib = call.store.cib()?;
    let ids = resources_to_update(call, &cib, &id, assignment.setting)?;
    let stored: Vec<Stored> =
        call.store.change(|cib| ids.iter().map(|id| assignment.store(cib, id)).collect())?;
    assignment.print(call, &stored)
}

/// Runs `--delete-parameter`.
pub(super) fn delete(call: &mut Call) -> Outcome {
    let id = call.resource()?.to_owned();
    let name = call.args.value("delete-parameter").unwrap_or_default().to_owned();
    if call.args.has("element") {
        call.store.change(|cib| {
            let resource = existing_resource(cib, &id)?;
            cib.remove_attr(resource, &name);
            Ok(())
        })?;
        call.inform(&format!("Deleted attribute: {name}"));
        return call.print_success();
    }
    let setting = Setting::new(&call.args, &name);
    let cib = call.store.cib()?;
    let target = choose_and_print_target(call, &cib, &id, setting, Change::Delete)?;
    let ids = with_overriding_members(call, &cib, target, setting);
    let set = setting.set_id.map(|id| format!(" set={id}")).unwrap_or_default();
    let lines = call.store.change(|cib| {
        let mut lines = Vec::new();
        for id in &ids {
            if let Some(pair) = setting.only_in(cib, existing_resource(cib, id)?)? {
                lines.push(format!("Deleted '{id}' option: id={}{set} name={name}", id_of(cib, pair)));
                cib.remove(pair);
            }
        }
        if lines.is_empty() {
            return Err(Problem::new(Exit::NoSuch, "Error performing operation: No such object"));
        }
        Ok(lines)
    })?;
    call.inform(&lines.join("\n"));
    call.print_success()
}

/// Runs `--delete`. Nothing is deleted if `--resource-type` does not match.
pub(super) fn delete_resource(call: &mut Call) -> Outcome {
    let id = call.resource()?.to_owned();
    let Some(kind) = call.args.value("resource-type").map(str::to_owned) else {
        return Err(Problem::usage("You need to specify a resource type with -t"));
    };
    call.store.change(|cib| {
        if let Some(resource) = find_resource(cib, &id).filter(|e| cib.name(*e) == kind) {
            cib.remove(resource);
        }
        Ok(())
    })?;
    call.print_success()
}

/// Returns the ids of all resources that get the new value: the target, the members of a group that would override
/// it, and for a meta attribute with `--recursive` the colocated resources.
/// Prints the notices of [`choose_and_print_target`].
fn resources_to_update(call: &Call, cib: &Cib, id: &str, setting: Setting) -> Result<Vec<String>, Problem> {
    let target = choose_and_print_target(call, cib, id, setting, Change::Update)?;
    let mut ids = with_overriding_members(call, cib, target, setting);
    if call.args.has("recursive")
        && setting.kind == SetKind::Meta
        && let Some(relations) = Relations::of_itself(cib, now(), &id_of(cib, target))
    {
        for dependent in relations.dependents() {
            ids.extend(with_overriding_members(call, cib, existing_resource(cib, &dependent)?, setting));
        }
    }
    Ok(ids)
}

/// Returns the id of `target`, after those of the members whose own meta attribute would override that of their group.
/// `--force` leaves the members alone.
fn with_overriding_members(call: &Call, cib: &Cib, target: Element, setting: Setting) -> Vec<String> {
    let includes_members =
        cib.name(target) == "group" && setting.kind == SetKind::Meta && !call.args.has("force");
    let members = cib.children_named(target, "primitive");
    let overriding = members.filter(|member| includes_members && setting.find_in(cib, *member).is_some());
    overriding.chain([target]).map(|resource| id_of(cib, resource)).collect()
}

/// Returns the resource that a change of resource `id` applies to, and prints a notice if that is another one.
///
/// Users often confuse a clone with its child, so the change is redirected to the child if that has the setting, or to
/// the parent as [`parent_to_change`] describes. It is never redirected with `--force`, or for a
/// utilization value. Without `--force`, a setting that occurs several times in the resource's tree is listed first.
fn choose_and_print_target(
    call: &Call,
    cib: &Cib,
    id: &str,
    setting: Setting,
    change: Change,
) -> Result<Element, Problem> {
    let resource = existing_resource(cib, id)?;
    if call.args.has("force") {
        return Ok(resource);
    }
    print_duplicates(call, cib, resource, setting);
    if setting.kind == SetKind::Utilization {
        return Ok(resource);
    }
    let (name, resource_id) = (setting.name, id_of(cib, resource));
    let verb = if change == Change::Update { "update" } else { "delete" };
    if let Some(child) = child_with_setting(cib, resource, setting) {
        call.inform(&format!(
            "A value for '{name}' already exists in child '{}', performing {verb} on that instead of \
             '{resource_id}'",
            id_of(cib, child)
        ));
        return Ok(child);
    }
    if let Some(parent) = parent_to_change(cib, resource, setting, change) {
        let parent_id = id_of(cib, parent);
        call.inform(&format!(
            "Performing {verb} of '{name}' on '{parent_id}', the parent of '{resource_id}'"
        ));
        return Ok(parent);
    }
    Ok(resource)
}

/// Returns the child of a clone or bundle if that child has the setting.
fn child_with_setting(cib: &Cib, resource: Element, setting: Setting) -> Option<Element> {
    if !is_clone_or_bundle(cib, resource) {
        return None;
    }
    let child = cib.children(resource).find(|e| matches!(cib.name(*e), "primitive" | "group"))?;
    setting.find_in(cib, child).map(|_| child)
}

/// Returns the clone or bundle around `resource`, if the setting is a meta attribute that `resource` does not have
/// itself. For a deletion, the clone or bundle must also have the attribute.
fn parent_to_change(cib: &Cib, resource: Element, setting: Setting, change: Change) -> Option<Element> {
    if setting.kind != SetKind::Meta
        || is_clone_or_bundle(cib, resource)
        || setting.find_in(cib, resource).is_some()
    {
        return None;
    }
    let parent = cib.parent(resource).filter(|parent| is_clone_or_bundle(cib, *parent))?;
    (change == Change::Update || setting.find_in(cib, parent).is_some()).then_some(parent)
}

/// Lists all occurrences of the setting within the resource's top-level parent if there are several, because they are
/// easily confused.
fn print_duplicates(call: &Call, cib: &Cib, resource: Element, setting: Setting) {
    let top_level =
        ancestors(cib, resource).take_while(|e| Some(*e) != cib.resources()).last().unwrap_or(resource);
    let matching: Vec<Element> =
        cib.descendants(top_level).flat_map(|owner| setting.all_in(cib, owner)).collect();
    // They are listed in the order of the document.
    let duplicates: Vec<Element> = cib.descendants(top_level).filter(|e| matching.contains(e)).collect();
    if call.is_xml() || call.args.has("quiet") || duplicates.len() < 2 {
        return;
    }
    say!("Multiple attributes match name={}", setting.name);
    for pair in duplicates {
        say!("  Value: {} \t(id={})", cib.attr(pair, "value").unwrap_or_default(), id_of(cib, pair));
    }
    say!();
}

impl Assignment<'_> {
    /// Stores the value in the resource `id`. An existing `nvpair` is updated where it is.
    fn store(&self, cib: &mut Cib, id: &str) -> Result<Stored, Problem> {
        let resource = existing_resource(cib, id)?;
        let (pair, set_id) = match self.setting.only_in(cib, resource)? {
            Some(pair) => {
                cib.set_attr(pair, "value", self.value);
                (pair, self.setting.set_id.map(str::to_owned))
            }
            None => {
                let set = self.ensure_set(cib, resource, id);
                nvpair::set(cib, set, self.setting.name, self.value);
                let pair =
                    nvpair::find(cib, set, self.setting.name).ok_or_else(Problem::no_such_attribute)?;
                if let Some(pair_id) = self.setting.pair_id {
                    cib.set_attr(pair, "id", pair_id);
                }
                (pair, Some(id_of(cib, set)))
            }
        };
        Ok(Stored {
            resource_id: id_of(cib, resource),
            resource_kind: cib.name(resource).to_owned(),
            set_id,
            pair_id: id_of(cib, pair),
        })
    }

    /// Returns the set of `--set-name`, or else the resource's default set, and creates it if it is missing.
    fn ensure_set(&self, cib: &mut Cib, resource: Element, resource_id: &str) -> Element {
        let kind = self.setting.kind.element_name();
        let set_id = self.setting.set_id.map_or_else(|| format!("{resource_id}-{kind}"), str::to_owned);
        let existing =
            cib.children_named(resource, kind).find(|set| cib.attr(*set, "id") == Some(set_id.as_str()));
        existing.unwrap_or_else(|| nvpair::new_block(cib, resource, kind, &set_id))
    }

    fn print(&self, call: &Call, stored: &[Stored]) -> Outcome {
        let (name, value) = (self.setting.name, self.value);
        if call.is_xml() {
            return call.print_xml(|doc, root| {
                let list = add(doc, root, "resource-settings", &[]);
                for Stored { resource_id, resource_kind, set_id, pair_id } in stored {
                    let resource = add(doc, list, resource_kind, &[("id", resource_id)]);
                    let set_id = set_id.as_deref().unwrap_or_default();
                    let set = add(doc, resource, self.setting.kind.element_name(), &[("id", set_id)]);
                    add(doc, set, "nvpair", &[("id", pair_id), ("value", value), ("name", name)]);
                }
            });
        }
        for Stored { resource_id, set_id, pair_id, .. } in stored {
            let set = set_id.as_ref().map(|id| format!(" set={id}")).unwrap_or_default();
            call.inform(&format!("Set '{resource_id}' option: id={pair_id}{set} name={name} value={value}"));
        }
        Ok(Exit::Ok)
    }
}

fn existing_resource(cib: &Cib, id: &str) -> Result<Element, Problem> {
    find_resource(cib, id).ok_or_else(Problem::no_such_attribute)
}

fn id_of(cib: &Cib, element: Element) -> String {
    cib.attr(element, "id").unwrap_or_default().to_owned()
}
