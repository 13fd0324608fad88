//! The static type of an expression: the kind of its items, and whether there may be several.

use std::fmt;

/// The kind of the items.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ItemType {
    /// There are none.
    Nothing,
    /// A document.
    Document,
    /// An element.
    Element,
    /// An attribute.
    Attribute,
    /// A text.
    Text,
    /// A comment or processing instruction.
    Remark,
    /// Nodes of several kinds.
    Node,
    /// Untyped text from a document, which takes the type of the other operand.
    Untyped,
    /// `xs:string`
    String,
    /// `xs:boolean`
    Boolean,
    /// `xs:integer` and related types
    Integer,
    /// `xs:decimal`
    Decimal,
    /// `xs:double`
    Double,
    /// `xs:dateTime`, `xs:date`, `xs:time`
    Moment,
    /// `xs:base64Binary`
    Binary,
    /// An xml value of the SQL statement, which can only be inserted.
    Xml,
}

impl ItemType {
    /// Whether the items are nodes.
    pub(super) fn is_node(self) -> bool {
        use ItemType::{Attribute, Document, Element, Node, Remark, Text};
        matches!(self, Document | Element | Attribute | Text | Remark | Node)
    }

    /// Whether the items are numbers.
    pub(super) fn is_number(self) -> bool {
        matches!(self, ItemType::Integer | ItemType::Decimal | ItemType::Double)
    }

    /// The kind of the values in such items.
    pub(super) fn atomized(self) -> ItemType {
        if self.is_node() { ItemType::Untyped } else { self }
    }

    fn name(self) -> &'static str {
        match self {
            ItemType::Nothing => "empty",
            ItemType::Document => "document",
            ItemType::Element => "element",
            ItemType::Attribute => "attribute",
            ItemType::Text => "text",
            ItemType::Remark => "comment",
            ItemType::Node => "node",
            ItemType::Untyped => "xdt:untypedAtomic",
            ItemType::String => "xs:string",
            ItemType::Boolean => "xs:boolean",
            ItemType::Integer => "xs:integer",
            ItemType::Decimal => "xs:decimal",
            ItemType::Double => "xs:double",
            ItemType::Moment => "xs:dateTime",
            ItemType::Binary => "xs:base64Binary",
            ItemType::Xml => "xml",
        }
    }
}

/// The shape of an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shape {
    /// The kind of items that the expression returns.
    pub(crate) item: ItemType,
    /// There may be more than one.
    pub(crate) many: bool,
    /// The expression constructs its nodes. Few operations are allowed on constructed nodes.
    pub(crate) constructed: bool,
}

impl Shape {
    /// One item at most.
    pub(crate) fn one(item: ItemType) -> Shape {
        Shape { item, many: false, constructed: false }
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.item.name(), if self.many { " *" } else { "" })
    }
}
