//! The `crm_resource` commands that get, set and delete parameters, meta attributes, utilization and XML attributes of
//! a resource.

use super::{Call, find};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use crate::compat::xml::{add, print_xml_result};
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_status::relations::Relations;

/// Returns the element name of the sets that the command acts on.
fn kind(call: &Call) -> &'static str {
    if call.args.has("meta") {
        "meta_attributes"
    } else if call.args.has("utilization") {
        "utilization"
    } else {
        "instance_attributes"
    }
}

fn find_nvpair(cib: &Cib, element: Element, kind: &str, name: &str) -> Option<Element> {
    cib.children_named(element, kind).find_map(|block| nvpair::find(cib, block, name))
}

fn id_of(cib: &Cib, element: Element) -> String {
    cib.attr(element, "id").unwrap_or_default().to_owned()
}

pub fn get(call: &Call, cib: &Cib) -> Outcome {
    let (resource, args) = (call.resource()?, &call.args);
    let name = args.value("get-parameter").or(args.value("get-property")).unwrap_or_default();
    let element = find(cib, resource).ok_or_else(Problem::no_such_attribute)?;
    let value = match args.has("element") || args.has("get-property") {
        true => cib.attr(element, name),
        false => {
            // A resource inherits the attributes of its template.
            let template = || find(cib, cib.attr(element, "template")?);
            let pair = find_nvpair(cib, element, kind(call), name);
            let pair = pair.or_else(|| find_nvpair(cib, template()?, kind(call), name));
            // A resource also inherits the meta attributes of its parents.
            let mut ancestor = cib.parent(element).filter(|_| args.has("meta"));
            let inherited = || {
                while let Some(parent) = ancestor {
                    ancestor = cib.parent(parent);
                    if let Some(pair) = find_nvpair(cib, parent, "meta_attributes", name) {
                        return Some(pair);
                    }
                }
                None
            };
            let pair = pair.or_else(inherited);
            pair.and_then(|pair| cib.attr(pair, "value"))
        }
    };
    match value {
        Some(value) if call.is_xml() => {
            return print_xml_result("crm_resource", call.words, |doc, root| {
                let item = add(doc, root, "item", &[("name", name)]);
                doc.set_text(item, value);
            });
        }
        Some(value) => say!("{value}"),
        None => eprintln!("Attribute '{name}' not found for '{resource}'"),
    }
    Ok(Exit::Ok)
}

/// One attribute that was set or deleted.
struct Changed {
    resource: String,
    element: String,
    kind: &'static str,
    set: Option<String>,
    id: String,
}

/// Lists all attributes called `name` within the resource's top-level parent if there are several, because they are
/// easily confused.
fn print_duplicates(call: &Call, cib: &Cib, element: Element, name: &str) {
    if call.args.has("force") || call.is_xml() {
        return;
    }
    let mut top = element;
    while let Some(parent) = cib.parent(top).filter(|parent| Some(*parent) != cib.resources()) {
        top = parent;
    }
    let has_name = |e: &Element| cib.name(*e) == "nvpair" && cib.attr(*e, "name") == Some(name);
    let is_of_kind = |e: &Element| cib.parent(*e).is_some_and(|block| cib.name(block) == kind(call));
    let duplicates: Vec<Element> = cib.descendants(top).filter(has_name).filter(is_of_kind).collect();
    if duplicates.len() < 2 {
        return;
    }
    say!("Multiple attributes match name={name}");
    for pair in duplicates {
        say!("  Value: {} \t(id={})", cib.attr(pair, "value").unwrap_or_default(), id_of(cib, pair));
    }
    say!("");
}

/// Returns the element that a change of `element` applies to. Users often confuse a clone with its child, so the change
/// may be redirected from one to the other.
fn change_target(call: &Call, cib: &Cib, element: Element, name: &str, verb: &str) -> Element {
    let notify = |text: String| {
        if !call.is_xml() {
            say!("{text}");
        }
    };
    if call.args.has("force") || call.args.has("recursive") || kind(call) == "utilization" {
        return element;
    }
    let is_clone = |e: &Element| matches!(cib.name(*e), "clone" | "master" | "bundle");
    if is_clone(&element) {
        let inside = cib.children(element).find(|e| matches!(cib.name(*e), "primitive" | "group"));
        if let Some(child) = inside.filter(|child| find_nvpair(cib, *child, kind(call), name).is_some()) {
            let (child_id, element_id) = (id_of(cib, child), id_of(cib, element));
            notify(format!(
                "A value for '{name}' already exists in child '{child_id}', performing {verb} on that \
                 instead of '{element_id}'"
            ));
            return child;
        }
        return element;
    }
    if call.args.has("meta")
        && find_nvpair(cib, element, kind(call), name).is_none()
        && let Some(parent) = cib.parent(element).filter(is_clone)
        && (verb == "update" || find_nvpair(cib, parent, kind(call), name).is_some())
    {
        let (parent_id, element_id) = (id_of(cib, parent), id_of(cib, element));
        notify(format!("Performing {verb} of '{name}' on '{parent_id}', the parent of '{element_id}'"));
        return parent;
    }
    element
}

pub fn set(call: &mut Call) -> Outcome {
    let resource = call.resource()?.to_owned();
    let name = call.args.value("set-parameter").or(call.args.value("set-property"));
    let name = name.unwrap_or_default().to_owned();
    let Some(value) = call.args.value("parameter-value").map(str::to_owned) else {
        return Err(Problem::usage(format!("You need to supply a value for '{name}' with the -v option")));
    };
    if call.args.has("element") || call.args.has("set-property") {
        call.store.change(|cib| {
            let element = find(cib, &resource).ok_or_else(Problem::no_such_attribute)?;
            cib.set_attr(element, &name, &value);
            Ok(())
        })?;
        return print_success(call, format!("Set attribute: name={name} value={value}"));
    }
    let cib = call.store.cib()?;
    let element = find(&cib, &resource).ok_or_else(Problem::no_such_attribute)?;
    print_duplicates(call, &cib, element, &name);
    let target = change_target(call, &cib, element, &name, "update");
    let mut ids = Vec::new();
    if cib.name(target) == "group" && call.args.has("meta") {
        // A member's own value would override that of the group, so it is updated too.
        let members = cib.children_named(target, "primitive");
        ids.extend(
            members.filter(|m| find_nvpair(&cib, *m, kind(call), &name).is_some()).map(|m| id_of(&cib, m)),
        );
    }
    ids.push(id_of(&cib, target));
    if call.args.has("recursive") {
        let related = Relations::of_itself(&cib, now(), &resource);
        ids.extend(related.map(|relations| relations.dependents()).unwrap_or_default());
    }
    let (kind, set_name) = (kind(call), call.args.value("set-name").map(str::to_owned));
    let pair_id = call.args.value("nvpair").map(str::to_owned);
    let changes = call.store.change(|cib| {
        let set_on = |id: &String| {
            set_attribute(cib, id, kind, set_name.as_deref(), pair_id.as_deref(), (&name, &value))
        };
        ids.iter().map(set_on).collect::<Result<Vec<Changed>, Problem>>()
    })?;
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            let settings = add(doc, root, "resource-settings", &[]);
            for changed in &changes {
                let at = add(doc, settings, &changed.element, &[("id", &changed.resource)]);
                let set = changed.set.as_deref().unwrap_or_default();
                let block = add(doc, at, changed.kind, &[("id", set)]);
                add(doc, block, "nvpair", &[("id", &changed.id), ("value", &value), ("name", &name)]);
            }
        });
    }
    for Changed { resource, set, id, .. } in changes {
        let set = set.map(|set| format!(" set={set}")).unwrap_or_default();
        say!("Set '{resource}' option: id={id}{set} name={name} value={value}");
    }
    Ok(Exit::Ok)
}

/// Sets one attribute. The result includes the id of the set, unless an existing attribute was found without naming its
/// set.
fn set_attribute(
    cib: &mut Cib,
    resource: &str,
    kind: &'static str,
    set: Option<&str>,
    id: Option<&str>,
    (name, value): (&str, &str),
) -> Result<Changed, Problem> {
    let element = find(cib, resource).ok_or_else(Problem::no_such_attribute)?;
    let changed = |cib: &Cib, pair: Element, set: Option<String>| Changed {
        resource: id_of(cib, element),
        element: cib.name(element).to_owned(),
        kind,
        set,
        id: id_of(cib, pair),
    };
    if let Some(pair) = find_nvpair(cib, element, kind, name).filter(|_| set.is_none()) {
        cib.set_attr(pair, "value", value);
        return Ok(changed(cib, pair, None));
    }
    let set_id = set.map_or_else(|| format!("{resource}-{kind}"), str::to_owned);
    let is_wanted = |block: &Element| cib.attr(*block, "id") == Some(set_id.as_str());
    let block = cib.children_named(element, kind).find(is_wanted);
    let block = match block {
        Some(block) => block,
        None => nvpair::new_block(cib, element, kind, &set_id),
    };
    nvpair::set(cib, block, name, value);
    let pair = nvpair::find(cib, block, name).ok_or_else(Problem::no_such_attribute)?;
    if let Some(id) = id {
        cib.set_attr(pair, "id", id);
    }
    let set = Some(id_of(cib, block));
    Ok(changed(cib, pair, set))
}

pub fn delete(call: &mut Call) -> Outcome {
    let resource = call.resource()?.to_owned();
    let name = call.args.value("delete-parameter").unwrap_or_default().to_owned();
    if call.args.has("element") {
        call.store.change(|cib| {
            let element = find(cib, &resource).ok_or_else(Problem::no_such_attribute)?;
            cib.remove_attr(element, &name);
            Ok(())
        })?;
        return print_success(call, format!("Deleted attribute: {name}"));
    }
    let cib = call.store.cib()?;
    let element = find(&cib, &resource).ok_or_else(Problem::no_such_attribute)?;
    print_duplicates(call, &cib, element, &name);
    let target = id_of(&cib, change_target(call, &cib, element, &name, "delete"));
    let kind = kind(call);
    let id = call.store.change(|cib| {
        let element = find(cib, &target).ok_or_else(Problem::no_such_attribute)?;
        let pair = find_nvpair(cib, element, kind, &name)
            .ok_or_else(|| Problem::new(Exit::NoSuch, "Error performing operation: No such object"))?;
        let id = id_of(cib, pair);
        cib.remove(pair);
        Ok(id)
    })?;
    print_success(call, format!("Deleted '{target}' option: id={id} name={name}"))
}

fn print_success(call: &Call, text: String) -> Outcome {
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |_, _| {});
    }
    say!("{text}");
    Ok(Exit::Ok)
}

pub fn delete_resource(call: &mut Call) -> Outcome {
    let resource = call.resource()?.to_owned();
    let Some(kind) = call.args.value("resource-type").map(str::to_owned) else {
        return Err(Problem::usage("You need to specify a resource type with -t"));
    };
    call.store.change(|cib| {
        let element = find(cib, &resource).filter(|e| cib.name(*e) == kind);
        if let Some(element) = element {
            cib.remove(element);
        }
        Ok(())
    })?;
    if call.is_xml() { print_xml_result("crm_resource", call.words, |_, _| {}) } else { Ok(Exit::Ok) }
}
