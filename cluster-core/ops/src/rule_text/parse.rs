//! Parses text into a [`Rule`]. Keywords are case-insensitive. `and` and `or` have the same precedence, and associate
//! to the left.

use super::{Pairs, ParseError, Rule};

#[derive(Debug, Clone, PartialEq, Eq)]
struct Token {
    text: String,
    column: usize,
    quoted: bool,
}

fn tokenize(text: &str) -> Result<Vec<Token>, ParseError> {
    let mut tokens: Vec<Token> = Vec::new();
    let mut chars = text.chars().enumerate().peekable();
    while let Some(&(at, c)) = chars.peek() {
        let column = at + 1;
        if tokens.len() > WORDS_MAX {
            return Err(ParseError::TooLarge(WORDS_MAX, "words"));
        }
        match c {
            c if c.is_whitespace() => {
                chars.next();
            }
            '(' | ')' => {
                chars.next();
                tokens.push(Token { text: c.to_string(), column, quoted: false });
            }
            '"' | '\'' => {
                let mut word = String::new();
                // Adjacent quoted parts are one word, as in a shell: a value may have both kinds of quote.
                while let Some((_, quote)) = chars.next_if(|(_, next)| matches!(next, '"' | '\'')) {
                    loop {
                        match chars.next() {
                            Some((_, end)) if end == quote => break,
                            Some((_, inner)) => word.push(inner),
                            None => return Err(ParseError::Syntax { column }),
                        }
                    }
                }
                tokens.push(Token { text: word, column, quoted: true });
            }
            _ => {
                let mut word = String::new();
                while let Some(&(_, inner)) = chars.peek() {
                    if inner.is_whitespace() || inner == '(' || inner == ')' {
                        break;
                    }
                    word.push(inner);
                    chars.next();
                    // `name="a b"`: the quoted part belongs to the word.
                    if inner == '=' && chars.peek().is_some_and(|(_, next)| *next == '"' || *next == '\'') {
                        let quote = chars.next().map_or('"', |(_, quote)| quote);
                        for (_, inner) in chars.by_ref() {
                            if inner == quote {
                                break;
                            }
                            word.push(inner);
                        }
                    }
                }
                tokens.push(Token { text: word, column, quoted: false });
            }
        }
    }
    if tokens.len() > WORDS_MAX { Err(ParseError::TooLarge(WORDS_MAX, "words")) } else { Ok(tokens) }
}

/// The deepest nesting that is accepted, far beyond any real rule.
const DEPTH_MAX: usize = 64;
const TOO_DEEP: ParseError = ParseError::TooLarge(DEPTH_MAX, "levels of nesting");
/// The most tokens that a rule may have.
const WORDS_MAX: usize = 5000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operator {
    And,
    Or,
}

fn joined(operator: Operator, parts: Vec<Rule>) -> Rule {
    match operator {
        Operator::And => Rule::All(parts),
        Operator::Or => Rule::Any(parts),
    }
}

struct Parser {
    tokens: Vec<Token>,
    /// The index of the next token.
    at: usize,
    /// The column after the text, where an unexpected end is reported.
    end: usize,
}

/// The types of values. A value that equals one of these names must be quoted or preceded by its type.
const VALUE_TYPES: &[&str] = &["string", "integer", "number", "version"];

const COMPARISONS: &[&str] = &["lt", "gt", "lte", "gte", "eq", "ne"];

/// Reads a rule.
pub(super) fn parse(text: &str) -> Result<Rule, ParseError> {
    let mut parser = Parser { tokens: tokenize(text)?, at: 0, end: text.chars().count() + 1 };
    let rule = parser.chain(0)?;
    match parser.tokens.get(parser.at) {
        Some(token) => Err(ParseError::Syntax { column: token.column }),
        None => Ok(match rule {
            Rule::All(_) | Rule::Any(_) => rule,
            single => Rule::All(vec![single]),
        }),
    }
}

impl Parser {
    fn fail<T>(&self) -> Result<T, ParseError> {
        Err(ParseError::Syntax { column: self.tokens.get(self.at).map_or(self.end, |token| token.column) })
    }

    /// The next token in lower case, unless it is quoted.
    fn peek(&self) -> Option<String> {
        self.keyword(self.at)
    }

    /// The token at this index in lower case, unless it is quoted.
    fn keyword(&self, at: usize) -> Option<String> {
        self.tokens.get(at).filter(|token| !token.quoted).map(|token| token.text.to_ascii_lowercase())
    }

    fn is_next(&self, keyword: &str) -> bool {
        self.peek().as_deref() == Some(keyword)
    }

    /// Consumes the next token, which must not be a parenthesis.
    fn word(&mut self) -> Result<String, ParseError> {
        match self.tokens.get(self.at) {
            Some(token) if token.quoted || !matches!(token.text.as_str(), "(" | ")") => {
                self.at += 1;
                Ok(token.text.clone())
            }
            _ => self.fail(),
        }
    }

    /// Parses expressions joined by `and` and `or`. `a or b and c` is `(a or b) and c`, and a group in parentheses
    /// stays a nested rule.
    fn chain(&mut self, depth: usize) -> Result<Rule, ParseError> {
        if depth > DEPTH_MAX {
            return Err(TOO_DEEP);
        }
        let first = self.single(depth)?;
        let Some(mut current) = self.operator() else { return Ok(first) };
        let mut parts = vec![first];
        let mut operator_changes = 0;
        while let Some(next) = self.operator() {
            if next != current {
                operator_changes += 1;
                if operator_changes > DEPTH_MAX {
                    return Err(TOO_DEEP);
                }
                parts = vec![joined(current, parts)];
                current = next;
            }
            self.at += 1;
            parts.push(self.single(depth)?);
        }
        Ok(joined(current, parts))
    }

    fn operator(&self) -> Option<Operator> {
        match self.peek().as_deref() {
            Some("and") => Some(Operator::And),
            Some("or") => Some(Operator::Or),
            _ => None,
        }
    }

    /// Parses one expression, or a group in parentheses.
    fn single(&mut self, depth: usize) -> Result<Rule, ParseError> {
        match self.peek().as_deref() {
            Some("(") => {
                self.at += 1;
                let inner = self.chain(depth + 1)?;
                if self.peek().as_deref() != Some(")") {
                    return self.fail();
                }
                self.at += 1;
                Ok(inner)
            }
            Some(word @ ("defined" | "not_defined")) if !self.next_is_comparison() => {
                let negated = word == "not_defined";
                self.at += 1;
                Ok(Rule::Defined { attribute: self.word()?, negated })
            }
            Some("date") if !self.next_is_comparison_of_attribute() => {
                self.at += 1;
                self.date()
            }
            Some("date-spec") => {
                self.at += 1;
                Ok(Rule::DateSpec(self.pairs()?))
            }
            Some("resource") if !self.next_is_comparison() => {
                self.at += 1;
                self.resource()
            }
            Some("op") if !self.next_is_comparison() => {
                self.at += 1;
                let name = self.word()?;
                Ok(Rule::Op { name, interval: self.interval()? })
            }
            _ => self.compare(),
        }
    }

    /// Parses an optional `interval=10s`. Its value must begin with a digit.
    fn interval(&mut self) -> Result<Option<String>, ParseError> {
        match self.peek().as_deref().and_then(|word| word.strip_prefix("interval=")) {
            Some(interval) if !interval.starts_with(|c: char| c.is_ascii_digit()) => self.fail(),
            Some(interval) => {
                let interval = interval.to_owned();
                self.at += 1;
                Ok(Some(interval))
            }
            None => Ok(None),
        }
    }

    fn next_is_comparison(&self) -> bool {
        self.keyword(self.at + 1).is_some_and(|word| COMPARISONS.contains(&word.as_str()))
    }

    /// `date gt ...` is a date, `date eq ...` an attribute of that name.
    fn next_is_comparison_of_attribute(&self) -> bool {
        matches!(self.keyword(self.at + 1).as_deref(), Some("eq" | "ne" | "lte" | "gte"))
    }

    fn compare(&mut self) -> Result<Rule, ParseError> {
        let attribute = self.word()?;
        let Some(operation) = self.peek().filter(|word| COMPARISONS.contains(&word.as_str())) else {
            return self.fail();
        };
        self.at += 1;
        let kind = self.peek().filter(|word| VALUE_TYPES.contains(&word.as_str()));
        if kind.is_some() {
            self.at += 1;
        }
        let value = self.word()?;
        Ok(Rule::Compare { attribute, operation, kind, value })
    }

    fn date(&mut self) -> Result<Rule, ParseError> {
        match self.peek().as_deref() {
            Some("gt") => {
                self.at += 1;
                let start = Some(self.word()?);
                Ok(Rule::Date { operation: "gt".to_owned(), start, end: None, duration: None })
            }
            Some("lt") => {
                self.at += 1;
                let end = Some(self.word()?);
                Ok(Rule::Date { operation: "lt".to_owned(), start: None, end, duration: None })
            }
            Some("in_range") => {
                self.at += 1;
                let start = if self.is_next("to") { None } else { Some(self.word()?) };
                if !self.is_next("to") {
                    return self.fail();
                }
                self.at += 1;
                let pairs_follow = self.keyword(self.at + 1).is_some_and(|word| word.contains('='));
                if self.is_next("duration") && pairs_follow {
                    self.at += 1;
                    let duration = Some(self.pairs()?);
                    return Ok(Rule::Date { operation: "in_range".to_owned(), start, end: None, duration });
                }
                let end = Some(self.word()?);
                Ok(Rule::Date { operation: "in_range".to_owned(), start, end, duration: None })
            }
            _ => self.fail(),
        }
    }

    fn pairs(&mut self) -> Result<Pairs, ParseError> {
        let mut pairs = Pairs::new();
        while let Some(token) = self.tokens.get(self.at).filter(|token| !token.quoted)
            && let Some((name, value)) = token.text.split_once('=')
        {
            if name.is_empty() || value.is_empty() {
                return self.fail();
            }
            pairs.push((name.to_owned(), value.to_owned()));
            self.at += 1;
        }
        if pairs.is_empty() { self.fail() } else { Ok(pairs) }
    }

    fn resource(&mut self) -> Result<Rule, ParseError> {
        let begin = self.at;
        let name = self.word()?;
        let mut parts = name.splitn(3, ':');
        match (parts.next(), parts.next(), parts.next()) {
            (Some(class), Some(provider), Some(kind)) if !kind.contains(':') => Ok(Rule::Resource {
                class: class.to_owned(),
                provider: provider.to_owned(),
                kind: kind.to_owned(),
            }),
            _ => {
                self.at = begin;
                self.fail()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(text: &str) -> usize {
        match parse(text) {
            Err(ParseError::Syntax { column }) => column,
            other => panic!("{other:?}"),
        }
    }

    /// Parses a shorthand, in which a letter is `defined LETTER` and `&` and `|` are the operators. Returns the
    /// parsed structure in that shorthand, with parentheses.
    fn shape(text: &str) -> String {
        fn of(rule: &Rule) -> String {
            let list = |operator: &str, parts: &[Rule]| {
                format!("({})", parts.iter().map(of).collect::<Vec<_>>().join(operator))
            };
            match rule {
                Rule::All(parts) => list("&", parts),
                Rule::Any(parts) => list("|", parts),
                Rule::Defined { attribute, .. } => attribute.clone(),
                other => format!("{other:?}"),
            }
        }
        let spelled: String = text
            .chars()
            .map(|c| match c {
                '&' => " and ".to_owned(),
                '|' => " or ".to_owned(),
                c if c.is_alphabetic() => format!("defined {c}"),
                c => c.to_string(),
            })
            .collect();
        of(&parse(&spelled).unwrap())
    }

    #[test]
    fn and_and_or_bind_alike_from_the_left() {
        for (text, expected) in [
            ("a", "(a)"),
            ("a&b&c", "(a&b&c)"),
            ("a|b&c", "((a|b)&c)"),
            ("a&b|c&d", "(((a&b)|c)&d)"),
            ("a&(b|c)&d", "(a&(b|c)&d)"),
            ("(a&b)&c", "((a&b)&c)"),
            ("((a|b))", "(a|b)"),
        ] {
            assert_eq!(shape(text), expected, "{text}");
        }
        assert!(parse(&"a eq 1 and b eq 2 or ".repeat(1000)).is_err());
    }

    #[test]
    fn keywords_are_taken_in_any_case() {
        let small = "a eq 1 and defined b or date in_range 2020-01-01 to duration weeks=1";
        let big = "a EQ 1 AND DEFINED b Or DATE In_Range 2020-01-01 TO DURATION weeks=1";
        assert_eq!(parse(big).unwrap(), parse(small).unwrap());
    }

    #[test]
    fn errors_point_at_the_word() {
        assert_eq!(column("bogus expr"), 7);
        assert_eq!(column("a eq 1 and"), 11);
        assert_eq!(column("(a eq 1"), 8);
        assert_eq!(column("a eq string"), 12);
        assert_eq!(column("resource ocf:a:b:c"), 10);
        assert_eq!(column("op monitor interval=soon"), 12);
        assert_eq!(column(""), 1);
        assert!(parse(&"(".repeat(1000)).is_err());
        let chain = |parts| parse(&vec!["defined a"; parts].join(" or "));
        assert!(chain(1000).is_ok() && chain(2000).is_err());
    }
}
