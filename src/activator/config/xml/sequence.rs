//! Checks the structure of the XML format: the order and number of child elements, attributes and text.
//!
//! It implements a schema sequence, and does not interpret the elements.

use super::super::fault::FaultReport;
use super::super::raw::Located;
use super::NAMESPACE;
use crate::activator::text::nearest::nearest;
use crate::activator::text::xml_tree::{Attribute, Element};

/// Namespace of `xsi:schemaLocation`, which is allowed on every element whatever the schema says.
const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";

/// One position in a sequence: an element and how often it may appear.
#[derive(Debug, Clone, Copy)]
pub(super) struct Slot {
    name: &'static str,
    required: bool,
    repeated: bool,
    may_be_empty: bool,
}

impl Slot {
    /// Exactly once.
    pub(super) fn once(name: &'static str) -> Self {
        Self { name, required: true, repeated: false, may_be_empty: false }
    }

    /// Marks the element as one that may be empty, so lenient mode accepts a file without it.
    pub(super) fn may_be_empty(mut self) -> Self {
        self.may_be_empty = true;
        self
    }

    /// At least once.
    pub(super) fn one_or_more(name: &'static str) -> Self {
        Self { name, required: true, repeated: true, may_be_empty: false }
    }

    /// Any number of times, including zero.
    pub(super) fn any_number(name: &'static str) -> Self {
        Self { name, required: false, repeated: true, may_be_empty: false }
    }
}

/// Returns the children of `parent` for each slot of the sequence, and reports everything that does not fit.
pub(super) fn sequence<'a, const N: usize>(
    report: &mut FaultReport,
    parent: &'a Element,
    slots: [Slot; N],
) -> [Vec<&'a Element>; N] {
    refuse_text(report, parent);

    let mut found: [Vec<&Element>; N] = std::array::from_fn(|_| Vec::new());
    let mut furthest = 0;
    for child in &parent.children {
        if let Some(place) = place_of(report, parent, child, &slots) {
            check_place(report, parent, child, &slots, furthest, place, found[place].is_empty());
            furthest = furthest.max(place);
            found[place].push(child);
        }
    }

    for (slot, elements) in slots.iter().zip(&found) {
        if slot.required && elements.is_empty() {
            let message = format!("<{}> lacks <{}>", parent.name, slot.name);
            if slot.may_be_empty {
                report.deviation(parent.line, message);
            } else {
                report.fault(parent.line, message);
            }
        }
    }
    found
}

/// The text of a text-only element, with the line where the text begins.
///
/// Surrounding white space is trimmed, because no value may begin or end with it, and editors add it when indenting.
pub(super) fn string(report: &mut FaultReport, element: &Element) -> Located<String> {
    let [] = attributes(report, element, []);
    for child in &element.children {
        report
            .deviation(child.line, format!("<{}> may contain only text, not <{}>", element.name, child.name));
    }
    Located { value: element.text.trim().to_owned(), line: element.text_line.unwrap_or(element.line) }
}

/// Reports anything inside an element that must be empty.
pub(super) fn empty(report: &mut FaultReport, element: &Element) {
    for child in &element.children {
        report.deviation(child.line, format!("<{}> must be empty, without <{}>", element.name, child.name));
    }
    if !element.text.is_empty() {
        let line = element.text_line.unwrap_or(element.line);
        report.deviation(line, format!("<{0}> must be empty; write <{0} ... />", element.name));
    }
}

/// The values of the attributes `names`, all of which are required; no others are allowed.
pub(super) fn attributes<const N: usize>(
    report: &mut FaultReport,
    element: &Element,
    names: [&'static str; N],
) -> [Option<Located<String>>; N] {
    for attribute in &element.attributes {
        refuse_unknown_attribute(report, element, attribute, &names);
    }
    names.map(|name| {
        let found = element.attributes.iter().find(|a| a.namespace.is_none() && a.name == name);
        if found.is_none() {
            report.fault(element.line, format!("<{}> lacks attribute '{name}'", element.name));
        }
        found.map(|attribute| Located { value: attribute.value.clone(), line: attribute.line })
    })
}

fn refuse_text(report: &mut FaultReport, parent: &Element) {
    if let Some(line) = parent.text_line {
        report.deviation(line, format!("<{}> may contain only elements, not text", parent.name));
    }
}

/// The index of the slot that `child` belongs to, if any.
fn place_of(report: &mut FaultReport, parent: &Element, child: &Element, slots: &[Slot]) -> Option<usize> {
    let place = slots.iter().position(|slot| slot.name == child.name);
    if place.is_none() {
        let names = slots.iter().map(|slot| slot.name);
        let hint = match nearest(&child.name, names) {
            Some(known) => format!("; did you mean <{known}>?"),
            None => String::new(),
        };
        report.deviation(child.line, format!("<{}> is not allowed in <{}>{hint}", child.name, parent.name));
        return None;
    }
    if child.namespace.as_deref() != Some(NAMESPACE) {
        report.deviation(child.line, format!("<{}> is not in namespace '{NAMESPACE}'", child.name));
        return None;
    }
    place
}

fn check_place(
    report: &mut FaultReport,
    parent: &Element,
    child: &Element,
    slots: &[Slot],
    furthest: usize,
    place: usize,
    is_first: bool,
) {
    if !is_first && !slots[place].repeated {
        report.fault(child.line, format!("<{}> may appear only once in <{}>", child.name, parent.name));
    } else if place < furthest {
        report.deviation(child.line, format!("<{}> must come before <{}>", child.name, slots[furthest].name));
    }
}

fn refuse_unknown_attribute(
    report: &mut FaultReport,
    element: &Element,
    attribute: &Attribute,
    names: &[&'static str],
) {
    let location = matches!(attribute.name.as_str(), "schemaLocation" | "noNamespaceSchemaLocation");
    let allowed = match attribute.namespace.as_deref() {
        None => names.contains(&attribute.name.as_str()),
        Some(namespace) => namespace == XSI && location,
    };
    if !allowed {
        let hint = match nearest(&attribute.name, names.iter().copied()) {
            Some(known) => format!("; did you mean '{known}'?"),
            None => String::new(),
        };
        let message = format!("attribute '{}' is not allowed on <{}>{hint}", attribute.name, element.name);
        report.deviation(attribute.line, message);
    }
}
