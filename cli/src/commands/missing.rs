//! Error messages for unknown commands, and for commands of pcs that are not implemented.

use super::{NOUNS, Noun, Verb, nearest_verb};
use crate::failure::Failure;
use crate::suggest;

/// pcs's nouns with their verbs. One that is not implemented is reported as such, instead of as unknown.
const PCS_COMMANDS: &[(&str, &str)] = &[
    ("acl", "config enable disable role user group permission"),
    ("alert", "config create update delete remove recipient"),
    (
        "booth",
        "config setup destroy ticket create delete remove restart sync pull enable disable start stop status \
         enable-authfile clean-enable-authfile",
    ),
    ("cib", "element"),
    ("client", "local-auth"),
    (
        "cluster",
        "setup start stop kill enable disable auth status pcsd-status sync cib cib-push cib-upgrade edit node link \
         uidgid corosync reload destroy verify report config authkey rename",
    ),
    ("config", "show backup restore checkpoint import-cman export"),
    ("constraint", "location order colocation ticket remove delete ref rule config list"),
    ("dr", "config status set-recovery-site destroy"),
    ("host", "auth deauth"),
    (
        "node",
        "attribute utilization standby unstandby maintenance unmaintenance add-remote delete-remote add-guest \
         delete-guest remove-remote remove-guest",
    ),
    ("pcsd", "certkey sync-certificates deauth accept_token status"),
    ("property", "set unset config list defaults describe"),
    ("qdevice", "status setup destroy start stop kill enable disable"),
    ("quorum", "config status device expected-votes unblock update"),
    (
        "resource",
        "config list describe create delete remove enable disable safe-disable restart debug-start debug-stop \
         debug-promote debug-demote debug-monitor move move-with-constraint ban clear standards providers agents \
         update op meta group ungroup clone promotable unclone bundle manage unmanage defaults cleanup refresh \
         failcount relocate utilization relations status",
    ),
    ("status", "status cluster corosync quorum qdevice booth nodes pcsd xml wait query resources config"),
    (
        "stonith",
        "config list describe create update delete remove op meta enable disable cleanup refresh level fence confirm \
         history sbd failcount update-scsi-devices status",
    ),
    ("tag", "config create delete remove update"),
    ("usage", ""),
];

/// Commands that pcs has removed, each with a hint at its replacement.
const REMOVED: &[(&str, &str)] = &[
    ("config export", "'rhapsody config --output-format=cmd' prints the commands"),
    ("pcsd clear-auth", "run 'rhapsody host deauth' and 'rhapsody pcsd deauth'"),
];

/// Explains why the words name no command: it is removed, not implemented, or unknown. Suggests a similar command.
pub fn error(words: &[String]) -> Failure {
    let name = words[0].as_str();
    let line = words.iter().take(2).map(String::as_str).collect::<Vec<_>>().join(" ");
    if let Some((_, instead)) = REMOVED.iter().find(|(removed, _)| *removed == line) {
        return Failure::Message(format!("This form of '{line}' has been removed\nHint: {instead}"));
    }
    let implemented = NOUNS.iter().find(|noun| noun.name == name);
    let in_pcs = PCS_COMMANDS.iter().find(|(noun, _)| *noun == name);
    if implemented.is_none() && in_pcs.is_none() {
        let nouns = NOUNS.iter().map(|noun| noun.name).chain(PCS_COMMANDS.iter().map(|(noun, _)| *noun));
        let near = suggest::nearest(name, nouns.chain(["completion", "lab", "man", "simulate"]));
        // The word may be a verb that needs a noun before it, such as `why` or `check`.
        let has_verb =
            |noun: &&Noun| noun.verbs.iter().flat_map(Verb::spellings).any(|words| words == [name]);
        let with_noun: Vec<String> =
            NOUNS.iter().filter(has_verb).map(|noun| format!("{} {name}", noun.name)).collect();
        let with_noun = Some(with_noun.join("' or '")).filter(|text| !text.is_empty());
        return unknown(name, with_noun.as_deref().or(near), "rhapsody --help");
    }
    if let Some(failure) = implemented.and_then(|noun| partial_match(noun, &words[1..])) {
        return failure;
    }
    let verb = words.get(1).map(String::as_str);
    let verbs = in_pcs.map_or("", |(_, verbs)| *verbs);
    match verb {
        Some(verb) if verbs.split_whitespace().any(|name| name == verb) => {
            let words: Vec<&str> =
                words.iter().take(3).map(String::as_str).take_while(|word| !word.contains('=')).collect();
            Failure::Message(format!("'rhapsody {}' is not there yet", words.join(" ")))
        }
        Some(verb) => {
            let near = implemented.and_then(|noun| nearest_verb(noun, verb));
            let near = near.or_else(|| suggest::nearest(verb, verbs.split_whitespace()));
            let near = near.map(|near| format!("{name} {near}"));
            unknown(&format!("{name} {verb}"), near.as_deref(), &format!("rhapsody {name} --help"))
        }
        None if implemented.is_some() => {
            Failure::Usage { problem: None, usage: crate::help::text::help(&[name]) }
        }
        None => Failure::Message(format!("'rhapsody {name}' is not there yet")),
    }
}

/// Handles words that match only the beginning of a command, such as `resource group ad`.
fn partial_match(noun: &'static Noun, words: &[String]) -> Option<Failure> {
    let verbs = || noun.verbs.iter().flat_map(Verb::spellings);
    let begins = |verb: &Vec<&str>, count: usize| {
        count < verb.len() && count <= words.len() && verb[..count].iter().zip(words).all(|(v, w)| v == w)
    };
    let count = (1..=words.len()).rev().find(|count| verbs().any(|verb| begins(&verb, *count)))?;
    let before = format!("{} {}", noun.name, words[..count].join(" "));
    let next: Vec<&str> = verbs().filter(|verb| begins(verb, count)).map(|verb| verb[count]).collect();
    let Some(word) = words.get(count) else {
        let mut next = next;
        next.dedup();
        let text =
            format!("'{before}' is only the beginning of a command, it goes on with: {}", next.join(", "));
        return Some(Failure::Message(text));
    };
    let near = suggest::nearest(word, next.into_iter()).map(|near| format!("{before} {near}"));
    Some(unknown(&format!("{before} {word}"), near.as_deref(), &format!("rhapsody {} --help", noun.name)))
}

/// Suggests a longer command if the first argument resembles that command's next word, as in `constraint location ad`.
pub fn suggest_longer_command(noun: &Noun, verb: &Verb, words: &[String]) -> Option<String> {
    let word = words.first()?;
    let spelling = verb.spellings().next().unwrap_or_default();
    let longer = noun.verbs.iter().flat_map(Verb::spellings);
    let longer = longer.filter_map(|words| words.strip_prefix(&spelling[..])?.first().copied());
    let near = suggest::nearest(word, longer)?;
    let before = format!("{} {}", noun.name, spelling.join(" "));
    Some(format!("'{word}' is not understood here, did you mean '{} {near}'?", before.trim_end()))
}

fn unknown(words: &str, near: Option<&str>, help: &str) -> Failure {
    let hint = near.map(|near| format!(", did you mean '{near}'?")).unwrap_or_default();
    Failure::Message(format!("unknown command '{words}'{hint}\nHint: '{help}' shows the commands there are"))
}
