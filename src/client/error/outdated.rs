//! The errors of a database whose objects are too old for this program.

use super::server_codes::{ARGUMENTS_TOO_MANY, COLUMN_UNKNOWN, PARAMETER_UNKNOWN};
use super::{Detail, Error, ErrorKind};

/// The advice for a server error that outdated objects can explain.
pub(crate) const UPGRADE_ADVICE: &str =
    "if ssbroker's objects in this database are outdated, run `ssbroker setup upgrade --yes`";

/// How ssbroker's own statements name its schemas.
const OWN_SCHEMAS: [&str; 2] = ["[ssbroker].", "[ssbroker_internal]."];

impl Error {
    /// The error of a consumer or a pool that has found such objects.
    pub(crate) fn outdated_objects(database: Option<&str>) -> Self {
        let text = "ssbroker's objects are too old for this program; run `ssbroker setup upgrade --yes` as a member \
                    of db_owner";
        Self::new(ErrorKind::ObjectMissing, text).in_database(database)
    }

    /// Makes the error advise an upgrade if `request` has met an unknown column or parameter in ssbroker's objects.
    pub(crate) fn note_request(&mut self, request: &str) {
        let Some(server) = self.server() else { return };
        let is_unknown_name = match server.number {
            // With the name of a procedure, the error can come from a user's trigger.
            COLUMN_UNKNOWN => server.procedure.is_empty(),
            ARGUMENTS_TOO_MANY | PARAMETER_UNKNOWN => true,
            _ => false,
        };
        if is_unknown_name && OWN_SCHEMAS.iter().any(|schema| request.contains(schema)) {
            self.inner.detail = Some(Detail::MayBeOutdated);
        }
    }

    pub(crate) fn advises_upgrade(&self) -> bool {
        self.inner.detail == Some(Detail::MayBeOutdated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::error::ServerError;

    fn names_upgrade(server: ServerError, request: &str) -> bool {
        let mut error = Error::from_server(server);
        error.note_request(request);
        error.to_string().contains("`ssbroker setup upgrade --yes`")
    }

    #[test]
    fn only_an_unknown_column_or_parameter_of_our_own_objects_names_the_upgrade() {
        let error = |number| ServerError::new(number, "text");
        let own_query = "SELECT queue_id FROM [ssbroker].[attempts];";

        assert!(names_upgrade(error(207), own_query));
        assert!(names_upgrade(error(8144), "EXEC [ssbroker_internal].[count_undelivered] 1, 2, 3, 4, 5;"));
        assert!(names_upgrade(error(8145), "EXEC [ssbroker].[send] @queue = N'mail';"));
        assert!(!names_upgrade(error(207), "SELECT totl FROM dbo.Orders;"));
        assert!(!names_upgrade(error(1205), own_query));
        assert!(!names_upgrade(ServerError { procedure: "audit".to_owned(), ..error(207) }, own_query));
    }
}
