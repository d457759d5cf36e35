//! A recursive-descent parser for XPath expressions.

use super::ast::{Axis, Comparison, Operator, Predicate, Property, Separator, Step};
use super::{Xpath, XpathError};

const AXES: [(&str, Axis); 9] = [
    ("child::", Axis::Child),
    ("self::", Axis::Itself),
    ("parent::", Axis::Parent),
    ("ancestor::", Axis::Ancestor),
    ("ancestor-or-self::", Axis::AncestorOrSelf),
    ("descendant::", Axis::Descendant),
    ("descendant-or-self::", Axis::DescendantOrSelf),
    ("following-sibling::", Axis::FollowingSibling),
    ("preceding-sibling::", Axis::PrecedingSibling),
];
const INFIX_OPERATORS: [(&str, Operator); 2] = [("!=", Operator::NotEqual), ("=", Operator::Equal)];
const STRING_FUNCTIONS: [(&str, Operator); 2] =
    [("contains(", Operator::Contains), ("starts-with(", Operator::StartsWith)];

/// The maximum nesting of paths within predicates. Each level multiplies the work.
const PATHS_DEEP_MAX: usize = 2;
/// The maximum nesting of conditions, which bounds the parser's recursion.
const CONDITION_DEPTH_MAX: usize = 32;

impl Xpath {
    /// Parses an expression. Any syntax outside the [supported part](crate::xpath) of XPath is an error.
    pub fn parse(path: &str) -> Result<Xpath, XpathError> {
        let mut parser =
            Parser { source: path, pos: 0, condition_depth: 0, path_depth: 0, only_descends: true };
        let mut paths = vec![parser.absolute_path()?];
        while parser.eat("|") {
            paths.push(parser.absolute_path()?);
        }
        parser.skip_space();
        if parser.pos < path.len() {
            return parser.fail("unexpected text");
        }
        Ok(Xpath { paths, only_descends: parser.only_descends })
    }
}

struct Parser<'a> {
    source: &'a str,
    /// The offset of the next byte to read.
    pos: usize,
    /// The number of conditions that enclose the position.
    condition_depth: usize,
    /// The number of paths within predicates that enclose the position.
    path_depth: usize,
    /// [`Xpath::only_descends`], for the part that has been parsed.
    only_descends: bool,
}

/// A path such as `a/b` or `a/b/@id`.
struct Path {
    steps: Vec<Step>,
    attribute: Option<String>,
}

/// The left side of a comparison, or the first argument of a function.
struct Operand {
    path: Vec<Step>,
    /// `None` if the path ends in an element.
    property: Option<Property>,
}

// The grammar.
impl Parser<'_> {
    fn absolute_path(&mut self) -> Result<Vec<Step>, XpathError> {
        let is_parenthesized = self.eat("(");
        let Some(separator) = self.eat_separator() else {
            return self.fail("only absolute paths are supported, `/` or `//` is expected");
        };
        let Path { mut steps, attribute } = self.path(separator)?;
        // Only elements can be selected, so `a/@id` is read as `a[@id]`.
        if let Some(name) = attribute {
            let Some(last_step) = steps.last_mut() else {
                return self.fail("the document has no attributes");
            };
            let property = Property::Attribute(name);
            last_step.predicates.push(Predicate::Has { path: Vec::new(), property, comparison: None });
        }
        if is_parenthesized {
            self.expect(")", "`)` is expected")?;
        }
        Ok(steps)
    }

    /// Parses the rest of a path. `separator` is the one before its first step.
    fn path(&mut self, mut separator: Separator) -> Result<Path, XpathError> {
        let mut steps = Vec::new();
        while !self.eat("@") {
            steps.push(self.step(separator)?);
            match self.eat_separator() {
                Some(next) => separator = next,
                None => return Ok(Path { steps, attribute: None }),
            }
        }
        // `//@id` is read as `/descendant-or-self::*/@id`.
        if separator == Separator::DoubleSlash {
            let axis = Axis::DescendantOrSelf;
            steps.push(Step { separator: Separator::Slash, axis, name: None, predicates: Vec::new() });
        }
        Ok(Path { steps, attribute: Some(self.name()?) })
    }

    fn step(&mut self, separator: Separator) -> Result<Step, XpathError> {
        let (axis, name) = if self.eat("..") {
            (Axis::Parent, None)
        } else if self.eat(".") {
            (Axis::Itself, None)
        } else {
            let axis = self.eat_one_of(&AXES).unwrap_or(Axis::Child);
            (axis, if self.eat("*") { None } else { Some(self.name()?) })
        };
        self.only_descends &= axis == Axis::Child;
        let mut predicates = Vec::new();
        while self.eat("[") {
            predicates.push(self.or_expression()?);
            self.expect("]", "`]` is expected")?;
        }
        Ok(Step { separator, axis, name, predicates })
    }

    fn or_expression(&mut self) -> Result<Predicate, XpathError> {
        let mut operands = vec![self.and_expression()?];
        while self.eat_keyword("or") {
            operands.push(self.and_expression()?);
        }
        Ok(if operands.len() == 1 { operands.remove(0) } else { Predicate::Any(operands) })
    }

    fn and_expression(&mut self) -> Result<Predicate, XpathError> {
        let mut operands = vec![self.bounded_condition()?];
        while self.eat_keyword("and") {
            operands.push(self.bounded_condition()?);
        }
        Ok(if operands.len() == 1 { operands.remove(0) } else { Predicate::All(operands) })
    }

    /// Parses a condition, unless that would exceed [`CONDITION_DEPTH_MAX`].
    fn bounded_condition(&mut self) -> Result<Predicate, XpathError> {
        if self.condition_depth == CONDITION_DEPTH_MAX {
            return self.fail("nested too deep");
        }
        self.condition_depth += 1;
        let condition = self.condition();
        self.condition_depth -= 1;
        condition
    }

    /// Parses one operand of `and`.
    fn condition(&mut self) -> Result<Predicate, XpathError> {
        if self.eat("(") {
            self.rest_of_parentheses()
        } else if self.eat("last()") {
            Ok(Predicate::Last)
        } else if self.eat_keyword("not") {
            self.expect("(", "`(` is expected")?;
            Ok(Predicate::Not(Box::new(self.rest_of_parentheses()?)))
        } else if let Some(operator) = self.eat_one_of(&STRING_FUNCTIONS) {
            self.string_function(operator)
        } else if self.eat("position()") {
            self.expect("=", "`=` is expected")?;
            self.position()
        } else if self.rest().starts_with(|c: char| c.is_ascii_digit()) {
            self.position()
        } else {
            self.existence_or_comparison()
        }
    }

    /// Parses the expression after a `(`, and the closing `)`.
    fn rest_of_parentheses(&mut self) -> Result<Predicate, XpathError> {
        let predicate = self.or_expression()?;
        self.expect(")", "`)` is expected")?;
        Ok(predicate)
    }

    fn position(&mut self) -> Result<Predicate, XpathError> {
        match self.name()?.parse() {
            Ok(position) => Ok(Predicate::Position(position)),
            Err(_) => self.fail("a whole number is expected"),
        }
    }

    /// Parses a condition such as `a/b`, `@id` or `@id='x'`.
    fn existence_or_comparison(&mut self) -> Result<Predicate, XpathError> {
        let Operand { path, property } = self.operand()?;
        let Some(property) = property else {
            // Every element has a name, so this tests only that the path leads to an element.
            return Ok(Predicate::Has { path, property: Property::Name, comparison: None });
        };
        let comparison = match self.eat_one_of(&INFIX_OPERATORS) {
            Some(operator) => Some(Comparison { operator, literal: self.literal()? }),
            None => None,
        };
        Ok(Predicate::Has { path, property, comparison })
    }

    /// Parses the arguments of `contains` or `starts-with`. Paths are refused, because XPath would test only their
    /// first match.
    fn string_function(&mut self, operator: Operator) -> Result<Predicate, XpathError> {
        let Operand { path, property } = self.operand()?;
        let Some(property) = property.filter(|_| path.is_empty()) else {
            return self.fail("an attribute of the element or `name()` is expected");
        };
        self.expect(",", "`,` is expected")?;
        let literal = self.literal()?;
        self.expect(")", "`)` is expected")?;
        // Every text contains the empty string, even the value of a missing attribute.
        if literal.is_empty() {
            return Ok(Predicate::All(Vec::new()));
        }
        Ok(Predicate::Has { path, property, comparison: Some(Comparison { operator, literal }) })
    }

    fn operand(&mut self) -> Result<Operand, XpathError> {
        if self.eat("name()") || self.eat("local-name()") {
            return Ok(Operand { path: Vec::new(), property: Some(Property::Name) });
        }
        // An attribute of the element itself needs no path, so it is allowed at any depth.
        if self.path_depth == PATHS_DEEP_MAX && !self.rest().starts_with('@') {
            return self.fail("nested too deep");
        }
        self.path_depth += 1;
        let Path { steps, attribute } = self.path(Separator::Slash)?;
        self.path_depth -= 1;
        self.only_descends &= steps.is_empty();
        Ok(Operand { path: steps, property: attribute.map(Property::Attribute) })
    }
}

// The tokens. Each method that consumes one skips the white space before it, even if the token is not there.
impl<'a> Parser<'a> {
    /// Parses a name or a number. A name may have a namespace prefix, but no axis.
    fn name(&mut self) -> Result<String, XpathError> {
        self.skip_space();
        let rest = self.rest();
        let is_name_char = |c: char| c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':');
        let name = &rest[..rest.find(|c| !is_name_char(c)).unwrap_or(rest.len())];
        if name.is_empty() || name.starts_with(['-', '.', ':']) || name.ends_with(':') || name.contains("::")
        {
            return self.fail("a name is expected");
        }
        self.pos += name.len();
        Ok(name.to_owned())
    }

    /// Parses a text in single or double quotes.
    fn literal(&mut self) -> Result<String, XpathError> {
        self.skip_space();
        let mut chars = self.rest().chars();
        let Some(quote @ ('\'' | '"')) = chars.next() else {
            return self.fail("a quoted text is expected");
        };
        let Some((text, rest)) = chars.as_str().split_once(quote) else {
            return self.fail("the text does not end");
        };
        self.pos = self.source.len() - rest.len();
        Ok(text.to_owned())
    }

    /// Consumes `token` if it is next, and returns whether it was.
    fn eat(&mut self, token: &str) -> bool {
        self.skip_space();
        let is_next = self.rest().starts_with(token);
        if is_next {
            self.pos += token.len();
        }
        is_next
    }

    /// Like `eat`, but `keyword` must not be the start of a longer name.
    fn eat_keyword(&mut self, keyword: &str) -> bool {
        self.skip_space();
        let continues_name = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
        let is_next =
            self.rest().strip_prefix(keyword).is_some_and(|after| !after.starts_with(continues_name));
        if is_next {
            self.pos += keyword.len();
        }
        is_next
    }

    /// Consumes the first token of the table that is next, and returns its meaning.
    fn eat_one_of<T: Copy>(&mut self, table: &[(&str, T)]) -> Option<T> {
        table.iter().find(|(token, _)| self.eat(token)).map(|(_, meaning)| *meaning)
    }

    fn eat_separator(&mut self) -> Option<Separator> {
        self.eat_one_of(&[("//", Separator::DoubleSlash), ("/", Separator::Slash)])
    }

    fn expect(&mut self, token: &str, message: &'static str) -> Result<(), XpathError> {
        if self.eat(token) { Ok(()) } else { self.fail(message) }
    }

    fn skip_space(&mut self) {
        self.pos += self.rest().len() - self.rest().trim_start().len();
    }

    fn rest(&self) -> &'a str {
        &self.source[self.pos..]
    }

    fn fail<T>(&self, message: &'static str) -> Result<T, XpathError> {
        Err(XpathError { path: self.source.to_owned(), position: self.pos + 1, message })
    }
}
