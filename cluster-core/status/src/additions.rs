//! Decides which of Rhapsody's warnings appear under the names of other programs, such as `pcs status`.
//!
//! Scripts search that text for a resource or a node, and take every line with its name for its state. So a warning that
//! the original would not print is left out if it has such a name. The rule reads the text, and so covers any warning.

use crate::build::NO_STONITH;
use crate::types::{Entry, Status, Warning};

/// The codes of the warnings that pcs prints too.
const ORIGINAL_CODES: &[&str] = &[NO_STONITH, "VERIFY"];

impl Status {
    /// Removes the warnings of our own that name a resource or a node, and adds one that counts them.
    pub fn hide_names_in_warnings(&mut self) {
        if self.warnings.is_empty() {
            return;
        }
        // As `grep -i` does, this finds a name in any case and inside other words.
        let names: Vec<String> = self.names().into_iter().map(str::to_lowercase).collect();
        let has_name = |text: &str| {
            let text = text.to_lowercase();
            names.iter().any(|name| text.contains(name))
        };
        let count_before = self.warnings.len();
        self.warnings.retain(|warning| ORIGINAL_CODES.contains(&warning.code) || !has_name(&warning.text));
        let hidden = count_before - self.warnings.len();
        if hidden > 0 {
            // The fewer words this has, the fewer names it can contain.
            self.warnings
                .push(Warning::new("WARNINGS_HIDDEN", format!("{hidden} more in 'rhapsody status'")));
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
        names.sort_unstable();
        names.dedup();
        names
    }
}
