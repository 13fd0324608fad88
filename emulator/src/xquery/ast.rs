//! The tree of an expression, with its names resolved.

use super::atomic::{Atomic, AtomicType};
use super::functions::Function;
use crate::xml::Name;

/// Prefixes and their namespaces; the empty prefix is the default for elements.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Namespaces(pub(crate) Vec<(String, String)>);

impl Namespaces {
    /// The namespace bound to a prefix.
    pub(crate) fn of(&self, prefix: &str) -> Option<&str> {
        let declared = self.0.iter().rev().find(|(known, _)| known == prefix).map(|(_, uri)| uri.as_str());
        declared.or_else(|| PREDECLARED.iter().find(|(known, _)| *known == prefix).map(|(_, uri)| *uri))
    }
}

/// The namespace of the types of XML Schema.
pub(super) const SCHEMA: &str = "http://www.w3.org/2001/XMLSchema";
/// The namespace of the types that XQuery adds.
pub(super) const DATA_TYPES: &str = "http://www.w3.org/2004/07/xpath-datatypes";
/// The namespace of the functions.
pub(super) const FUNCTIONS: &str = "http://www.w3.org/2004/07/xpath-functions";
/// The namespace of `sql:variable` and `sql:column`.
pub(super) const EXTENSIONS: &str = "urn:schemas-microsoft-com:xml-sql";

/// The prefixes that are predeclared in every expression.
const PREDECLARED: [(&str, &str); 6] = [
    ("xml", "http://www.w3.org/XML/1998/namespace"),
    ("xs", SCHEMA),
    ("xsi", "http://www.w3.org/2001/XMLSchema-instance"),
    ("xdt", DATA_TYPES),
    ("fn", FUNCTIONS),
    ("sql", EXTENSIONS),
];

/// A SQL variable or column that an expression refers to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum External {
    /// `sql:variable("@name")`
    Variable(String),
    /// `sql:column("table.name")`
    Column(String),
}

/// An expression.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Expr {
    /// A literal value.
    Literal(Atomic),
    /// `a, b`; `()` is an empty one.
    Sequence(Vec<Expr>),
    /// `.`
    Context,
    /// `/`
    Root,
    /// `$name`: its index among the variables in scope.
    Variable(usize),
    /// `sql:variable()`, `sql:column()`: its index among the externals.
    External(usize),
    /// A path: a start expression followed by steps.
    Path { start: Box<Expr>, steps: Vec<Step> },
    /// `(..)[predicate]`
    Filter { input: Box<Expr>, predicates: Vec<Expr> },
    /// A function of the library.
    Call { function: Function, arguments: Vec<Expr> },
    /// `x cast as xs:type ?`, `xs:type(x)`
    Cast { operand: Box<Expr>, to: AtomicType },
    /// `and`: true if all operands are true.
    And(Vec<Expr>),
    /// `or`: true if any operand is true.
    Or(Vec<Expr>),
    /// `=`, `eq` and so on.
    Compare { op: Comparison, single: bool, left: Box<Expr>, right: Box<Expr> },
    /// `is`, `<<`, `>>`
    CompareNodes { op: NodeComparison, left: Box<Expr>, right: Box<Expr> },
    /// `+`, `-`, `*`, `div`, `mod`, applied from left to right; a list, so that long sums do not nest
    Arithmetic { first: Box<Expr>, rest: Vec<(Operator, Expr)> },
    /// `-x`
    Negate(Box<Expr>),
    /// `if (..) then .. else ..`
    If { condition: Box<Expr>, then: Box<Expr>, otherwise: Box<Expr> },
    /// `for`, `let`, `where`, `order by`, `return`
    Flwor(Box<Flwor>),
    /// `some $a in x satisfies y`, `every ..`
    Quantified { every: bool, bindings: Vec<Expr>, condition: Box<Expr> },
    /// `<name ..>..</name>`, `element name {..}`
    Element(Box<Element>),
    /// `attribute name {..}`
    Attribute { name: Name, content: Box<Expr> },
    /// `text {..}`
    Text(Box<Expr>),
    /// Text in an element's content.
    Characters(String),
    /// `<!--..-->`
    Comment(String),
    /// `<?target data?>`
    Instruction { target: String, data: String },
}

/// An element to construct.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Element {
    /// Its name.
    pub(super) name: Name,
    /// The prefixes it declares.
    pub(super) declares: Vec<(String, String)>,
    /// Attributes first, then everything in it, in order.
    pub(super) content: Vec<Expr>,
}

/// One step of a path.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Step {
    /// The axis that the step follows.
    pub(super) axis: Axis,
    /// The node test, which selects nodes on the axis.
    pub(super) test: Test,
    /// The predicates, which filter the selected nodes.
    pub(super) predicates: Vec<Expr>,
}

/// The axis of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Axis {
    Child,
    Attribute,
    Itself,
    Parent,
    Descendant,
    DescendantOrSelf,
}

/// The node test of a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Test {
    /// A name; `None` matches any.
    Name { namespace: Option<String>, local: Option<String> },
    /// `node()`
    Node,
    /// `text()`
    Text,
    /// `comment()`
    Comment,
    /// `processing-instruction()`, perhaps with its target
    Instruction(Option<String>),
}

/// A comparison of values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// A comparison of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeComparison {
    Is,
    Before,
    After,
}

/// An arithmetic operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

impl Operator {
    /// As it is written.
    pub(super) fn text(self) -> &'static str {
        match self {
            Operator::Add => "+",
            Operator::Subtract => "-",
            Operator::Multiply => "*",
            Operator::Divide => "div",
            Operator::Modulo => "mod",
        }
    }
}

/// `for .. let .. where .. order by .. return`
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Flwor {
    /// Its variables, outermost first.
    pub(super) clauses: Vec<Clause>,
    /// `where`
    pub(super) condition: Option<Expr>,
    /// `order by`: each key, and whether it is descending.
    pub(super) order: Vec<(Expr, bool)>,
    /// `return`
    pub(super) result: Expr,
}

/// One variable.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Clause {
    /// `for`: each item in turn.
    For(Expr),
    /// `let`: the whole sequence.
    Let(Expr),
}
