//! `resource delete` and `stonith delete`: check the ids, and remove the resources.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::cib_elements::Request;
use rhapsody_ops::table;
use std::collections::BTreeSet;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    remove(context, words, false)
}

/// Removes resources, or fence devices if `stonith` is true.
pub fn remove(context: &mut Context, words: &[String], stonith: bool) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let mut seen = BTreeSet::new();
    let duplicates: BTreeSet<String> =
        words.iter().filter(|word| !seen.insert(word.as_str())).map(|word| format!("'{word}'")).collect();
    if !duplicates.is_empty() {
        let list: Vec<String> = duplicates.into_iter().collect();
        return Err(Failure::Message(format!("duplicate arguments: {}", list.join(", "))));
    }
    let resources = super::configured(context)?;
    let what = if stonith { "stonith resource" } else { "resource" };
    let exists = |id: &str| super::ids(&resources).any(|other| other == id);
    let missing: BTreeSet<String> =
        words.iter().filter(|word| !exists(word)).map(|word| format!("'{word}'")).collect();
    if !missing.is_empty() {
        let s = if missing.len() == 1 { "" } else { "s" };
        let list: Vec<String> = missing.into_iter().collect();
        let mut text = format!("Unable to find {what}{s}: {}", list.join(", "));
        if !context.options.has("-f") {
            // Ansible's modules recognize a repeated deletion by "does not exist".
            text += &format!("\nHint: {} does not exist in this cluster, so nothing was deleted", list[0]);
        }
        return Err(Failure::Message(text));
    }
    let of_other_kind: BTreeSet<String> = words
        .iter()
        .filter(|word| super::is_stonith(&resources, word) != stonith)
        .map(|word| format!("'{word}'"))
        .collect();
    if !of_other_kind.is_empty() {
        let s = if of_other_kind.len() == 1 { "" } else { "s" };
        let list: Vec<String> = of_other_kind.into_iter().collect();
        let (kind, other) = if stonith { ("resource", "resource") } else { ("stonith resource", "stonith") };
        return Err(Failure::Message(format!(
            "This command cannot remove {kind}{s}: {}. Use 'rhapsody {other} remove' instead.",
            list.join(", ")
        )));
    }
    let mut request = Request { ids: words.to_vec(), force_flags: context.force_flags() };
    // With `--future`, resources are stopped before their removal even if `--force` is given.
    request.force_flags.0.extend(context.options.has("--future").then(|| "STOP".to_owned()));
    context.change(table::CIB_REMOVE_ELEMENTS, &request)
}
