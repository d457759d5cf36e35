//! Parsers for the arguments of commands: `name=value` pairs, and groups of words that follow a keyword.

use crate::failure::Failure;
use indexmap::IndexMap;
use rhapsody_cib::time;

/// Names and values, in the order of the command line.
pub type Pairs = IndexMap<String, String>;

/// Parses `name=value name=value ...`. A name may be repeated only with the same value.
pub fn pairs(words: &[String]) -> Result<Pairs, Failure> {
    let mut pairs = Pairs::new();
    for word in words {
        let (name, value) = split_pair(word)?;
        match pairs.get(name) {
            Some(earlier) if earlier != value => {
                return Err(Failure::Message(format!(
                    "duplicate option '{name}' with different values '{earlier}' and '{value}'"
                )));
            }
            _ => pairs.insert(name.to_owned(), value.to_owned()),
        };
    }
    Ok(pairs)
}

fn split_pair(word: &str) -> Result<(&str, &str), Failure> {
    match word.split_once('=') {
        None => Err(Failure::Message(format!("missing value of '{word}' option"))),
        Some(("", _)) => Err(Failure::Message(format!("missing key in '{word}' option"))),
        Some(pair) => Ok(pair),
    }
}

/// Splits off the first word, unless it is a `name=value` pair.
pub fn leading_name(words: &[String]) -> (Option<&String>, &[String]) {
    match words {
        [first, rest @ ..] if !first.contains('=') => (Some(first), rest),
        _ => (None, words),
    }
}

/// Arguments split at keywords, such as `op` and `meta`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Groups {
    /// The words before the first keyword.
    pub head: Vec<String>,
    /// Each occurrence of a keyword, with the words up to the next keyword.
    pub groups: Vec<(String, Vec<String>)>,
}

impl Groups {
    pub fn split(words: &[String], keywords: &[&str]) -> Groups {
        let mut head = Vec::new();
        let mut groups: Vec<(String, Vec<String>)> = Vec::new();
        for word in words {
            if keywords.contains(&word.as_str()) {
                groups.push((word.clone(), Vec::new()));
            } else if let Some((_, arguments)) = groups.last_mut() {
                arguments.push(word.clone());
            } else {
                head.push(word.clone());
            }
        }
        Groups { head, groups }
    }

    pub fn has(&self, keyword: &str) -> bool {
        self.groups.iter().any(|(name, _)| name == keyword)
    }

    /// All words of all occurrences of a keyword.
    pub fn flat(&self, keyword: &str) -> Vec<String> {
        self.each(keyword).flatten().cloned().collect()
    }

    /// The words of each occurrence of a keyword.
    pub fn each<'a>(&'a self, keyword: &'a str) -> impl Iterator<Item = &'a [String]> + 'a {
        self.groups.iter().filter(move |(name, _)| name == keyword).map(|(_, words)| words.as_slice())
    }

    /// Fails if one of `keywords` occurs more than once.
    pub fn once(&self, keywords: &[&str]) -> Result<(), Failure> {
        match keywords.iter().find(|keyword| self.each(keyword).count() > 1) {
            Some(keyword) => Err(Failure::Message(format!("'{keyword}' cannot be used more than once"))),
            None => Ok(()),
        }
    }
}

/// Parses the words after each occurrence of `op`. For example, `monitor interval=10s start timeout=60s` gives two
/// operations.
pub fn operations(occurrences: &[&[String]]) -> Result<Vec<Pairs>, Failure> {
    const NAME_MISSING: &str = "When using 'op' you must specify an operation name after 'op'";

    let mut operations = Vec::new();
    for words in occurrences {
        let first = words.first().ok_or_else(|| Failure::message(NAME_MISSING))?;
        if first.contains('=') {
            return Err(Failure::Message(format!("{NAME_MISSING}, found '{first}'")));
        }
        for (name, options) in split_operations(words) {
            if options.is_empty() {
                return Err(Failure::Message(format!(
                    "When using 'op' you must specify an operation name and at least one option; \
                     '{name}' has none"
                )));
            }
            operations.push(operation(name, pairs(options)?));
        }
    }
    Ok(operations)
}

/// Splits the words after `op` into the name and the `name=value` words of each operation.
pub fn split_operations(words: &[String]) -> impl Iterator<Item = (&String, &[String])> {
    words.chunk_by(|_, next| next.contains('=')).filter_map(<[String]>::split_first)
}

/// Returns an operation as requests contain it: the pair `name`, followed by the options.
pub fn operation(name: &str, options: Pairs) -> Pairs {
    let mut operation = Pairs::from([("name".to_owned(), name.to_owned())]);
    operation.extend(options);
    operation
}

/// Prepares an end, such as `18:00`, for pcsd, which may be in another time zone than the caller.
pub fn end_time(text: &str, force: bool) -> Result<String, Failure> {
    let now = crate::target::file::now();
    let text = if force { time::input::forced(text, now, false) } else { text.to_owned() };
    time::input::for_any_zone(&text, now).map_err(Failure::Message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn groups_follow_their_keyword() {
        let groups =
            Groups::split(&words("ip=1 op monitor interval=5s meta a=b op start timeout=1"), &["op", "meta"]);
        assert_eq!(groups.head, ["ip=1"]);
        assert_eq!(groups.flat("meta"), ["a=b"]);
        assert_eq!(groups.each("op").count(), 2);
        assert!(groups.once(&["meta"]).is_ok());
        assert!(groups.once(&["meta", "op"]).is_err());
    }

    #[test]
    fn one_op_keyword_may_carry_several_operations() {
        let line = words("start timeout=300s monitor interval=5s role=Promoted");
        let operations = operations(&[&line]).unwrap();
        assert_eq!(operations.len(), 2);
        assert_eq!(operations[1]["name"], "monitor");
        assert_eq!(operations[1]["role"], "Promoted");
    }

    #[test]
    fn an_operation_needs_a_name_and_an_option() {
        assert!(operations(&[&words("monitor")]).is_err());
        assert!(operations(&[&[]]).is_err());
    }

    #[test]
    fn a_repeated_name_must_repeat_its_value() {
        assert_eq!(pairs(&words("a=b a=b")).unwrap().len(), 1);
        assert!(pairs(&words("a=b a=c")).is_err());
    }

    #[test]
    fn a_pair_needs_a_name_and_is_split_at_the_first_equals_sign() {
        assert!(pairs(&words("=c")).is_err());
        assert_eq!(pairs(&words("a=b=c")).unwrap()["a"], "b=c");
    }
}
