//! Parses text into a [`Rule`]. Keywords are case-insensitive. `and` and `or` have the same precedence, and associate
//! to the left.

use super::tokenize::{Token, tokenize};
use super::{Pairs, ParseError, Rule};

/// The deepest nesting that is accepted, far beyond any real rule.
const DEPTH_MAX: usize = 64;
const TOO_DEEP: ParseError = ParseError::TooLarge { limit: DEPTH_MAX, unit: "levels of nesting" };
/// The most tokens that a rule may have.
const WORDS_MAX: usize = 5000;

/// The types of values. A value that equals one of these names must be quoted or preceded by its type.
const VALUE_TYPES: &[&str] = &["string", "integer", "number", "version"];
const COMPARISONS: &[&str] = &["lt", "gt", "lte", "gte", "eq", "ne"];
/// The comparisons that dates do not have. Before one of them, `date` is the name of a node attribute.
const NON_DATE_COMPARISONS: &[&str] = &["lte", "gte", "eq", "ne"];

/// Parses a rule. The result is always [`Rule::All`] or [`Rule::Any`], even for a single expression.
pub(super) fn parse(text: &str) -> Result<Rule, ParseError> {
    let mut parser =
        Parser { tokens: tokenize(text, WORDS_MAX)?, next: 0, end_column: text.chars().count() + 1 };
    let rule = parser.chain(0)?;
    if parser.next < parser.tokens.len() {
        return parser.fail();
    }
    Ok(match rule {
        Rule::All(_) | Rule::Any(_) => rule,
        expression => Rule::All(vec![expression]),
    })
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operator {
    And,
    Or,
}

impl Operator {
    fn join(self, operands: Vec<Rule>) -> Rule {
        match self {
            Operator::And => Rule::All(operands),
            Operator::Or => Rule::Any(operands),
        }
    }
}

struct Parser {
    tokens: Vec<Token>,
    /// The index of the next token.
    next: usize,
    /// The column after the text, where an unexpected end is reported.
    end_column: usize,
}

/// Access to the tokens.
impl Parser {
    /// A syntax error at the next token.
    fn fail<T>(&self) -> Result<T, ParseError> {
        let column = self.tokens.get(self.next).map_or(self.end_column, |token| token.column);
        Err(ParseError::Syntax { column })
    }

    /// The token at this index in lower case, unless it is quoted.
    fn keyword_at(&self, index: usize) -> Option<String> {
        self.tokens.get(index).filter(|token| !token.quoted).map(|token| token.text.to_ascii_lowercase())
    }

    /// The next token in lower case, unless it is quoted.
    fn peek(&self) -> Option<String> {
        self.keyword_at(self.next)
    }

    /// Whether the token after the next is one of these keywords.
    fn is_followed_by(&self, keywords: &[&str]) -> bool {
        self.keyword_at(self.next + 1).is_some_and(|word| keywords.contains(&word.as_str()))
    }

    /// Consumes and returns the next token if it is one of these keywords.
    fn accept_any(&mut self, keywords: &[&str]) -> Option<String> {
        let keyword = self.peek().filter(|word| keywords.contains(&word.as_str()))?;
        self.next += 1;
        Some(keyword)
    }

    /// Consumes the next token if it is this keyword, and returns whether it was.
    fn accept(&mut self, keyword: &str) -> bool {
        self.accept_any(&[keyword]).is_some()
    }

    /// Consumes the next token, which must be this keyword.
    fn require(&mut self, keyword: &str) -> Result<(), ParseError> {
        if self.accept(keyword) { Ok(()) } else { self.fail() }
    }

    /// Consumes the next token, which must not be a parenthesis.
    fn word(&mut self) -> Result<String, ParseError> {
        match self.tokens.get(self.next) {
            Some(token) if token.quoted || !matches!(token.text.as_str(), "(" | ")") => {
                self.next += 1;
                Ok(token.text.clone())
            }
            _ => self.fail(),
        }
    }
}

/// The grammar. Each method consumes the construct that it is named after.
impl Parser {
    /// Expressions joined by `and` and `or`. `a or b and c` is `(a or b) and c`, and a group in parentheses stays a
    /// nested rule.
    fn chain(&mut self, depth: usize) -> Result<Rule, ParseError> {
        if depth > DEPTH_MAX {
            return Err(TOO_DEEP);
        }
        let first = self.operand(depth)?;
        let Some(mut current) = self.operator() else { return Ok(first) };
        let mut operands = vec![first, self.operand(depth)?];
        // Each change of the operator nests the operands so far one level deeper.
        let mut operator_changes = 0;
        while let Some(operator) = self.operator() {
            if operator != current {
                operator_changes += 1;
                if operator_changes > DEPTH_MAX {
                    return Err(TOO_DEEP);
                }
                operands = vec![current.join(operands)];
                current = operator;
            }
            operands.push(self.operand(depth)?);
        }
        Ok(current.join(operands))
    }

    fn operator(&mut self) -> Option<Operator> {
        if self.accept("and") {
            Some(Operator::And)
        } else if self.accept("or") {
            Some(Operator::Or)
        } else {
            None
        }
    }

    /// A chain in parentheses, or one expression.
    fn operand(&mut self, depth: usize) -> Result<Rule, ParseError> {
        if !self.accept("(") {
            return self.expression();
        }
        let inner = self.chain(depth + 1)?;
        self.require(")")?;
        Ok(inner)
    }

    fn expression(&mut self) -> Result<Rule, ParseError> {
        if self.accept("date-spec") {
            return Ok(Rule::DateSpec(self.pairs()?));
        }
        if !self.is_followed_by(NON_DATE_COMPARISONS) && self.accept("date") {
            return self.date();
        }
        // Before a comparison, the remaining keywords are names of node attributes.
        if self.is_followed_by(COMPARISONS) {
            self.comparison()
        } else if let Some(keyword) = self.accept_any(&["defined", "not_defined"]) {
            Ok(Rule::Defined { attribute: self.word()?, negated: keyword == "not_defined" })
        } else if self.accept("resource") {
            self.resource()
        } else if self.accept("op") {
            Ok(Rule::Op { name: self.word()?, interval: self.interval()? })
        } else {
            self.comparison()
        }
    }

    /// `ATTRIBUTE COMPARISON [TYPE] VALUE`.
    fn comparison(&mut self) -> Result<Rule, ParseError> {
        let attribute = self.word()?;
        let Some(operation) = self.accept_any(COMPARISONS) else { return self.fail() };
        let kind = self.accept_any(VALUE_TYPES);
        let value = self.word()?;
        Ok(Rule::Compare { attribute, operation, kind, value })
    }

    /// An optional `interval=10s`. Its value must begin with a digit.
    fn interval(&mut self) -> Result<Option<String>, ParseError> {
        let word = self.peek().unwrap_or_default();
        let Some(interval) = word.strip_prefix("interval=") else { return Ok(None) };
        if !interval.starts_with(|c: char| c.is_ascii_digit()) {
            return self.fail();
        }
        self.next += 1;
        Ok(Some(interval.to_owned()))
    }

    /// `gt START`, `lt END`, or `in_range` and a range.
    fn date(&mut self) -> Result<Rule, ParseError> {
        let Some(operation) = self.accept_any(&["gt", "lt", "in_range"]) else { return self.fail() };
        match operation.as_str() {
            "gt" => Ok(Rule::Date { operation, start: Some(self.word()?), end: None, duration: None }),
            "lt" => Ok(Rule::Date { operation, start: None, end: Some(self.word()?), duration: None }),
            _ => self.date_range(),
        }
    }

    /// `[START] to END`, or `[START] to duration NAME=VALUE...`.
    fn date_range(&mut self) -> Result<Rule, ParseError> {
        let start = if self.peek().as_deref() == Some("to") { None } else { Some(self.word()?) };
        self.require("to")?;
        let operation = "in_range".to_owned();
        let pairs_follow = self.keyword_at(self.next + 1).is_some_and(|word| word.contains('='));
        if pairs_follow && self.accept("duration") {
            Ok(Rule::Date { operation, start, end: None, duration: Some(self.pairs()?) })
        } else {
            Ok(Rule::Date { operation, start, end: Some(self.word()?), duration: None })
        }
    }

    /// One or more `NAME=VALUE`.
    fn pairs(&mut self) -> Result<Pairs, ParseError> {
        let mut pairs = Pairs::new();
        while let Some(token) = self.tokens.get(self.next).filter(|token| !token.quoted)
            && let Some((name, value)) = token.text.split_once('=')
        {
            if name.is_empty() || value.is_empty() {
                return self.fail();
            }
            pairs.push((name.to_owned(), value.to_owned()));
            self.next += 1;
        }
        if pairs.is_empty() { self.fail() } else { Ok(pairs) }
    }

    /// `CLASS:PROVIDER:TYPE`, in which any part may be empty.
    fn resource(&mut self) -> Result<Rule, ParseError> {
        let agent = self.word()?;
        let parts: Vec<&str> = agent.split(':').collect();
        let [class, provider, kind] = parts[..] else {
            // Report the error at the agent's name.
            self.next -= 1;
            return self.fail();
        };
        Ok(Rule::Resource { class: class.to_owned(), provider: provider.to_owned(), kind: kind.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error_column(text: &str) -> usize {
        match parse(text) {
            Err(ParseError::Syntax { column }) => column,
            other => panic!("{other:?}"),
        }
    }

    /// Parses a shorthand, in which a letter is `defined LETTER` and `&` and `|` are the operators. Returns the
    /// parsed structure in that shorthand, with parentheses.
    fn shape(text: &str) -> String {
        let spelled: String = text
            .chars()
            .map(|c| match c {
                '&' => " and ".to_owned(),
                '|' => " or ".to_owned(),
                c if c.is_alphabetic() => format!("defined {c}"),
                c => c.to_string(),
            })
            .collect();
        shorthand(&parse(&spelled).unwrap())
    }

    fn shorthand(rule: &Rule) -> String {
        let join = |operator: &str, operands: &[Rule]| {
            format!("({})", operands.iter().map(shorthand).collect::<Vec<_>>().join(operator))
        };
        match rule {
            Rule::All(operands) => join("&", operands),
            Rule::Any(operands) => join("|", operands),
            Rule::Defined { attribute, .. } => attribute.clone(),
            other => format!("{other:?}"),
        }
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
    }

    #[test]
    fn keywords_are_taken_in_any_case() {
        let lower_case = "a eq 1 and defined b or date in_range 2020-01-01 to duration weeks=1";
        let mixed_case = "a EQ 1 AND DEFINED b Or DATE In_Range 2020-01-01 TO DURATION weeks=1";
        assert_eq!(parse(mixed_case).unwrap(), parse(lower_case).unwrap());
    }

    #[test]
    fn errors_point_at_the_word() {
        assert_eq!(error_column("bogus expr"), 7);
        assert_eq!(error_column("a eq 1 and"), 11);
        assert_eq!(error_column("(a eq 1"), 8);
        assert_eq!(error_column("a eq string"), 12);
        assert_eq!(error_column("resource ocf:a:b:c"), 10);
        assert_eq!(error_column("op monitor interval=soon"), 12);
        assert_eq!(error_column(""), 1);
    }

    #[test]
    fn a_rule_that_is_too_deep_or_too_long_is_refused() {
        assert!(parse(&"(".repeat(1000)).is_err());
        assert!(parse(&"a eq 1 and b eq 2 or ".repeat(1000)).is_err());
        let chain = |parts| parse(&vec!["defined a"; parts].join(" or "));
        assert!(chain(1000).is_ok() && chain(2000).is_err());
    }
}
