//! The tables of commands and options at the end of the bash script. Other programs read them to find out
//! what this version offers, so their form must not change.

use crate::commands::{self, NOUNS, Noun, Verb};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// The key of the top level. An associative array takes no empty key.
const TOP_LEVEL: &str = "-";

const HEADER: &str = "
# For other programs: the words and the options that can follow each command.
# shellcheck disable=SC2034
declare -gA _rhapsody_next _rhapsody_options
";

/// Maps each command, and each prefix of a command, to a set of words.
type Table = BTreeMap<String, BTreeSet<&'static str>>;

#[derive(Default)]
struct Tables {
    next_words: Table,
    options: Table,
}

impl Tables {
    /// Adds one spelling of a verb.
    fn add(&mut self, noun: &Noun, verb: &Verb, spelling: Vec<&'static str>) {
        let mut prefix = vec![noun.name.to_owned()];
        for word in spelling {
            self.next_words.entry(prefix.join(" ")).or_default().insert(word);
            prefix.push(word.to_owned());
            // A prefix gets the options of the command that the prefix alone would run.
            let options = commands::find(&prefix).into_iter().flat_map(Verb::accepted);
            self.options.insert(prefix.join(" "), options.collect());
        }
        self.options.insert(prefix.join(" "), verb.accepted().into_iter().collect());
    }
}

/// Returns the bash code that defines the tables.
pub fn bash() -> String {
    let mut tables = Tables::default();
    let first_words = crate::help::first_words().into_iter().map(|(word, _)| word);
    tables.next_words.insert(TOP_LEVEL.to_owned(), first_words.collect());
    for noun in NOUNS {
        for verb in noun.verbs {
            verb.spellings().for_each(|spelling| tables.add(noun, verb, spelling));
        }
    }
    let mut code = HEADER.to_owned();
    for (name, table) in [("next", tables.next_words), ("options", tables.options)] {
        for (key, words) in table.into_iter().filter(|(_, words)| !words.is_empty()) {
            let _ = writeln!(code, "_rhapsody_{name}['{key}']='{}'", Vec::from_iter(words).join(" "));
        }
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tables_list_commands_and_their_options() {
        let code = bash();
        assert!(code.contains("\n_rhapsody_next['host']='auth deauth list'\n"), "{code}");
        assert!(code.contains("\n_rhapsody_options['host auth']='--force --token -p -u'\n"), "{code}");
    }
}
