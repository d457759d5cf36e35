//! Words Rhapsody's warnings for the names of other programs, such as `pcs status`.
//!
//! Scripts search that text for a resource or a node, and take every line with its name for its state. So a warning that
//! the original would not print must have no such name. The rule reads the text, and so covers any warning.

use crate::build::NO_STONITH;
use crate::types::{Entry, Status, Warning};
use crate::unsupported::ignored_option_without_nodes;

/// The codes of the warnings that pcs prints too.
const ORIGINAL_CODES: &[&str] = &[NO_STONITH, "VERIFY"];

/// The sentences for the commonest warnings that have names. A warning that has no form without names is left out.
const WITHOUT_NAMES: [(&str, &str); 3] = [
    ("NOT_READY", "The cluster is not ready for a failover"),
    ("WAITING_FOR_FENCING", "Recovery waits until a lost node is fenced"),
    ("NODE_IS_OUT", "A node is out for planned work"),
];
/// The fewer words this has, the fewer names it can contain.
const HINT: &str = "More in 'rhapsody status'";

impl Status {
    /// Rewords or removes the warnings of our own that name a resource or a node, and adds one that says where to find them.
    pub fn hide_names_in_warnings(&mut self) {
        let names: Vec<String> = self.names().into_iter().map(str::to_ascii_lowercase).collect();
        let before = std::mem::take(&mut self.warnings);
        for Warning { code, text } in &before {
            let other = WITHOUT_NAMES.iter().filter(|(known, _)| known == code).map(|(_, text)| *text);
            let shortened = ignored_option_without_nodes(text);
            let mut texts = [text.as_str()].into_iter().chain(other).chain(shortened.as_deref());
            let text = texts.find(|text| ORIGINAL_CODES.contains(code) || !has_name(text, &names));
            self.warnings.extend(text.map(|text| Warning::new(code, text)));
        }
        self.warnings.dedup();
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
        names.sort_unstable();
        names.dedup();
        names.retain(|name| !name.is_empty());
        names
    }
}

/// Whether `grep -i` would find one of the lower-case `names`, even inside a longer word.
fn has_name(text: &str, names: &[String]) -> bool {
    let text = text.to_ascii_lowercase();
    names.iter().any(|name| text.contains(name.as_str()))
}
