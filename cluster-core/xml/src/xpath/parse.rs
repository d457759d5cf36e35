//! Parses an XPath expression into steps.

use super::{Axis, Comparison, Step, Test, Value, Xpath, XpathError};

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
/// The maximum nesting of paths within predicates. Each level multiplies the work.
const PATHS_DEEP_MAX: usize = 2;
/// The maximum nesting of conditions, which bounds the parser's recursion.
const CONDITION_DEPTH_MAX: usize = 32;

impl Xpath {
    pub fn parse(path: &str) -> Result<Xpath, XpathError> {
        let mut parser = Parser { path, pos: 0, depth: 0, path_depth: 0, only_descends: true };
        let mut paths = vec![parser.absolute_path()?];
        while parser.eat("|") {
            paths.push(parser.absolute_path()?);
        }
        parser.skip_space();
        if parser.pos < path.len() {
            return parser.fail("something unexpected");
        }
        Ok(Xpath { paths, only_descends: parser.only_descends })
    }
}

struct Parser<'a> {
    path: &'a str,
    pos: usize,
    depth: usize,
    path_depth: usize,
    only_descends: bool,
}

impl<'a> Parser<'a> {
    fn fail<T>(&self, message: &'static str) -> Result<T, XpathError> {
        Err(XpathError { path: self.path.to_owned(), position: self.pos + 1, message })
    }

    fn rest(&self) -> &'a str {
        &self.path[self.pos..]
    }

    fn skip_space(&mut self) {
        self.pos += self.rest().len() - self.rest().trim_start().len();
    }

    /// Skips white space, and consumes `token` if it is next.
    fn eat(&mut self, token: &str) -> bool {
        self.skip_space();
        let found = self.rest().starts_with(token);
        if found {
            self.pos += token.len();
        }
        found
    }

    fn expect(&mut self, token: &str, message: &'static str) -> Result<(), XpathError> {
        if self.eat(token) { Ok(()) } else { self.fail(message) }
    }

    fn word(&mut self) -> Result<String, XpathError> {
        self.skip_space();
        let rest = self.rest();
        let end = rest
            .find(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | ':')))
            .unwrap_or(rest.len());
        let word = &rest[..end];
        if word.is_empty() || word.starts_with(['-', '.', ':']) || word.ends_with(':') || word.contains("::")
        {
            return self.fail("a name is expected");
        }
        self.pos += end;
        Ok(word.to_owned())
    }

    fn absolute_path(&mut self) -> Result<Vec<Step>, XpathError> {
        let is_enclosed = self.eat("(");
        let Some(deep) = self.slashes() else {
            return self.fail("only absolute paths are known, `/` or `//` is expected");
        };
        let (mut steps, attribute) = self.steps(deep)?;
        if let Some(name) = attribute {
            let tests = vec![Test::Has(Vec::new(), Value::Attribute(name), None)];
            match steps.last_mut() {
                Some(last) => last.tests.extend(tests),
                None => return self.fail("the document has no attributes"),
            }
        }
        if is_enclosed {
            self.expect(")", "`)` is expected")?;
        }
        Ok(steps)
    }

    /// Consumes `/` or `//`, and returns whether it was `//`.
    fn slashes(&mut self) -> Option<bool> {
        self.eat("//").then_some(true).or_else(|| self.eat("/").then_some(false))
    }

    /// Parses steps, and the trailing attribute name if there is one.
    fn steps(&mut self, mut deep: bool) -> Result<(Vec<Step>, Option<String>), XpathError> {
        let mut steps = Vec::new();
        loop {
            if self.eat("@") {
                if deep {
                    steps.push(Step {
                        deep: false,
                        axis: Axis::DescendantOrSelf,
                        name: None,
                        tests: Vec::new(),
                    });
                }
                return Ok((steps, Some(self.word()?)));
            }
            steps.push(self.step(deep)?);
            match self.slashes() {
                Some(next) => deep = next,
                None => return Ok((steps, None)),
            }
        }
    }

    fn step(&mut self, deep: bool) -> Result<Step, XpathError> {
        let (axis, name) = if self.eat("..") {
            (Axis::Parent, None)
        } else if self.eat(".") {
            (Axis::Itself, None)
        } else {
            let axis = AXES.iter().find(|(word, _)| self.eat(word)).map_or(Axis::Child, |(_, axis)| *axis);
            (axis, if self.eat("*") { None } else { Some(self.word()?) })
        };
        self.only_descends &= axis == Axis::Child;
        let mut tests = Vec::new();
        while self.eat("[") {
            tests.push(self.or_expression()?);
            self.expect("]", "`]` is expected")?;
        }
        Ok(Step { deep, axis, name, tests })
    }

    fn or_expression(&mut self) -> Result<Test, XpathError> {
        let mut tests = vec![self.and_expression()?];
        while self.keyword("or") {
            tests.push(self.and_expression()?);
        }
        Ok(if tests.len() == 1 { tests.remove(0) } else { Test::Any(tests) })
    }

    fn and_expression(&mut self) -> Result<Test, XpathError> {
        let mut tests = vec![self.condition()?];
        while self.keyword("and") {
            tests.push(self.condition()?);
        }
        Ok(if tests.len() == 1 { tests.remove(0) } else { Test::All(tests) })
    }

    /// Like `eat`, but `word` must not be the start of a longer name.
    fn keyword(&mut self, word: &str) -> bool {
        self.skip_space();
        let follows = self.rest().strip_prefix(word);
        let found =
            follows.is_some_and(|r| !r.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '-' | '_')));
        if found {
            self.pos += word.len();
        }
        found
    }

    /// Parses one operand of `and`, within the limit of nesting.
    fn condition(&mut self) -> Result<Test, XpathError> {
        if self.depth == CONDITION_DEPTH_MAX {
            return self.fail("nested too deep");
        }
        self.depth += 1;
        let test = self.unbounded_condition();
        self.depth -= 1;
        test
    }

    fn unbounded_condition(&mut self) -> Result<Test, XpathError> {
        if self.eat("(") {
            let test = self.or_expression()?;
            return self.expect(")", "`)` is expected").map(|()| test);
        }
        if self.eat("last()") {
            return Ok(Test::Last);
        }
        if self.keyword("not") {
            self.expect("(", "`(` is expected")?;
            let test = Test::Not(Box::new(self.or_expression()?));
            return self.expect(")", "`)` is expected").map(|()| test);
        }
        for (function, comparison) in
            [("contains(", Comparison::Contains), ("starts-with(", Comparison::StartsWith)]
        {
            if self.eat(function) {
                return self.string_function(comparison);
            }
        }
        let has_position = self.eat("position()");
        if has_position {
            self.expect("=", "`=` is expected")?;
        }
        self.skip_space();
        if has_position || self.rest().starts_with(|c: char| c.is_ascii_digit()) {
            return self
                .word()?
                .parse()
                .map(Test::Position)
                .or_else(|_| self.fail("a whole number is expected"));
        }
        let (path, value) = self.value()?;
        let Some(value) = value else { return Ok(Test::Has(path, Value::Name, None)) };
        let comparison =
            self.eat("!=").then_some(Comparison::IsNot).or_else(|| self.eat("=").then_some(Comparison::Is));
        let expected =
            comparison.map(|comparison| self.literal().map(|text| (comparison, text))).transpose()?;
        Ok(Test::Has(path, value, expected))
    }

    /// Parses the arguments of `contains` or `starts-with`. Paths are refused, because XPath would test only their
    /// first match.
    fn string_function(&mut self, comparison: Comparison) -> Result<Test, XpathError> {
        let (path, value) = self.value()?;
        let Some(value) = value.filter(|_| path.is_empty()) else {
            return self.fail("an attribute of the element or `name()` is expected");
        };
        self.expect(",", "`,` is expected")?;
        let text = self.literal()?;
        self.expect(")", "`)` is expected")?;
        // Every text contains the empty string, even the value of a missing attribute.
        Ok(if text.is_empty() {
            Test::All(Vec::new())
        } else {
            Test::Has(path, value, Some((comparison, text)))
        })
    }

    /// Parses a relative path, and the name or attribute that is tested at its end.
    fn value(&mut self) -> Result<(Vec<Step>, Option<Value>), XpathError> {
        if self.eat("name()") || self.eat("local-name()") {
            return Ok((Vec::new(), Some(Value::Name)));
        }
        if self.path_depth == PATHS_DEEP_MAX && !self.rest().starts_with('@') {
            return self.fail("nested too deep");
        }
        self.path_depth += 1;
        let (path, attribute) = self.steps(false)?;
        self.path_depth -= 1;
        self.only_descends &= path.is_empty();
        Ok((path, attribute.map(Value::Attribute)))
    }

    fn literal(&mut self) -> Result<String, XpathError> {
        self.skip_space();
        let rest = self.rest();
        let Some(quote) = rest.chars().next().filter(|c| matches!(c, '\'' | '"')) else {
            return self.fail("a quoted text is expected");
        };
        let Some(end) = rest[1..].find(quote) else {
            return self.fail("the text does not end");
        };
        self.pos += end + 2;
        Ok(rest[1..=end].to_owned())
    }
}
