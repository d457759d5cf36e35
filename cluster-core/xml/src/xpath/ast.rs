//! The syntax tree of an XPath expression.

/// One step of a path, such as `//primitive[@id='x']`.
#[derive(Debug, Clone)]
pub(super) struct Step {
    /// The separator before the step. The first step of a relative path has [`Separator::Slash`].
    pub separator: Separator,
    pub axis: Axis,
    /// The name that elements must have. `None` stands for `*`.
    pub name: Option<String>,
    pub predicates: Vec<Predicate>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Separator {
    /// `/`: the step is taken from the context node.
    Slash,
    /// `//`: the step is taken from the context node and from each of its descendants.
    DoubleSlash,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Axis {
    Child,
    /// XPath's `self`.
    Itself,
    Parent,
    Ancestor,
    AncestorOrSelf,
    Descendant,
    DescendantOrSelf,
    FollowingSibling,
    PrecedingSibling,
}

/// A condition in square brackets, which an element must satisfy.
#[derive(Debug, Clone)]
pub(super) enum Predicate {
    /// Some element at the end of the relative `path` has the property, and its value passes the comparison if there
    /// is one. An empty path stands for the element itself.
    Has {
        path: Vec<Step>,
        property: Property,
        comparison: Option<Comparison>,
    },
    /// `[2]` or `[position()=2]`, counted from 1.
    Position(usize),
    /// `[last()]`.
    Last,
    /// The operands of `and`. It holds if there are none.
    All(Vec<Predicate>),
    /// The operands of `or`.
    Any(Vec<Predicate>),
    Not(Box<Predicate>),
}

/// The part of an element that a predicate tests.
#[derive(Debug, Clone)]
pub(super) enum Property {
    /// `name()` or `local-name()`.
    Name,
    /// `@name`.
    Attribute(String),
}

/// Compares the value of a [`Property`] with a quoted text.
#[derive(Debug, Clone)]
pub(super) struct Comparison {
    pub operator: Operator,
    pub literal: String,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Operator {
    Equal,
    NotEqual,
    Contains,
    StartsWith,
}
