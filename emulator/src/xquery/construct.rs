//! Node constructors. Each constructed node has its own document.

use std::sync::Arc;

use super::ast::{Element, Expr};
use super::atomic::Atomic;
use super::evaluate::{Evaluator, Item, NodeRef};
use super::report::{duplicate_attribute, misplaced_attribute};
use crate::error::SqlError;
use crate::xml::{Document, Kind, NodeId};

/// The items of a constructor.
pub(super) fn items(evaluator: &mut Evaluator<'_>, constructor: &Expr) -> Result<Vec<Item>, SqlError> {
    let kind = match constructor {
        Expr::Element(element) => return self::element(evaluator, element).map(|item| vec![item]),
        Expr::Attribute { name, content } => {
            let value = joined(&evaluator.items(content)?).unwrap_or_default();
            Kind::Attribute { name: name.clone(), value }
        }
        Expr::Text(content) => match joined(&evaluator.items(content)?) {
            Some(text) => Kind::Text(text),
            None => return Ok(Vec::new()),
        },
        Expr::Characters(text) => Kind::Text(text.clone()),
        Expr::Comment(text) => Kind::Comment(text.clone()),
        Expr::Instruction { target, data } => {
            Kind::Instruction { target: target.clone(), data: data.clone() }
        }
        _ => return Ok(Vec::new()),
    };
    let mut document = Document::new();
    let id = document.add(NodeId::ROOT, kind);
    Ok(vec![Item::Node(NodeRef { document: Arc::new(document), id })])
}

/// The values of items with blanks between them; `None` if there are no items.
pub(super) fn joined(items: &[Item]) -> Option<String> {
    let texts: Vec<String> = items.iter().map(Item::text).collect();
    (!texts.is_empty()).then(|| texts.join(" "))
}

fn element(evaluator: &mut Evaluator<'_>, element: &Element) -> Result<Item, SqlError> {
    let mut document = Document::new();
    let kind = Kind::Element { name: element.name.clone(), declares: element.declares.clone() };
    let id = document.add(NodeId::ROOT, kind);
    for part in &element.content {
        let items = evaluator.items(part)?;
        add(&mut document, id, &items)?;
    }
    Ok(Item::Node(NodeRef { document: Arc::new(document), id }))
}

/// Adds the items of one expression to an element: copies of nodes, and values with blanks between them.
fn add(document: &mut Document, element: NodeId, items: &[Item]) -> Result<(), SqlError> {
    let mut after_value = false;
    for item in items {
        match item {
            Item::Atomic(value) => {
                let blank = if after_value { " " } else { "" };
                let text = format!("{blank}{}", Atomic::text(value));
                if !text.is_empty() {
                    document.add(element, Kind::Text(text));
                }
            }
            Item::Node(node) => add_node(document, element, node)?,
        }
        after_value = matches!(item, Item::Atomic(_));
    }
    Ok(())
}

fn add_node(document: &mut Document, element: NodeId, node: &NodeRef) -> Result<(), SqlError> {
    match node.document.kind(node.id) {
        Kind::Attribute { name, .. } => {
            let is_text = |child: &NodeId| matches!(document.kind(*child), Kind::Text(_));
            if !document.children(element).iter().all(is_text) {
                return Err(misplaced_attribute());
            }
            let known = |attribute: &NodeId| {
                let known = document.name(*attribute);
                known.is_some_and(|known| known.local == name.local && known.namespace == name.namespace)
            };
            if document.attributes(element).iter().any(known) {
                return Err(duplicate_attribute(&name.local));
            }
            document.add_copy(element, &node.document, node.id);
        }
        Kind::Text(text) if text.is_empty() => {}
        Kind::Root => {
            for child in node.document.children(node.id) {
                document.add_copy(element, &node.document, *child);
            }
        }
        _ => document.add_copy(element, &node.document, node.id),
    }
    Ok(())
}
