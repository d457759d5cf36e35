//! Finds what may come next in a command, from the synopsis in its help.
//!
//! A synopsis has `[optional]` and `(grouped)` parts, ` | ` between alternatives and `...` for repetition. Its words are
//! keywords (`before|after`), assignments (`node=<node>`) and placeholders (`<resource id>`).

use std::collections::BTreeSet;

pub const ACTIONS: &str =
    "monitor|start|stop|promote|demote|migrate_to|migrate_from|notify|reload|reload-agent";
pub const ROLES: &str = "Started|Promoted|Unpromoted|Stopped";

enum Part {
    Word(&'static str),
    /// Alternatives, each a sequence.
    Group(Vec<Vec<Part>>),
    Optional(Box<Part>),
    Repeated(Box<Part>),
}

/// The words of the synopsis that may follow those that were typed.
pub fn expected(synopsis: &'static str, typed: &[&str]) -> BTreeSet<&'static str> {
    let words = synopsis.split([' ', '|', '[', ']', '(', ')']);
    let mut depth = 0;
    // Keywords are the words outside `<...>`. A placeholder does not match them.
    let keywords = words.filter(|word| {
        let is_outside = depth == 0 && !word.contains(['<', '=']);
        depth = (depth + word.matches('<').count()).saturating_sub(word.matches('>').count());
        is_outside
    });
    let mut matcher = Matcher { typed, keywords: keywords.collect(), expected: BTreeSet::new() };
    matcher.ends(&alternatives(&mut { synopsis }), &BTreeSet::from([0]));
    matcher.expected
}

/// Reads up to a closing bracket or the end.
fn alternatives(rest: &mut &'static str) -> Part {
    let mut sequences = vec![Vec::new()];
    loop {
        *rest = rest.trim_start();
        let mut part = match rest.chars().next() {
            None => break,
            Some(first @ (']' | ')' | '|' | '[' | '(')) => {
                *rest = &rest[1..];
                match first {
                    '[' => Part::Optional(Box::new(alternatives(rest))),
                    '(' => alternatives(rest),
                    '|' => {
                        sequences.push(Vec::new());
                        continue;
                    }
                    _ => break,
                }
            }
            Some(_) => Part::Word(word(rest)),
        };
        if let Some(after) = rest.strip_prefix("...") {
            (*rest, part) = (after, Part::Repeated(Box::new(part)));
        }
        if let Some(sequence) = sequences.last_mut() {
            sequence.push(part);
        }
    }
    Part::Group(sequences)
}

/// Brackets that open within a word belong to it, as in `<node>[=<score>]`.
fn word(rest: &mut &'static str) -> &'static str {
    let (text, mut depth) = (*rest, 0);
    let end = text.char_indices().find(|(at, c)| {
        let is_end =
            depth == 0 && (matches!(c, ' ' | ']' | ')') || (*at > 0 && text[*at..].starts_with("...")));
        // `< <file>` begins with a redirection.
        depth += i32::from(*c == '[' || (*c == '<' && !text[*at..].starts_with("< ")))
            - i32::from(matches!(c, ']' | '>'));
        is_end
    });
    let word;
    (word, *rest) = text.split_at(end.map_or(text.len(), |(at, _)| at));
    word
}

/// Returns whether `word` is a placeholder for any number of `name=value` pairs.
pub fn is_list(word: &str) -> bool {
    word.ends_with(" options>") || matches!(word, "<parameters>" | "<meta>" | "<clone meta>")
}

struct Matcher<'a> {
    typed: &'a [&'a str],
    keywords: Vec<&'static str>,
    expected: BTreeSet<&'static str>,
}

impl Matcher<'_> {
    /// The positions at which a part can end, if it begins at one of `starts`.
    fn ends(&mut self, part: &Part, starts: &BTreeSet<usize>) -> BTreeSet<usize> {
        match part {
            Part::Word(word) if is_list(word) || *word == "<rule>" => {
                let mut ends = repeat(starts, |starts| self.word(word, starts));
                // `op monitor` needs no option before the next action.
                ends.extend(starts.iter().filter(|_| *word == "<operation options>"));
                ends
            }
            Part::Word(word) => self.word(word, starts),
            Part::Group(sequences) => {
                let of_sequence = |sequence: &Vec<Part>| {
                    sequence.iter().fold(starts.clone(), |at, part| self.ends(part, &at))
                };
                sequences.iter().flat_map(of_sequence).collect()
            }
            Part::Optional(part) => &self.ends(part, starts) | starts,
            Part::Repeated(part) => repeat(starts, |starts| self.ends(part, starts)),
        }
    }

    fn word(&mut self, word: &'static str, starts: &BTreeSet<usize>) -> BTreeSet<usize> {
        if starts.contains(&self.typed.len()) {
            self.expected.insert(word);
        }
        starts
            .iter()
            .filter(|at| self.typed.get(**at).is_some_and(|typed| self.fits(word, typed)))
            .map(|at| at + 1)
            .collect()
    }

    fn fits(&self, word: &str, typed: &str) -> bool {
        let is_among = |words: &str| words.split('|').any(|word| word.eq_ignore_ascii_case(typed));
        match word.split_once('=') {
            _ if is_list(word) => typed.contains('='),
            Some((name, _)) if !name.starts_with('<') => {
                typed.split_once('=').is_some_and(|(given, _)| given == name)
            }
            // `<node>[=<score>]` matches with and without a score.
            Some((name, _)) => typed.contains('=') || name.ends_with('['),
            None => match word {
                "<action>" => is_among(ACTIONS),
                "<role>" => is_among(ROLES),
                "<rule>" | "<text>" | "<xpath>" | "<value>" | "<reason>" => true,
                _ if word.starts_with('<') => !typed.contains('=') && !self.keywords.contains(&typed),
                _ => is_among(word),
            },
        }
    }
}

/// Returns the positions that one or more repetitions of `step` can reach.
fn repeat(
    starts: &BTreeSet<usize>,
    mut step: impl FnMut(&BTreeSet<usize>) -> BTreeSet<usize>,
) -> BTreeSet<usize> {
    let (mut reached, mut frontier) = (BTreeSet::new(), step(starts));
    while !frontier.is_empty() {
        reached.extend(&frontier);
        frontier = &step(&frontier) - &reached;
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_position_decides_what_is_expected() {
        const LOCATION: &str =
            "<resource> (prefers|avoids (<node>[=<score>])... | rule [<rule options>] <rule>)";
        const ORDER: &str = "[<action>] <resource id> then [<action>] <resource id> [<order options>]";
        for (synopsis, typed, wanted) in [
            (LOCATION, "", "<resource>"),
            (LOCATION, "a", "prefers|avoids, rule"),
            (LOCATION, "a avoids n1=5 n2", "<node>[=<score>]"),
            (ORDER, "a", "then"),
            (ORDER, "promote a then", "<action>, <resource id>"),
            (ORDER, "a then b kind=Optional", "<order options>"),
            ("<id> [<node>] [node=<node>]", "a n1 node=n1", ""),
        ] {
            let typed: Vec<&str> = typed.split_whitespace().collect();
            assert_eq!(Vec::from_iter(expected(synopsis, &typed)).join(", "), wanted, "{typed:?}");
        }
    }

    #[test]
    fn every_synopsis_is_read_whole_and_takes_any_words() {
        let mut random = fastrand::Rng::with_seed(1);
        for (noun, verb) in
            crate::commands::NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb)))
        {
            let synopsis = crate::help::synopsis(noun.name, verb);
            let mut rest = synopsis;
            alternatives(&mut rest);
            assert_eq!(rest, "", "{synopsis}");
            let words: Vec<&str> = synopsis.split([' ', '|', '[', ']']).chain(["a", "a=b", "é"]).collect();
            for _ in 0..20 {
                let typed: Vec<&str> =
                    (0..random.usize(..6)).map(|_| words[random.usize(..words.len())]).collect();
                assert!(expected(synopsis, &typed).iter().all(|word| !word.is_empty()), "{synopsis}");
            }
        }
    }
}
