//! Steps of a path, from one node or from many.

use super::ast::{Axis, Step, Test};
use super::evaluate::{Item, NodeRef};
use crate::xml::{Document, Kind, NodeId};

/// The nodes that a step selects from a node, in document order, before predicates are applied.
pub(super) fn found(step: &Step, from: &NodeRef) -> Vec<Item> {
    let document = &*from.document;
    let fits = |node: &NodeId| fits(&step.test, step.axis, document, *node);
    let nodes: Vec<NodeId> = match step.axis {
        Axis::Child => document.children(from.id).iter().copied().filter(fits).collect(),
        Axis::Attribute => document.attributes(from.id).iter().copied().filter(fits).collect(),
        Axis::Itself => Some(from.id).into_iter().filter(fits).collect(),
        Axis::Parent => document.parent(from.id).into_iter().filter(fits).collect(),
        Axis::DescendantOrSelf => document.subtree(from.id).into_iter().filter(fits).collect(),
        Axis::Descendant => document.subtree(from.id).into_iter().skip(1).filter(fits).collect(),
    };
    nodes.into_iter().map(|id| Item::Node(NodeRef { document: from.document.clone(), id })).collect()
}

fn fits(test: &Test, axis: Axis, document: &Document, node: NodeId) -> bool {
    match (test, document.kind(node)) {
        (Test::Node, _) => true,
        (Test::Text, Kind::Text(_)) | (Test::Comment, Kind::Comment(_)) => true,
        (Test::Instruction(wanted), Kind::Instruction { target, .. }) => {
            wanted.as_ref().is_none_or(|wanted| wanted == target)
        }
        (Test::Name { namespace, local }, Kind::Element { name, .. } | Kind::Attribute { name, .. }) => {
            (axis == Axis::Attribute) == document.is_attribute(node)
                && namespace.as_ref().is_none_or(|wanted| *wanted == name.namespace)
                && local.as_ref().is_none_or(|wanted| *wanted == name.local)
        }
        _ => false,
    }
}

/// Sorts the results from several nodes into document order and removes duplicates.
pub(super) fn in_document_order(items: Vec<Item>) -> Vec<Item> {
    let nodes: Vec<NodeRef> = items.into_iter().filter_map(Item::into_node).collect();
    let follows = |pair: &[NodeRef]| pair[0].is_in(&pair[1].document) && pair[0].id < pair[1].id;
    let mut nodes = nodes;
    if !nodes.windows(2).all(follows) {
        let mut documents: Vec<std::sync::Arc<Document>> = Vec::new();
        for node in &nodes {
            if !documents.iter().any(|known| node.is_in(known)) {
                documents.push(node.document.clone());
            }
        }
        let place = |node: &NodeRef| documents.iter().position(|known| node.is_in(known));
        nodes.sort_by_key(|node| (place(node), node.id));
        nodes.dedup_by(|one, other| one.is_in(&other.document) && one.id == other.id);
    }
    nodes.into_iter().map(Item::Node).collect()
}
