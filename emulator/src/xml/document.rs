//! The tree of an XML value: a document or a fragment, whose top-level nodes are the children of its root.
//!
//! Nodes are numbered in document order as they are parsed. Nodes added later get higher numbers.

/// How many levels of elements a value may have (error 6335).
pub(super) const DEEPEST: usize = 128;

/// A node of one document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct NodeId(u32);

impl NodeId {
    /// The document itself.
    pub(crate) const ROOT: NodeId = NodeId(0);
}

/// The name of an element or attribute.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Name {
    /// As written; empty for none.
    pub(crate) prefix: String,
    /// Empty for none.
    pub(crate) namespace: String,
    /// The part after the colon.
    pub(crate) local: String,
}

/// The kind of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The document.
    Root,
    /// An element.
    Element {
        /// Its name.
        name: Name,
        /// The prefixes it declares with their namespaces; an empty prefix is the default.
        declares: Vec<(String, String)>,
    },
    /// An attribute.
    Attribute {
        /// Its name.
        name: Name,
        /// Its value.
        value: String,
    },
    /// Text; never empty, and never beside another text.
    Text(String),
    /// `<!--..-->`
    Comment(String),
    /// `<?target data?>`
    Instruction {
        /// The target of the processing instruction.
        target: String,
        /// The text after the target.
        data: String,
    },
}

#[derive(Debug, Clone)]
struct Node {
    parent: Option<NodeId>,
    kind: Kind,
    attributes: Vec<NodeId>,
    children: Vec<NodeId>,
}

/// The tree.
#[derive(Debug, Clone)]
pub(crate) struct Document {
    nodes: Vec<Node>,
}

impl Document {
    /// A document without content.
    pub(crate) fn new() -> Document {
        let root = Node { parent: None, kind: Kind::Root, attributes: Vec::new(), children: Vec::new() };
        Document { nodes: vec![root] }
    }

    /// The kind of a node.
    pub(crate) fn kind(&self, node: NodeId) -> &Kind {
        &self.node(node).kind
    }

    /// The parent of a node.
    pub(crate) fn parent(&self, node: NodeId) -> Option<NodeId> {
        self.node(node).parent
    }

    /// The children of a node, without attributes.
    pub(crate) fn children(&self, node: NodeId) -> &[NodeId] {
        &self.node(node).children
    }

    /// Its attributes.
    pub(crate) fn attributes(&self, node: NodeId) -> &[NodeId] {
        &self.node(node).attributes
    }

    /// The name of an element or attribute.
    pub(crate) fn name(&self, node: NodeId) -> Option<&Name> {
        match self.kind(node) {
            Kind::Element { name, .. } | Kind::Attribute { name, .. } => Some(name),
            _ => None,
        }
    }

    /// Whether it is an attribute.
    pub(crate) fn is_attribute(&self, node: NodeId) -> bool {
        matches!(self.kind(node), Kind::Attribute { .. })
    }

    /// All text in a node; the value of an attribute, comment or instruction.
    pub(crate) fn string(&self, node: NodeId) -> String {
        match self.kind(node) {
            Kind::Text(text) | Kind::Comment(text) => text.clone(),
            Kind::Attribute { value, .. } => value.clone(),
            Kind::Instruction { data, .. } => data.clone(),
            Kind::Root | Kind::Element { .. } => {
                let mut whole = String::new();
                self.collect_text(node, &mut whole);
                whole
            }
        }
    }

    fn collect_text(&self, node: NodeId, whole: &mut String) {
        for child in self.children(node) {
            match self.kind(*child) {
                Kind::Text(text) => whole.push_str(text),
                _ => self.collect_text(*child, whole),
            }
        }
    }

    /// The node and all its descendants except attributes, in document order.
    pub(crate) fn subtree(&self, node: NodeId) -> Vec<NodeId> {
        let mut found = Vec::new();
        let mut open = vec![node];
        while let Some(node) = open.pop() {
            found.push(node);
            open.extend(self.children(node).iter().rev());
        }
        found
    }

    /// Appends a node to the children or attributes of `parent`. A text node is merged with a text node just before it.
    pub(crate) fn add(&mut self, parent: NodeId, kind: Kind) -> NodeId {
        let place = match kind {
            Kind::Attribute { .. } => self.attributes(parent).len(),
            _ => self.children(parent).len(),
        };
        if let (Kind::Text(text), Some(last)) = (&kind, self.children(parent).last().copied())
            && let Kind::Text(before) = &mut self.nodes[last.0 as usize].kind
        {
            before.push_str(text);
            return last;
        }
        self.insert(parent, place, kind)
    }

    /// Inserts a node at a position among the children or attributes of `parent`.
    pub(crate) fn insert(&mut self, parent: NodeId, place: usize, kind: Kind) -> NodeId {
        let id = NodeId(self.nodes.len() as u32);
        let is_attribute = matches!(kind, Kind::Attribute { .. });
        self.nodes.push(Node { parent: Some(parent), kind, attributes: Vec::new(), children: Vec::new() });
        let parent = &mut self.nodes[parent.0 as usize];
        let list = if is_attribute { &mut parent.attributes } else { &mut parent.children };
        list.insert(place.min(list.len()), id);
        id
    }

    /// Inserts a deep copy of a node from any document at a position in `parent`.
    pub(crate) fn insert_copy(
        &mut self,
        parent: NodeId,
        place: usize,
        from: &Document,
        node: NodeId,
    ) -> NodeId {
        let copy = self.insert(parent, place, from.kind(node).clone());
        self.copy_content(copy, from, node);
        copy
    }

    /// Adds a copy of a node at the end of `parent`.
    pub(crate) fn add_copy(&mut self, parent: NodeId, from: &Document, node: NodeId) {
        let copy = self.add(parent, from.kind(node).clone());
        if !matches!(from.kind(node), Kind::Text(_)) {
            self.copy_content(copy, from, node);
        }
    }

    fn copy_content(&mut self, copy: NodeId, from: &Document, node: NodeId) {
        for part in from.attributes(node).iter().chain(from.children(node)) {
            self.add_copy(copy, from, *part);
        }
    }

    /// Takes a node out of its parent.
    pub(crate) fn remove(&mut self, node: NodeId) {
        if let Some(parent) = self.nodes[node.0 as usize].parent.take() {
            let parent = &mut self.nodes[parent.0 as usize];
            parent.attributes.retain(|known| *known != node);
            parent.children.retain(|known| *known != node);
        }
    }

    /// Changes the value of a text or attribute.
    pub(crate) fn set_value(&mut self, node: NodeId, new: String) {
        match &mut self.nodes[node.0 as usize].kind {
            Kind::Text(value) | Kind::Attribute { value, .. } => *value = new,
            _ => {}
        }
    }

    fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.0 as usize]
    }
}
