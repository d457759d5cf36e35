//! The tables of commands and options at the end of the bash script. Other programs read them to find out
//! what this version offers, so their form must not change.

use crate::commands::{self, NOUNS};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

pub fn bash() -> String {
    // An associative array takes no empty key, so the top level is `-`.
    let first = crate::help::first_words().into_iter().map(|(word, _)| word).collect();
    let mut next: BTreeMap<String, BTreeSet<&str>> = BTreeMap::from([("-".to_owned(), first)]);
    let mut options: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for (noun, verb) in NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb))) {
        for words in verb.spellings() {
            let mut key = noun.name.to_owned();
            for word in words {
                next.entry(key.clone()).or_default().insert(word);
                key = format!("{key} {word}");
                // A prefix of a command also gets an entry, with the options of the command that the prefix alone would
                // run.
                let found = commands::find(&key.split(' ').map(str::to_owned).collect::<Vec<_>>());
                options.insert(key.clone(), found.iter().flat_map(|verb| verb.options).copied().collect());
            }
            options.insert(key, verb.options.iter().copied().collect());
        }
    }
    let mut text = String::from(
        "\n# For other programs: the words and the options that can follow each command.\n\
         # shellcheck disable=SC2034\n\
         declare -gA _rhapsody_next _rhapsody_options\n",
    );
    for (name, table) in [("next", next), ("options", options)] {
        for (key, words) in table.into_iter().filter(|(_, words)| !words.is_empty()) {
            let _ = writeln!(text, "_rhapsody_{name}['{key}']='{}'", Vec::from_iter(words).join(" "));
        }
    }
    text
}

#[test]
fn the_tables_list_commands_and_their_options() {
    let text = bash();
    assert!(text.contains("\n_rhapsody_next['host']='auth deauth'\n"), "{text}");
    assert!(text.contains("\n_rhapsody_options['host auth']='--force --token -p -u'\n"), "{text}");
}
