//! `resource utilization`: shows or sets the capacities that resources need.

use super::configured;
use crate::Done;
use crate::commands::node;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use crate::output::nvset_text::{pair, sorted_by_name};
use rhapsody_ops::dto::resources::Primitive;
use rhapsody_ops::node::attribute::Request;
use rhapsody_ops::table;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    configured::refuse_fence_devices(context, words.get(..1).unwrap_or_default(), None)?;
    node::warn_placement(context)?;
    match words {
        [] => show(context, None),
        [id] => show(context, Some(id.as_str())),
        [id, pairs @ ..] => set(context, id, pairs),
    }
}

fn set(context: &mut Context, id: &str, pairs: &[String]) -> Done {
    crate::commands::formats::refuse_json_for_change(context)?;
    let request =
        Request { name: id.to_owned(), attributes: grammar::pairs(pairs)?, force: context.options.force() };
    context.change(table::RESOURCE_UTILIZATION, &request)?;
    Ok(())
}

/// Prints the utilization of one primitive, or of all primitives that have any.
fn show(context: &mut Context, id: Option<&str>) -> Done {
    let mut primitives = configured::for_display(context)?.primitives;
    if let Some(id) = id {
        primitives.retain(|primitive| primitive.id == id);
        if primitives.is_empty() {
            return Err(Failure::Message(format!("Unable to find a resource: {id}")));
        }
    } else {
        primitives.retain(|primitive| !primitive.utilization.is_empty());
    }
    if context.wants_json() {
        let sets = primitives.iter().map(|primitive| (&primitive.id, &primitive.utilization));
        return context.json(&std::collections::BTreeMap::from_iter(sets));
    }
    context.line("Resource Utilization:");
    for primitive in &primitives {
        context.line(format!(" {}: {}", primitive.id, utilization_text(primitive)));
    }
    Ok(())
}

fn utilization_text(primitive: &Primitive) -> String {
    let nvpairs = sorted_by_name(primitive.utilization.iter().flat_map(|set| &set.nvpairs));
    nvpairs.iter().map(|nvpair| pair(&nvpair.name, &nvpair.value)).collect::<Vec<_>>().join(" ")
}
