//! Generates random command lines from valid, plausible and unusual words.
//!
//! The probabilities have no deeper meaning. They make enough commands succeed, and still reach the error paths.

use super::Random;
use super::vocabulary::{IDS, KEYWORDS, NODES, OPTIONS, PAIRS, TEMPLATES, UNUSUAL_WORDS};
use crate::commands::{NOUNS, Verb};
use crate::help;

/// Nouns that are excluded, because their commands access other files or start programs.
const EXCLUDED_NOUNS: &[&str] = &["cluster", "config", "booth", "qdevice", "quorum", "status"];

const LONG_WORD_LEN: usize = 10_000;

/// A noun's name and one of its verbs.
pub type Command = (&'static str, &'static Verb);

/// Returns every command that only reads or changes a CIB.
pub fn cib_commands() -> Vec<Command> {
    NOUNS
        .iter()
        .filter(|noun| !EXCLUDED_NOUNS.contains(&noun.name))
        .flat_map(|noun| noun.verbs.iter().map(|verb| (noun.name, verb)))
        .filter(|(_, verb)| verb.works_on_cib())
        .collect()
}

/// Generates a command line from a template, or for one of `commands`.
pub fn generate(random: &mut Random, commands: &[Command]) -> Vec<String> {
    let (noun, verb) = random.pick(commands);
    if random.one_in(2) {
        return from_template(random);
    }
    let mut words: Vec<String> =
        std::iter::once(noun).chain(verb.spellings().next().unwrap_or_default()).map(str::to_owned).collect();
    add_arguments(&mut words, random, help::synopsis(noun, verb));
    add_options(&mut words, random, verb);
    if random.one_in(6) && words.len() > 2 {
        swap_two_after_noun(&mut words, random);
    }
    words
}

/// Generates a command line that is likely to succeed.
pub fn from_template(random: &mut Random) -> Vec<String> {
    let template = random.pick(TEMPLATES);
    let fill_in = |word: &str| {
        word.replace("@pair", random.pick(PAIRS))
            .replace("@node", random.pick(NODES))
            .replace("@id", random.pick(IDS))
    };
    template.split_whitespace().map(fill_in).collect()
}

/// Adds arguments that either roughly follow the synopsis, or are arbitrary.
fn add_arguments(words: &mut Vec<String>, random: &mut Random, synopsis: &str) {
    let is_arbitrary = random.one_in(4);
    if !is_arbitrary {
        words.extend(synopsis.split_whitespace().filter_map(|token| argument_for(token, random)));
    }
    let has_surplus = random.one_in(3);
    let arbitrary_count = if is_arbitrary {
        random.below(9)
    } else if has_surplus {
        1 + random.below(3)
    } else {
        0
    };
    for _ in 0..arbitrary_count {
        words.push(arbitrary_word(random).to_owned());
    }
    if random.one_in(60) {
        words.push("x".repeat(LONG_WORD_LEN));
    }
}

/// Returns an argument for one token of a synopsis. An optional token is left out half of the time.
fn argument_for(token: &str, random: &mut Random) -> Option<String> {
    if token.starts_with('[') && random.one_in(2) {
        return None;
    }
    let bare = token.trim_matches(['[', ']', '(', ')', '.', '|']);
    if bare.starts_with('<') {
        let choices = if bare.contains('=') { PAIRS } else { IDS };
        return Some(random.pick(choices).to_owned());
    }
    // `<resource id>` consists of two tokens, and only the first produces an argument.
    let is_keyword = !bare.is_empty() && !bare.ends_with('>') && !bare.starts_with('-');
    is_keyword.then(|| bare.split('|').next().unwrap_or(bare).to_owned())
}

fn arbitrary_word(random: &mut Random) -> &'static str {
    let choices = match random.below(10) {
        0..=3 => IDS,
        4..=6 => PAIRS,
        7..=8 => KEYWORDS,
        _ => UNUSUAL_WORDS,
    };
    random.pick(choices)
}

/// Adds up to two options. Most are ones that the verb accepts, and few are repeated.
fn add_options(words: &mut Vec<String>, random: &mut Random, verb: &Verb) {
    let accepted: Vec<&str> = verb.options.iter().copied().filter(|name| OPTIONS.contains(name)).collect();
    for _ in 0..random.below(3) {
        let choices = if accepted.is_empty() || random.one_in(6) { OPTIONS } else { accepted.as_slice() };
        let option = random.pick(choices);
        let is_repeated = words.iter().any(|word| word == option);
        if !is_repeated || random.one_in(9) {
            words.push(option.to_owned());
        }
    }
}

fn swap_two_after_noun(words: &mut [String], random: &mut Random) {
    let after_noun = &mut words[1..];
    let (first, second) = (random.below(after_noun.len()), random.below(after_noun.len()));
    after_noun.swap(first, second);
}
