//! Extended properties.

use std::sync::Arc;

use crate::engine::state::ids::{ObjectId, SchemaId};
use crate::value::Value;

/// The owner of a property. Ids are never reused, so the properties of a dropped object cannot attach to a new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PropertyOwner {
    Database,
    Schema(SchemaId),
    /// An object, and the id of its column or 0.
    Object(ObjectId, u16),
}

/// The name and the value of a property.
pub(crate) type Property = (Arc<str>, Value);
