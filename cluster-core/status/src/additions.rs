//! Words Rhapsody's warnings for the names of other programs, such as `pcs status`.
//!
//! Scripts search that text for a resource or a node, and take every line with its name for its state. So a warning that
//! the original would not print must have no such name. The rule reads the text, and so covers any warning.

use crate::build::NO_STONITH;
use crate::types::{Entry, Status, Warning};
use std::cmp::Reverse;

/// The codes of the warnings that pcs prints too.
const ORIGINAL_CODES: &[&str] = &[NO_STONITH, "VERIFY"];

const PLACEHOLDER: &str = "***";
/// The fewer words this has, the fewer names it can contain.
const HINT: &str = "More in 'rhapsody status'";

impl Status {
    /// Masks the names of resources and nodes in the warnings of our own, and adds one that says where to find them.
    pub fn hide_names_in_warnings(&mut self) {
        let names: Vec<String> = self.names().into_iter().map(str::to_ascii_lowercase).collect();
        let before = std::mem::take(&mut self.warnings);
        for Warning { code, text } in &before {
            let text = if ORIGINAL_CODES.contains(code) { Some(text.clone()) } else { masked(text, &names) };
            self.warnings.extend(text.map(|text| Warning::new(code, text)));
        }
        if self.warnings != before {
            self.warnings.push(Warning::new("WARNINGS_HIDDEN", HINT));
        }
    }

    /// The names of all nodes, and the ids of all resources without instance numbers.
    fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        for entry in &self.resources {
            names.push(entry.id());
            if let Entry::Clone(clone) = entry {
                names.push(&clone.child);
            }
            let primitives = entry.primitives().into_iter();
            names.extend(primitives.filter_map(|resource| resource.id.split(':').next()));
        }
        // The longest come first, so that `web-clone` is masked before `web`.
        names.sort_unstable_by_key(|name| (Reverse(name.len()), *name));
        names.dedup();
        names.retain(|name| !name.is_empty());
        names
    }
}

/// The text with a placeholder for each of the lower-case `names`, in any case. It is `None` if a name is part of a longer
/// word, which `grep` would find and a placeholder would garble.
fn masked(text: &str, names: &[String]) -> Option<String> {
    let mut text = text.to_owned();
    let mut lower = text.to_ascii_lowercase();
    for name in names {
        let starts: Vec<usize> = lower.match_indices(name.as_str()).map(|(start, _)| start).collect();
        for start in starts.into_iter().rev() {
            let end = start + name.len();
            if lower[..start].ends_with(char::is_alphanumeric)
                || lower[end..].starts_with(char::is_alphanumeric)
            {
                return None;
            }
            text.replace_range(start..end, PLACEHOLDER);
            lower.replace_range(start..end, PLACEHOLDER);
        }
    }
    Some(text)
}
