//! Looks up configured resources, for commands that must know what kind of resource an id names.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::dto::resources::Resources;
use rhapsody_ops::resource::tree;
use rhapsody_ops::table;

/// Returns the ids of all primitives, groups, clones and bundles.
pub fn ids(resources: &Resources) -> impl Iterator<Item = &str> {
    let primitives = resources.primitives.iter().map(|primitive| primitive.id.as_str());
    let groups = resources.groups.iter().map(|group| group.id.as_str());
    let clones = resources.clones.iter().map(|clone| clone.id.as_str());
    let bundles = resources.bundles.iter().map(|bundle| bundle.id.as_str());
    primitives.chain(groups).chain(clones).chain(bundles)
}

pub fn is_stonith(resources: &Resources, id: &str) -> bool {
    resources
        .primitives
        .iter()
        .any(|primitive| primitive.id == id && primitive.agent_name.standard == "stonith")
}

/// Returns all configured resources, including fence devices.
pub fn configured(context: &mut Context) -> Result<Resources, Failure> {
    // Read a local CIB directly. The round trip through JSON would take longer than the rest of the command.
    if let Some(cib) = context.cib()? {
        return Ok(rhapsody_ops::dto::resources::read(cib));
    }
    context.run(table::RESOURCE_GET_CONFIGURED_RESOURCES, &Default::default())
}

pub(super) fn has_stonith(context: &mut Context, words: &[String]) -> Result<bool, Failure> {
    Ok(match context.cib()? {
        Some(cib) => words.iter().any(|id| tree::find(cib, id).is_some_and(|r| tree::is_stonith(cib, r))),
        None => {
            let resources = configured(context)?;
            words.iter().any(|word| is_stonith(&resources, word))
        }
    })
}

/// Fails if `words` name a fence device, and suggests the `stonith` verb `instead`.
pub(super) fn refuse_stonith(context: &mut Context, words: &[String], instead: Option<&str>) -> Done {
    if !has_stonith(context, words)? {
        return Ok(());
    }
    Err(Failure::Message(match instead {
        Some(verb) => {
            format!(
                "This command does not accept stonith resources. Please use 'rhapsody stonith {verb}' instead."
            )
        }
        None => "This command does not accept stonith resources.".to_owned(),
    }))
}
