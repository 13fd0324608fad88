//! Identifiers of everything the engine keeps, and the source of new uuids.
//!
//! They are plain data.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

use uuid::Uuid;

/// Where new uuids come from: random in production, seeded in tests.
pub trait IdSource {
    /// A uuid that no earlier call has returned.
    fn uuid(&mut self) -> Uuid;
}

/// A catalog identifier that is an integer.
pub(crate) trait NumericId: Copy + Ord + std::fmt::Debug {
    /// The identifier of that number.
    fn from_number(number: i32) -> Self;

    /// Its number.
    fn number(self) -> i32;
}

macro_rules! numeric_id {
    ($($(#[$meta:meta])* $name:ident;)*) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[allow(unreachable_pub, reason = "only `LoginId` is exported")]
        pub struct $name(pub i32);

        impl NumericId for $name {
            fn from_number(number: i32) -> Self {
                $name(number)
            }

            fn number(self) -> i32 {
                self.0
            }
        }
    )*};
}

numeric_id! {
    /// `database_id`; 1 to 4 are the system databases.
    DatabaseId;
    /// `schema_id`
    SchemaId;
    /// `object_id` of a table, queue or procedure; event notifications count among them.
    ObjectId;
    /// `principal_id` in a database: users and roles.
    PrincipalId;
    /// `principal_id` at the server: logins.
    LoginId;
    /// `message_type_id`
    MessageTypeId;
    /// `service_contract_id`
    ContractId;
    /// `service_id`
    ServiceId;
    /// `route_id`
    RouteId;
    /// `remote_service_binding_id`
    BindingId;
    /// `priority_id`
    PriorityId;
    /// `symmetric_key_id`
    KeyId;
    /// `certificate_id`
    CertificateId;
    /// `endpoint_id`
    TcpEndpointId;
    /// `user_type_id`
    UserTypeId;
    /// `xml_collection_id`
    SchemaCollectionId;
}

/// A session of this instance. Never used again after it closed, unlike its `@@SPID`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct SessionId(pub u64);

impl SessionId {
    /// The engine itself: timers, lifetimes, queue monitors.
    pub(crate) const SYSTEM: SessionId = SessionId(0);
}

/// A transaction; for explicit ones also the descriptor that clients see.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct TxnId(pub u64);

/// A row of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct RowId(pub u64);

/// An object id with its database, which identifies a queue or table across the instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct ObjectKey {
    /// Its database.
    pub database: DatabaseId,
    /// Its id there.
    pub object: ObjectId,
}

/// A queue of the instance.
pub(crate) type QueueKey = ObjectKey;

/// A table of the instance.
pub(crate) type TableKey = ObjectKey;

impl ObjectKey {
    /// The object `object` of `database`.
    pub(crate) const fn new(database: DatabaseId, object: ObjectId) -> ObjectKey {
        ObjectKey { database, object }
    }
}

/// A name that compares by the default collation: case is ignored, so are trailing blanks.
///
/// A case-sensitive catalog marks its own keys as exact. Every name that is looked up there is then compared with
/// its case.
#[derive(Debug, Clone)]
pub(crate) struct FoldedName {
    folded: Box<str>,
    /// One bit for each character that was in upper case. Names have at most 128 characters.
    upper: u128,
    exact: bool,
}

impl FoldedName {
    /// The comparison form of `name`.
    pub(crate) fn new(name: &str) -> FoldedName {
        let name = name.trim_end_matches(' ');
        let upper =
            name.chars().fold(0, |bits: u128, it| bits.rotate_left(1) ^ u128::from(it.is_uppercase()));
        let folded = match name.is_ascii() {
            true => name.to_ascii_lowercase().into(),
            false => name.chars().flat_map(char::to_lowercase).collect(),
        };
        FoldedName { folded, upper, exact: false }
    }
}

impl Ord for FoldedName {
    fn cmp(&self, other: &FoldedName) -> Ordering {
        let case = if self.exact || other.exact { self.upper.cmp(&other.upper) } else { Ordering::Equal };
        self.folded.cmp(&other.folded).then(case)
    }
}

impl PartialOrd for FoldedName {
    fn partial_cmp(&self, other: &FoldedName) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for FoldedName {
    fn eq(&self, other: &FoldedName) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for FoldedName {}

impl Hash for FoldedName {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.folded.hash(state);
    }
}

/// A key of a catalog's index.
pub(super) trait NameKey {
    /// The same key for a case-sensitive catalog.
    fn exact(self) -> Self;
}

impl NameKey for FoldedName {
    fn exact(self) -> FoldedName {
        FoldedName { exact: true, ..self }
    }
}

impl<Within> NameKey for (Within, FoldedName) {
    fn exact(self) -> Self {
        (self.0, self.1.exact())
    }
}

impl NameKey for std::sync::Arc<str> {
    fn exact(self) -> Self {
        self
    }
}

/// Whether two names are the same by the default collation.
pub(crate) fn same_name(left: &str, right: &str) -> bool {
    left.eq_ignore_ascii_case(right) || FoldedName::new(left) == FoldedName::new(right)
}

#[cfg(test)]
mod tests {
    use super::{FoldedName, same_name};

    #[test]
    fn folded_names_ignore_case_and_trailing_blanks_only() {
        assert_eq!(FoldedName::new("Größe  "), FoldedName::new("GRÖSSE".replace("SS", "ß").as_str()));
        assert_ne!(FoldedName::new(" a"), FoldedName::new("a"));
        assert!(same_name("dbo", "DBO "));
        assert!(!same_name("a", "á"));
    }
}
