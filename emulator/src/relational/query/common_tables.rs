//! The declarations of a statement's WITH clause: common table expressions (CTEs) that FROM can refer to, and xml
//! namespaces.

use super::recursion::Recursion;
use crate::engine::{ObjectKey, PrincipalId, Tx};
use crate::error::SqlError;
use crate::relational::errors;
use crate::tsql::ast::name::{Ident, ObjectName};
use crate::tsql::ast::query::{CommonTable, QueryOption, With, XmlNamespace};
use crate::xquery::Namespaces;

/// The common table expressions of a statement that are in scope.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommonTables<'q> {
    tables: &'q [CommonTable],
    namespaces: &'q [XmlNamespace],
    visible: usize,
    /// The CTE being bound. Only its recursive part may refer to it.
    current: Option<usize>,
    /// The CTE whose recursive part is being bound.
    recursion: Option<&'q Recursion>,
    /// How many steps a recursion may take; 0 for any number.
    max_recursion: u32,
    /// The view whose query is being bound.
    view: Option<InView>,
    /// Whether the query of a derived table is being bound.
    is_derived: bool,
}

/// The view that encloses a query.
#[derive(Debug, Clone, Copy)]
struct InView {
    /// The view's owner. Objects with the same owner are read without a permission check (ownership chaining).
    owner: Option<PrincipalId>,
    /// The view nesting depth, including this view.
    depth: u8,
}

/// The maximum number of recursion steps when MAXRECURSION is not given.
const MAX_RECURSION: u32 = 100;

/// The maximum nesting depth of views.
const DEEPEST: u8 = 32;

impl<'q> CommonTables<'q> {
    /// None at all.
    pub(crate) const NONE: CommonTables<'static> = CommonTables {
        tables: &[],
        namespaces: &[],
        visible: 0,
        current: None,
        recursion: None,
        max_recursion: MAX_RECURSION,
        view: None,
        is_derived: false,
    };

    /// All CTEs of a WITH clause.
    pub(crate) fn of(with: &'q With) -> CommonTables<'q> {
        CommonTables {
            tables: &with.tables,
            namespaces: &with.xml_namespaces,
            visible: with.tables.len(),
            ..CommonTables::NONE
        }
    }

    /// Applies the statement's MAXRECURSION option.
    pub(crate) fn limited_by(self, options: &[QueryOption]) -> CommonTables<'q> {
        let limit = options.iter().find_map(|option| match option {
            QueryOption::MaxRecursion(limit) => Some(*limit),
            QueryOption::Other(_) => None,
        });
        CommonTables { max_recursion: limit.unwrap_or(self.max_recursion), ..self }
    }

    /// How many steps a recursion may take; 0 for any number.
    pub(super) fn max_recursion(&self) -> u32 {
        self.max_recursion
    }

    /// Returns the scope for the recursive part of a CTE.
    pub(super) fn repeating<'r>(self, recursion: &'r Recursion) -> CommonTables<'r>
    where
        'q: 'r,
    {
        CommonTables { recursion: Some(recursion), ..self }
    }

    /// Returns the scope for a subquery, where recursive references are not allowed.
    pub(super) fn in_subquery(self) -> CommonTables<'q> {
        CommonTables { recursion: None, ..self }
    }

    /// Returns the scope for the query of a derived table, or of a view or function that stands for one.
    pub(crate) fn in_derived_table(self) -> CommonTables<'q> {
        CommonTables { is_derived: true, ..self }
    }

    /// Whether another query reads the one that is being bound, as a derived table, a CTE or a view.
    pub(super) fn is_in_source(&self) -> bool {
        self.is_derived || self.current.is_some() || self.view.is_some()
    }

    /// Returns the CTE whose recursive part is being bound, if `name` refers to it.
    pub(super) fn repeated(&self, name: &ObjectName) -> Option<&'q Recursion> {
        self.recursion.filter(|it| name.parts.len() == 1 && it.is(name.name().as_str()))
    }

    /// Whether the expression of that name is the one being bound.
    pub(super) fn is_within(&self, name: &Ident) -> bool {
        self.current.is_some_and(|current| self.tables[current].name.is(name.as_str()))
    }

    /// Returns the scope for a view's own query. `around` is the scope of the query that refers to the view.
    ///
    /// # Errors
    /// 217 for a view that refers to itself or is nested too deeply.
    pub(crate) fn of_view(
        with: &'q With,
        owner: Option<PrincipalId>,
        around: CommonTables<'_>,
    ) -> Result<CommonTables<'q>, SqlError> {
        let depth = around.view.map_or(1, |view| view.depth + 1);
        if depth > DEEPEST {
            return Err(errors::views_nested_too_deeply());
        }
        Ok(CommonTables { view: Some(InView { owner, depth }), ..CommonTables::of(with) })
    }

    /// Whether an object is read through a view with the same owner, so that ownership chaining skips the permission
    /// check.
    pub(crate) fn is_owned_alike(&self, object: ObjectKey, tx: &Tx<'_>) -> bool {
        self.view.is_some_and(|view| view.owner.is_some() && view.owner == tx.owner(object))
    }

    /// The namespaces of WITH XMLNAMESPACES.
    pub(crate) fn namespaces(&self) -> Namespaces {
        let prefix =
            |it: &XmlNamespace| it.prefix.as_ref().map_or_else(String::new, |it| it.as_str().to_owned());
        Namespaces(self.namespaces.iter().map(|it| (prefix(it), it.uri.clone())).collect())
    }

    /// Finds the CTE with this name, and returns it with the scope for its query.
    ///
    /// # Errors
    /// 465 for a CTE that refers to itself outside its recursive part.
    pub(crate) fn find(
        &self,
        name: &ObjectName,
    ) -> Result<Option<(&'q CommonTable, CommonTables<'q>)>, SqlError> {
        if name.parts.len() > 1 {
            return Ok(None);
        }
        let wanted = |index: usize| self.tables[index].name.is(name.name().as_str());
        if self.current.is_some_and(wanted) {
            return Err(errors::recursive_subquery(name.name().as_str()));
        }
        let found = (0..self.visible).rev().find(|index| wanted(*index));
        Ok(found.map(|index| {
            let inside = CommonTables { visible: index, current: Some(index), recursion: None, ..*self };
            (&self.tables[index], inside)
        }))
    }
}
